"""Quarantines damaged files by renaming them, so that they can be inspected later."""

from __future__ import annotations

from pathlib import Path

from engine.core.clock import to_datetime
from engine.core.ids import Instant

_MARK = ".corrupt-"


def quarantine_files(folder: Path, pattern: str, now_us: Instant) -> list[str]:
    """Quarantine the files that match a pattern, and return their new paths.

    Files that are already quarantined are skipped. The new name includes the time:
    `raft.journal.corrupt-20261127T175900Z`.
    """
    stamp = to_datetime(now_us).strftime("%Y%m%dT%H%M%SZ")
    moved = []
    for path in sorted(folder.glob(pattern)):
        if _MARK in path.name:
            continue
        target = path.with_name(f"{path.name}{_MARK}{stamp}")
        if target.exists():  # quarantined twice in the same second
            target = path.with_name(f"{path.name}{_MARK}{stamp}-{now_us}")
        path.rename(target)
        moved.append(str(target))
    return moved
