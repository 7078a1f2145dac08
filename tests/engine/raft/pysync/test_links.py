"""Links that are disturbed on purpose: between real nodes, by one end alone, for a while."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from engine.core.clock import SECOND_US
from engine.raft.pysync.links import LinkFault
from tests.engine.raft.pysync.group import Member, free_addresses, group, leader, stop, until


def hears(member: Member) -> set[str]:
    return {peer.address for peer in member.node.status().peers if peer.connected}


@pytest.fixture
def members(tmp_path: Path) -> list[Member]:
    """Three that know each other, the leader first."""
    found = group(tmp_path, free_addresses(3), secret="thirty-two random characters !!!")
    head = leader(found)
    until(lambda: all(len(hears(member)) == 2 for member in found), "all links")
    return sorted(found, key=lambda member: member is not head)


def test_a_leader_that_is_cut_off_is_replaced_and_follows_later(members: list[Member]) -> None:
    former, *others = members
    links = LinkFault(frozenset(member.node.config.address for member in others))
    former.node.links.give(links, 3 * SECOND_US)
    until(lambda: not hears(former), "it is cut off")
    until(lambda: any(member.node.lease_valid() for member in others), "another leads")
    leader(others).must(b"meanwhile")
    assert former.machine.commands() == []
    until(lambda: former.machine.commands() == [b"meanwhile"], "it follows, by itself")
    stop(members)


def test_one_link_may_be_cut_alone(members: list[Member]) -> None:
    head, one, other = members
    address = other.node.config.address
    one.node.links.give(LinkFault(frozenset({address})), 3600 * SECOND_US)
    until(lambda: hears(one) == {head.node.config.address}, "the link is cut")
    leader(members).must(b"x")
    until(lambda: all(member.machine.commands() == [b"x"] for member in members))
    stop(members)


def test_a_slow_link_delays_what_is_agreed_on_and_loses_nothing(members: list[Member]) -> None:
    head, *others = members
    peers = frozenset(member.node.config.address for member in others)
    head.must(b"before")
    head.node.links.give(LinkFault(peers, 0.1), 2 * SECOND_US)
    began = time.monotonic()
    head.must(b"0")
    assert time.monotonic() - began >= 0.2, "there and back"
    for number in range(1, 50):
        leader(members).must(b"%d" % number)
    wanted = [b"before", *(b"%d" % number for number in range(50))]
    until(lambda: all(member.machine.commands() == wanted for member in members))
    stop(members)
