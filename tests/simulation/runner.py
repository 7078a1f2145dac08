"""Runs many seeds of the cluster, Raft and multi-region simulations."""

from __future__ import annotations

import gc
import logging
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

from tests.simulation import handoffs, merging, owning, placing, workflow_edits, world
from tests.simulation.chains import world as chains
from tests.simulation.days import world as days
from tests.simulation.mixes import world as mixes
from tests.simulation.raft_sim import world as raft_world
from tests.simulation.raft_sim.identity import identity_world
from tests.simulation.raft_sim.membership import ChangingWorld
from tests.simulation.repairs import world as repairs

CHUNK = 50


class Broken(NamedTuple):
    """A failing seed and the violation that it found."""

    seed: int
    fault: str


def raft_broken_by(seed: int, kind=raft_world.World) -> str | None:
    """Return the Raft invariant violation that a seed finds, or None."""
    before = logging.root.manager.disable
    logging.disable(logging.CRITICAL)  # torn writes and forced elections are expected
    try:
        with tempfile.TemporaryDirectory() as folder:
            return raft_world.broken_by(seed, Path(folder) / "raft", kind)
    finally:
        logging.disable(before)


WORLDS: dict[str, Callable[[int], str | None]] = {
    "cluster": world.broken_by,
    "mixes": mixes.broken_by,
    "repairs": repairs.broken_by,
    "chains": chains.broken_by,
    "days": days.broken_by,
    "edits": workflow_edits.broken_by,
    "raft": raft_broken_by,
    "identity": partial(raft_broken_by, kind=identity_world),
    "membership": partial(raft_broken_by, kind=ChangingWorld),
    "placing": placing.broken_by,
    "owning": owning.broken_by,
    "merging": merging.broken_by,
    "handoffs": handoffs.broken_by,
}


def repeat(kind: str, seed: int) -> str:
    """Return the command that reproduces a simulation."""
    return f"python -m tests.simulation {kind} --seed {seed}"


def broken_by(kind: str, seeds: range) -> list[Broken]:
    """Return the failing seeds with their violations."""
    return [
        Broken(seed, violation) for seed in seeds if (violation := WORLDS[kind](seed)) is not None
    ]


def _collect_garbage_rarely() -> None:
    gc.freeze()
    gc.set_threshold(50_000)


def broken_in_parallel(kind: str, seeds: range, processes: int) -> Iterator[Broken]:
    """Run seeds in parallel and yield the failures in seed order."""
    chunks = [seeds[start : start + CHUNK] for start in range(0, len(seeds), CHUNK)]
    with ProcessPoolExecutor(processes, initializer=_collect_garbage_rarely) as pool:
        for failures in pool.map(broken_by, [kind] * len(chunks), chunks):
            yield from failures
