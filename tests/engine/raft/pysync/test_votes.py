"""Tests for elections: leader stability, vote counting, leases and leadership transfer."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from pysyncobj.node import Node

from engine.raft.pysync.library import CANDIDATE, LEADER
from tests.simulation.raft_sim.world import World, simulated


@pytest.fixture
def world(tmp_path: Path) -> Iterator[World]:
    """A stable group with a leader."""
    with simulated(1, tmp_path) as calm:
        _pass(calm, 10.0)
        yield calm


def _pass(world: World, seconds: float) -> None:
    for _ in range(int(seconds / 0.05)):
        world.step(0.05, smooth=True)


def _leader(world: World) -> str:
    return next(n for n, r in world.replicas.items() if r.lease_ok())


def _isolate(world: World, name: str) -> None:
    for other in world.names:
        if other != name:
            world.blocked.add(frozenset((name, other)))
            world.links.cut(*sorted((name, other)))


def test_r7_returning_follower_does_not_depose_the_leader(world: World) -> None:
    head = _leader(world)
    term = world.replicas[head].raftCurrentTerm
    away = next(n for n in world.names if n != head)
    _isolate(world, away)
    _pass(world, 20.0)
    world.blocked.clear()
    _pass(world, 5.0)
    assert _leader(world) == head
    assert {r.raftCurrentTerm for r in world.replicas.values()} == {term}


def test_a_stopping_node_leads_only_if_no_other_can(world: World) -> None:
    head = _leader(world)
    followers = [name for name in world.names if name != head]
    *stopping, other = followers
    for name in stopping:
        world.replicas[name].is_stopping = True
    world.replicas[head].transferLeadership(Node(stopping[0]))
    _pass(world, 5.0)
    assert _leader(world) == head
    _isolate(world, head)
    _pass(world, 10.0)
    assert _leader(world) == other
    _isolate(world, other)
    _pass(world, 20.0)
    assert _leader(world) in stopping


def test_isolated_follower_reports_no_leader(world: World) -> None:
    head = _leader(world)
    away = next(n for n in world.names if n != head)
    assert world.replicas[away].recent_leader() == Node(head)
    _isolate(world, away)
    _pass(world, 5.0)
    assert world.replicas[away].recent_leader() is None
    world.blocked.clear()
    _pass(world, 5.0)
    assert world.replicas[away].recent_leader() == Node(head)


def test_stalled_follower_reads_pending_messages_before_starting_an_election(world: World) -> None:
    head = _leader(world)
    term = world.replicas[head].raftCurrentTerm
    name = next(n for n in world.names if n != head)
    others = [n for n in world.names if n != name]
    for _ in range(100):  # five seconds in which one thread does not run
        world.clock[0] += 0.05
        for other in others:
            world.replicas[other].doTick(0.0)
        for a in others:
            for b in others:
                world.links.deliver(a, b, 1000)
    world.replicas[name].doTick(0.0)
    _pass(world, 3.0)
    assert world.replicas[name].raftCurrentTerm == term


@pytest.mark.parametrize("gap", [0.3, 0.6, 0.9])
def test_leader_is_elected_even_if_every_tick_is_late(world: World, gap: float) -> None:
    head = _leader(world)
    _isolate(world, head)
    others = [n for n in world.names if n != head]
    for _ in range(40):
        world.clock[0] += gap
        for other in others:
            world.replicas[other].doTick(0.0)
        for a in others:
            for b in others:
                world.links.deliver(a, b, 1000)
        if any(world.replicas[n]._SyncObj__raftState == LEADER for n in others):
            return
    pytest.fail("nobody was elected")


def test_late_tick_does_not_postpone_a_single_node_or_forced_election(
    world: World, tmp_path: Path
) -> None:
    follower = next(r for r in world.replicas.values() if not r.lease_ok())
    follower._forced = True
    follower._stand_at(0.0)
    follower._postpone_election(world.clock[0])
    assert follower._SyncObj__raftElectionDeadline == 0.0
    with simulated(1, tmp_path / "alone", names="A") as small:
        alone = small.replicas["A"]
        alone._stand_at(0.0)
        alone._postpone_election(small.clock[0])
        assert alone._SyncObj__raftElectionDeadline == 0.0


def test_a_voter_counts_once(world: World) -> None:
    name = next(n for n in world.names if n != _leader(world))
    replica = world.replicas[name]
    other = next(n for n in world.names if n != name)
    replica._SyncObj__raftState = CANDIDATE
    replica._SyncObj__votesCount = 0
    vote = {"type": "response_vote", "term": replica.raftCurrentTerm}
    for _ in range(5):
        world.links.ends[name]._onMessageReceived(Node(other), dict(vote))
    assert replica._SyncObj__votesCount == 1
    assert replica._SyncObj__raftState != LEADER


def test_isolated_leaders_lease_ends_before_the_next_one_begins(world: World) -> None:
    head = _leader(world)
    _isolate(world, head)
    ended = began = 0.0
    start = world.clock[0]
    while not began and world.clock[0] < start + 10:
        world.step(0.01, smooth=True)  # each step also checks that at most one lease is valid
        if not ended and not world.replicas[head].lease_ok():
            ended = world.clock[0]
        if any(r.lease_ok() for n, r in world.replicas.items() if n != head):
            began = world.clock[0]
    assert 0 < ended < began


def test_a_transfer_ends_the_lease_at_once(world: World) -> None:
    head = _leader(world)
    world.replicas[head].transferLeadership()
    assert not world.replicas[head].lease_ok()
    _pass(world, 5.0)
    assert _leader(world) != head


def test_transfer_waits_for_the_successor_to_catch_up_and_blocks_appends(
    world: World,
) -> None:
    head = _leader(world)
    replica = world.replicas[head]
    for number in range(3):
        replica.submit(b"before %d" % number, lambda *_: None)
    replica.doTick(0.0)  # appended and sent, but not acknowledged
    replica.transferLeadership()
    replica.submit(b"behind", lambda *_: None)
    replica.doTick(0.0)
    assert replica.lease_ok(), "the successor lacks entries: nothing was given up yet"
    assert not any(b"behind" in entry[0] for entry in replica.journal[:])
    _pass(world, 5.0)
    assert _leader(world) != head
    assert not replica.handing_over


def test_transfer_to_an_unreachable_node_keeps_the_leader(world: World) -> None:
    head = _leader(world)
    replica = world.replicas[head]
    away = next(n for n in world.names if n != head)
    _isolate(world, away)
    replica.submit(b"before", lambda *_: None)
    _pass(world, 1.0)
    replica.transferLeadership(Node(away))
    assert replica.lease_ok()
    _pass(world, 3.0)
    assert _leader(world) == head
    assert not replica.handing_over


def test_r18_vote_is_refused_while_a_leader_is_active_unless_it_stepped_down(world: World) -> None:
    head = _leader(world)
    voter, candidate = [n for n in world.names if n != head][:2]
    replica = world.replicas[voter]
    term = replica.raftCurrentTerm + 1
    end = replica.journal[-1]
    request = {
        "type": "request_vote",
        "term": term,
        "last_log_index": end[1],
        "last_log_term": end[2],
    }
    receive = world.links.ends[voter]._onMessageReceived
    receive(Node(candidate), dict(request))
    assert replica.raftCurrentTerm == term - 1
    receive(Node(candidate), {"type": "released", "term": term})
    receive(Node(candidate), dict(request))
    assert replica.raftCurrentTerm == term
    assert replica.journal.getVotedForNodeId() == candidate
