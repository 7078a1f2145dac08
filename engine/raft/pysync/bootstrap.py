"""Creates and inspects the Raft files of a node that is not running."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from engine.core.errors import ChronosError
from engine.raft.pysync import snapshots
from engine.raft.pysync.journal import Journal
from engine.raft.pysync.library import REGULAR, Damaged
from engine.raft.pysync.replica import Machine


def write_initial_state(folder: Path, index: int, state: Iterable[bytes]) -> None:
    """Write a snapshot and journal for a new node, whose next entry will be `index + 1`.

    Args:
        folder: the directory for the node's Raft files; created if missing.
        index: the index of the last entry that the state includes.
        state: the state, as returned by `Machine.snapshot`.
    """
    folder.mkdir(parents=True, exist_ok=True)
    prev, last = (b"", index - 1, 1), (b"", index, 1)
    snapshots.write(folder / "raft.snapshot", prev, last, state)
    journal = Journal(folder / "raft.journal")
    journal.setCurrentTerm(1, None)
    journal.reset([prev, last])
    journal._destroy()


def has_whole_log(folder: Path) -> bool:
    """Return whether a stopped node has a log, and was not still copying it from a leader."""
    journal = Journal(folder / "raft.journal")
    journal._destroy()
    return not journal.is_empty and not journal.rejoining


def replay_log(folder: Path, machine: Machine) -> None:
    """Apply a stopped node's snapshot and journal, up to any damage, which its start reports."""
    with suppress(Damaged, ChronosError):
        applied = 0
        if (folder / "raft.snapshot").exists():
            with snapshots.open_snapshot(folder / "raft.snapshot") as (_, (_, applied, _), state):
                machine.restore(state, applied)
        journal = Journal(folder / "raft.journal")
        journal._destroy()
        for command, index, _ in journal[:]:
            if index > applied and command[:1] == REGULAR:
                machine.apply(index, command[1:])
