"""Tests of the Nodes page."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from msgspec.structs import replace

from app.console.widgets.format import plain
from app.node.health import alarm_fields
from engine.core.alarms import Alarm, AlarmCode
from engine.raft.pysync.node import PeerStatus
from tests.kit.page_node import (
    PageNode,
    assert_rendered,
    buttons,
    press,
    texts,
)
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow

HANDOVER = "Hand over leadership"
PEERS = (
    PeerStatus(address="chronos-2", connected=True, match_index=1, clock_offset_us=-1_500_000),
    PeerStatus(address="chronos-3", connected=False, match_index=None, clock_offset_us=None),
)


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def test_single_node_offers_no_leadership_transfer_and_no_release(node: PageNode) -> None:
    node.set_status()
    app = node.pages.open("cluster.cluster")
    assert_rendered(app)
    assert not {HANDOVER, "Release"} & set(buttons(app))
    assert "there is no failover" in texts(app)


def test_alarms_clock_offsets_and_clock_steps_are_shown(node: PageNode) -> None:
    alarm = "chronos-1 cannot write to its disk: DiskFault: raft.journal: No space left on device"
    step = {"at": "2026-11-25T14:30:00Z", "seconds": -90.0}
    node.set_status(
        PEERS, clock_steps=[step], **alarm_fields([Alarm(AlarmCode.DISK_FAILED, alarm)])
    )
    app = node.pages.open("cluster.cluster")
    assert plain(alarm) in app.error[0].value
    assert "(manual?topic=operations/recovery&section=disk-failures)" in app.error[0].value
    assert "The clock was adjusted by -90 s while this node was the leader" in app.warning[0].value
    assert table_of(app, "cluster_nodes")["Clock offset"] == ["+0.000 s", "-1.500 s", "–"]


def test_a_joining_node_is_shown_and_can_be_chosen_for_removal(node: PageNode) -> None:
    node.set_status((replace(PEERS[1], name="new", is_voter=False),))
    app = node.pages.open("cluster.cluster")
    assert "is joining: waiting for it to connect" in app.info[0].value
    choice = press(app, "Remove node").selectbox(key="remove_node")
    assert (choice.value, choice.options[1]) == (None, "new (unreachable)")


def test_standby_node_is_released_with_the_chosen_option(node: PageNode) -> None:
    node.set_status()
    run = node.start_run(node.create_job("open"))
    node.api_node.is_held = True
    assert "Release" in buttons(node.pages.open("cluster.cluster"))
    app = node.pages.open_part("cluster.cluster", "release")
    app.radio(key="release_from_now").set_value(False)
    press(app, "Release")
    assert not node.api_node.is_held
    assert node.client.executions.read(run)["status"] == "running"


def test_leadership_transfer_offers_reachable_nodes_and_reports_its_outcome(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("pages.cluster.cluster.HANDOVER_POLL_S", 0)
    node.set_status(PEERS)
    app = press(node.pages.open("cluster.cluster"), HANDOVER)
    assert app.selectbox(key="handover_to").options == ["the most current node", "chronos-2"]
    assert node.api_node.transferred == []

    app = node.pages.open_part("cluster.cluster", "hand_over", "chronos-1", ["chronos-2"])
    assert "is still the leader" in press(app, "Hand over").warning[0].value
    node.set_status(PEERS, leader="chronos-2")
    app.selectbox(key="handover_to").set_value("chronos-2")
    assert "chronos-2 is now the leader" in press(app, "Hand over").toast[0].value
    assert node.api_node.transferred == [None, "chronos-2"]
