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
    """Return the total usage of a process's descendants. Pages that they share count once."""
    memory, ticks = 0, 0
    for pid in list(descendants(process)):
        with contextlib.suppress(OSError, ValueError, IndexError):
            memory += _memory_bytes(pid)
            # After the name, which may contain anything: CPU time of the process and reaped
            # children.
            fields = (_PROC / str(pid) / "stat").read_text().rpartition(")")[2].split()
            ticks += sum(map(int, fields[11:15]))
    return ProcessUsage(memory, ticks / _TICKS)


def _memory_bytes(pid: int) -> int:
    """Return a process's proportional set size (PSS), or its resident size if that is hidden."""
    with contextlib.suppress(OSError):
        if size := _sum_of_fields(pid, "smaps_rollup", ("Pss_Anon:", "Pss_Shmem:")):
            return size
    return _sum_of_fields(pid, "status", ("RssAnon:", "RssShmem:"))


def _sum_of_fields(pid: int, file: str, fields: tuple[str, ...]) -> int:
    lines = (_PROC / str(pid) / file).read_text().splitlines()
    return sum(int(line.split()[1]) << 10 for line in lines if line.startswith(fields))
