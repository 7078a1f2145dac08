"""Creates and inspects the Raft files of a node that is not running."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from engine.raft.pysync import snapshots
from engine.raft.pysync.journal import Journal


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
