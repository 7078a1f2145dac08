"""Tests for the alarms about other members, and for their delay."""

from types import SimpleNamespace

import pytest

from app.node.member_alarms import DelayedAlarms, member_alarms
from engine.core.clock import MINUTE_US
from engine.raft.pysync.status import PeerStatus


def alarms_about(api_node, **state):
    peer = PeerStatus(address="n2:7000", name="n2", match_index=0, clock_offset_us=0, **state)
    raft = SimpleNamespace(peers=[peer], is_voter=True)
    return list(member_alarms(raft, api_node.store.view, "n1", silent=()))


@pytest.mark.parametrize(
    ("connected", "is_voter", "code", "minutes", "effect"),
    [
        (False, True, "node_unreachable", 1, "with 1 of 2 nodes left, no jobs run"),
        (False, False, "node_unreachable", 1, "it is still a learner"),
        (True, False, "node_joining", 10, "it is still a learner"),
    ],
)
async def test_an_alarm_is_raised_after_its_delay(
    api_node, connected, is_voter, code, minutes, effect
):
    delayed = DelayedAlarms(MINUTE_US)
    alarms = alarms_about(api_node, connected=connected, is_voter=is_voter)
    for now_us in (0, minutes * MINUTE_US - 1):
        delayed.update(alarms, now_us)
        assert not delayed.raised
    delayed.update(alarms, minutes * MINUTE_US)
    (alarm,) = delayed.raised
    assert (alarm.code, alarm.subject) == (code, "n2")
    assert effect in alarm.message


async def test_the_delay_starts_again_after_a_member_has_returned(api_node):
    delayed = DelayedAlarms(MINUTE_US)
    for minute, connected in enumerate((False, True, False)):
        delayed.update(alarms_about(api_node, connected=connected), minute * MINUTE_US)
        assert not delayed.raised
