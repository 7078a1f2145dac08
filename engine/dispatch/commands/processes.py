"""Measures the memory and CPU time of the processes that a command has started."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

_TICKS: Final = os.sysconf("SC_CLK_TCK")
_PROC: Final = Path("/proc")


class ProcessUsage(NamedTuple):
    """The combined memory and CPU time of a set of processes."""

    memory_bytes: int
    cpu_s: float


def descendants(process: int) -> Iterator[int]:
    """Yield the IDs of a process's running descendants, parents first."""
    for child in _children(process):
        yield child
        yield from descendants(child)


def _children(process: int) -> list[int]:
    children: list[int] = []
    with contextlib.suppress(OSError):  # the process has exited
        for thread in os.listdir(_PROC / str(process) / "task"):
            with contextlib.suppress(OSError):
                text = (_PROC / str(process) / "task" / thread / "children").read_text()
                children += map(int, text.split())
    return children


def descendant_usage(process: int) -> ProcessUsage:
    """Return the total usage of a process's descendants. Shared pages count once for each."""
    memory, ticks = 0, 0
    for pid in descendants(process):
        with contextlib.suppress(OSError, ValueError, IndexError):
            status = (_PROC / str(pid) / "status").read_text()
            for line in status.splitlines():
                if line.startswith(("RssAnon:", "RssShmem:")):
                    memory += int(line.split()[1]) << 10
            # After the name, which may contain anything: CPU time of the process and reaped
            # children.
            fields = (_PROC / str(pid) / "stat").read_text().rpartition(")")[2].split()
            ticks += sum(map(int, fields[11:15]))
    return ProcessUsage(memory, ticks / _TICKS)
