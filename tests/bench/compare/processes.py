"""CPU time and memory of process trees, on Linux."""

from __future__ import annotations

import time
from collections.abc import Iterable
from contextlib import suppress

import psutil

MIB = 2**20


def process_tree(pids: Iterable[int]) -> list[psutil.Process]:
    """Return the processes and all of their descendants."""
    roots = [psutil.Process(pid) for pid in pids]
    return [process for root in roots for process in (root, *root.children(recursive=True))]


def cpu_seconds(pids: Iterable[int]) -> float:
    """Return the CPU time of the process trees, including threads and children that have exited."""
    total = 0.0
    for process in process_tree(pids):
        with suppress(psutil.NoSuchProcess, OSError):
            times = process.cpu_times()
            total += time.clock_gettime(_cpu_clock(process.pid))
            total += times.children_user + times.children_system
    return total


def _cpu_clock(pid: int) -> int:
    """Return what clock_getcpuclockid(3) does: a clock that counts nanoseconds instead of ticks."""
    return (~pid << 3) | 2


def memory_mib(processes: Iterable[psutil.Process]) -> float:
    """Return the proportional set size (PSS), which counts a shared page only once."""
    total = 0
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            total += process.memory_full_info().pss
    return total / MIB


def kill_trees(pids: Iterable[int]) -> None:
    """Kill the processes and all of their descendants."""
    for process in process_tree(pids):
        with suppress(psutil.NoSuchProcess):
            process.kill()
