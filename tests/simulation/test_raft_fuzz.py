"""Fuzzes real Raft replicas: no acknowledged write is lost, and none diverges or hangs."""

from __future__ import annotations

import logging
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pysyncobj.syncobj
import pytest

from engine.raft.hello import Hello
from engine.raft.pysync import disk
from engine.raft.pysync.members import Members
from tests.simulation.raft_sim.identity import ReturningWorld, RevertingWorld, identity_world
from tests.simulation.raft_sim.membership import ChangingWorld
from tests.simulation.raft_sim.world import World, broken_by, simulated

SEEDS = int(os.environ.get("CHRONOS_SEEDS", "60"))
FIRST = int(os.environ.get("CHRONOS_SEED", "0"))

pytestmark = [pytest.mark.simulation, pytest.mark.slow]


@pytest.fixture(autouse=True)
def _quiet() -> Iterator[None]:
    """Disable logging, because torn writes and forced elections are expected."""
    logging.disable(logging.CRITICAL)
    yield
    logging.disable(logging.NOTSET)


@pytest.fixture
def scratch(tmp_path: Path) -> Iterator[Any]:
    """Numbered directories, one per seed."""
    return (tmp_path / str(n) for n in range(1_000_000))


@pytest.mark.parametrize("tenth", range(10))
def test_no_seed_violates_an_invariant(tenth: int, scratch: Any) -> None:
    for seed in range(FIRST + tenth, FIRST + SEEDS, 10):
        violation = broken_by(seed, next(scratch))
        command = f"CHRONOS_SEED={seed} CHRONOS_SEEDS=1 pytest tests/simulation/test_raft_fuzz.py"
        assert violation is None, f"{violation}\nrepeat with: {command}"


def test_a_seed_is_deterministic(tmp_path: Path) -> None:
    histories = []
    for name in "ab":
        with simulated(7, tmp_path / name) as world:
            world.run()
            histories.append((world.agreed, world.acked, world.crashes, world.clock))
    assert histories[0] == histories[1]
    assert histories[0][1], "a run without an acknowledgement proves nothing"


def test_the_patched_clock_randomness_and_disk_are_restored(tmp_path: Path) -> None:
    library: Any = pysyncobj.syncobj
    before = library.monotonicTime, library.random, disk.flush, disk.flush_folder
    assert broken_by(3, tmp_path) is None
    assert (library.monotonicTime, library.random, disk.flush, disk.flush_folder) == before


def _clocks_apart(world: World) -> set[int]:
    return {clock.ahead_us for clock in world.wall_clocks.values()}


def test_clocks_are_wrong_in_many_seeds(scratch: Any) -> None:
    apart = 0
    for seed in range(20):
        with simulated(seed, next(scratch)) as world:
            world.run()
            apart += len(_clocks_apart(world)) > 1
        if apart > 3:
            break
    assert apart > 3


@pytest.mark.parametrize("third", range(3))
def test_no_seed_with_membership_changes_violates_an_invariant(third: int, scratch: Any) -> None:
    for seed in range(FIRST + third, FIRST + SEEDS, 3):
        violation = broken_by(seed, next(scratch), ChangingWorld)
        assert violation is None, f"python -m tests.simulation membership --seed {seed}"


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(1134, id="a rejoining node has more entries than its only peer"),
        pytest.param(1466, id="r21 a response arrives after its node has restarted"),
        pytest.param(1505, id="a node with a higher term does not count the leader as a voter"),
        pytest.param(4867, id="a node loses the entry with the cluster ID in a power failure"),
    ],
)
def test_rare_situations_with_membership_changes(seed, tmp_path) -> None:
    assert broken_by(seed, tmp_path, ChangingWorld) is None


def violations(known_seed: int, world: type[World], scratch: Any) -> Iterator[str]:
    """Search for violations, from a seed that found one. An outdated seed only costs time."""
    return (broken_by(seed, next(scratch), world) or "" for seed in (known_seed, *range(300)))


def test_changes_that_are_not_serialized_lose_a_commit(scratch: Any, monkeypatch) -> None:
    monkeypatch.setattr(Members, "is_changing_members", lambda _: False)
    texts = violations(18, ChangingWorld, scratch)
    assert any("committed entry" in text or "diverged at" in text for text in texts)


def test_no_seed_with_reverted_replaced_or_moved_members_violates_an_invariant(scratch) -> None:
    for seed in range(FIRST, FIRST + SEEDS):
        violation = broken_by(seed, next(scratch), identity_world)
        assert violation is None, f"python -m tests.simulation identity --seed {seed}"


@pytest.mark.parametrize(
    ("rule", "world", "seed", "symptom"),
    [
        ("is_contradicted_by", RevertingWorld, 1, "a snapshot replaced entries"),
        ("is_displaced_in", ReturningWorld, 9, "diverged at"),
    ],
)
def test_without_a_rule_of_identity_a_write_is_lost(
    rule, world, seed, symptom, scratch, monkeypatch
):
    monkeypatch.setattr(Hello, rule, lambda *_: False)
    assert any(symptom in text for text in violations(seed, world, scratch))
