"""The processes that a command has started: how much memory and CPU time they use."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

_TICKS: Final = os.sysconf("SC_CLK_TCK")
_PROC: Final = Path("/proc")


class Use(NamedTuple):
    """What processes use together."""

    memory_bytes: int
    cpu_s: float


def descendants(process: int) -> Iterator[int]:
    """All that a process has started and that still run, from the top down."""
    for child in _children(process):
        yield child
        yield from descendants(child)


def _children(process: int) -> list[int]:
    found: list[int] = []
    with contextlib.suppress(OSError):  # it is over
        for thread in os.listdir(_PROC / str(process) / "task"):
            with contextlib.suppress(OSError):
                text = (_PROC / str(process) / "task" / thread / "children").read_text()
                found += map(int, text.split())
    return found


def used_below(process: int) -> Use:
    """What the descendants of a process use; pages that several share count for each."""
    memory, ticks = 0, 0
    for one in descendants(process):
        with contextlib.suppress(OSError, ValueError, IndexError):
            status = (_PROC / str(one) / "status").read_text()
            for line in status.splitlines():
                if line.startswith(("RssAnon:", "RssShmem:")):
                    memory += int(line.split()[1]) << 10
            # Behind the name, which may hold anything: own time, and that of children who ended.
            fields = (_PROC / str(one) / "stat").read_text().rpartition(")")[2].split()
            ticks += sum(map(int, fields[11:15]))
    return Use(memory, ticks / _TICKS)
