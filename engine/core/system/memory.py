"""Reads the limits of the container or service in which this process runs."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

_MEMORY_FILES: Final = {
    "": ("memory.max", "memory.current"),
    "memory": ("memory.limit_in_bytes", "memory.usage_in_bytes"),
}
"""The files with a cgroup's limit and usage, by controller. Version 2 has no controller name."""
_PROCESS_FILES: Final = dict.fromkeys(("", "pids"), ("pids.max", "pids.current"))
_CPU_FILES: Final[Mapping[str, tuple[str, ...]]] = {
    "": ("cpu.max",),
    **dict.fromkeys(("cpu", "cpu,cpuacct"), ("cpu.cfs_quota_us", "cpu.cfs_period_us")),
}


def cgroup_memory(
    proc: Path = Path("/proc"), groups: Path = Path("/sys/fs/cgroup")
) -> Iterator[tuple[int, int]]:
    """Yield the limit and the usage, in bytes, of each cgroup that limits this process."""
    return _cgroup_limits(_MEMORY_FILES, proc, groups)


def machine_memory() -> int:
    """Return the machine's physical memory in bytes, and on Linux also its swap space."""
    size = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    with suppress(OSError):
        devices = Path("/proc/swaps").read_bytes().splitlines()[1:]
        size += sum(int(device.split()[-3]) << 10 for device in devices)
    return size


def process_memory(pid: int | str) -> int:
    """Return a process's resident bytes that no file backs, or 0 if that is unknown."""
    try:
        _, resident, shared, *_ = Path(f"/proc/{pid}/statm").read_bytes().split()
    except OSError:
        return 0
    return (int(resident) - int(shared)) * os.sysconf("SC_PAGE_SIZE")


def cgroup_processes(
    proc: Path = Path("/proc"), groups: Path = Path("/sys/fs/cgroup")
) -> Iterator[tuple[int, int]]:
    """Yield the limit and the number of processes and threads of each cgroup that limits them."""
    return _cgroup_limits(_PROCESS_FILES, proc, groups)


def usable_processors(proc: Path = Path("/proc"), groups: Path = Path("/sys/fs/cgroup")) -> int:
    """Return how many processors this process can keep busy, given its affinity and CPU quota."""
    has_affinity = hasattr(os, "sched_getaffinity")
    count = len(os.sched_getaffinity(0)) if has_affinity else os.cpu_count() or 1
    quotas = [quota // period for quota, period in _cgroup_limits(_CPU_FILES, proc, groups)]
    return max(1, min([count, *(quota for quota in quotas if quota >= 0)]))


def _cgroup_limits(
    files: Mapping[str, tuple[str, ...]], proc: Path, groups: Path
) -> Iterator[tuple[int, int]]:
    """Yield the two numbers in these files, for the process's cgroup and each one above it."""
    with suppress(OSError):  # the system has no cgroups
        for line in (proc / "self/cgroup").read_text().splitlines():
            _, controller, path = line.split(":", 2)
            own = groups / controller / path.strip("/")
            for folder in (own, *own.parents) if controller in files else ():
                with suppress(OSError, ValueError):  # no such file, or the limit is "max"
                    text = " ".join((folder / name).read_text() for name in files[controller])
                    first, second = map(int, text.split())
                    yield first, second
