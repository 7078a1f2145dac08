"""Temporary link faults between real Raft nodes, injected at one end."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from engine.core.clock import SECOND_US
from engine.raft.pysync.links import LinkFault
from tests.engine.raft.pysync.group import Member, free_addresses, group, leader, stop, until


def connected_peers(member: Member) -> set[str]:
    return {peer.address for peer in member.node.status().peers if peer.connected}


@pytest.fixture
def members(tmp_path: Path) -> list[Member]:
    """Three connected members, with the leader first."""
    started = group(tmp_path, free_addresses(3), secret="thirty-two random characters !!!")
    head = leader(started)
    until(lambda: all(len(connected_peers(member)) == 2 for member in started), "all links")
    return sorted(started, key=lambda member: member is not head)


def test_a_partitioned_leader_is_replaced_and_rejoins_as_a_follower(members: list[Member]) -> None:
    former, *followers = members
    links = LinkFault(frozenset(member.node.config.address for member in followers))
    former.node.links.set_value(links, 3 * SECOND_US)
    until(lambda: not connected_peers(former), "it is cut off")
    until(lambda: any(member.node.lease_valid() for member in followers), "another leads")
    leader(followers).must(b"meanwhile")
    assert former.machine.commands() == []
    until(lambda: former.machine.commands() == [b"meanwhile"], "it follows, by itself")
    stop(members)


def test_a_single_link_can_be_cut(members: list[Member]) -> None:
    head, first, second = members
    address = second.node.config.address
    first.node.links.set_value(LinkFault(frozenset({address})), 3600 * SECOND_US)
    until(lambda: connected_peers(first) == {head.node.config.address}, "the link is cut")
    leader(members).must(b"x")
    until(lambda: all(member.machine.commands() == [b"x"] for member in members))
    stop(members)


def test_a_slow_link_delays_commits_and_loses_nothing(members: list[Member]) -> None:
    head, *followers = members
    peers = frozenset(member.node.config.address for member in followers)
    head.must(b"before")
    head.node.links.set_value(LinkFault(peers, 0.1), 2 * SECOND_US)
    began = time.monotonic()
    head.must(b"0")
    assert time.monotonic() - began >= 0.2, "there and back"
    for number in range(1, 50):
        leader(members).must(b"%d" % number)
    expected = [b"before", *(b"%d" % number for number in range(50))]
    until(lambda: all(member.machine.commands() == expected for member in members))
    stop(members)


def test_a_removed_node_that_has_stopped_is_no_stranger(members: list[Member], monkeypatch) -> None:
    head, other, leaving = members
    address, replica = leaving.node.config.address, head.node._replica
    until(lambda: head.node.membership.is_confirmed)

    def remove() -> bool:
        head.node.change_members(lambda membership: membership.without(address)).result()
        return address not in head.node.membership.addresses

    until(remove)
    head.node.set_peers([other.node.config.address])
    until(lambda: address in replica._SyncObj__transport.unknown_nodes, "it connects again")
    stop([leaving])
    monkeypatch.setattr("engine.raft.pysync.handshake.HELLO_TIMEOUTS", 0)
    until(lambda: address not in replica.heard, "its hello is forgotten")
    head.must(b"x")
    assert head.node.status().strangers == ()
    stop([head, other])
