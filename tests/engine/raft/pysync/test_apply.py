"""Tests for applying committed entries in time slices."""

from __future__ import annotations

from pathlib import Path

from tests.simulation.raft_sim.world import simulated


def test_r20_a_leader_stays_in_office_while_it_applies_many_slow_entries(tmp_path: Path) -> None:
    with simulated(1, tmp_path) as world:
        for _ in range(200):
            world.step(0.05, smooth=True)
        head = next(name for name, replica in world.replicas.items() if replica.lease_ok())
        leader, machine = world.replicas[head], world.machines[head]
        term, apply = leader.raftCurrentTerm, machine.apply

        def apply_slowly(index: int, raw: bytes) -> int:
            world.clock[0] += 0.1
            return apply(index, raw)

        machine.apply = apply_slowly
        before = len(world.acked)
        for _ in range(15):
            world.propose(head)
        while len(world.acked) < before + 15:
            world.step(0.01, smooth=True)
            assert leader.lease_ok()
        assert {replica.raftCurrentTerm for replica in world.replicas.values()} == {term}
