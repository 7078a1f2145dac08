"""Limits and measures the resources of this process."""

from __future__ import annotations

import mmap
import os
import resource
import signal
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from typing import Final

from engine.core.system.memory import cgroup_processes

MEMORY_CHECK_S: Final = 0.02


def process_limit() -> int:
    """Return the lowest limit on the processes and threads of this user or container."""
    soft, _ = resource.getrlimit(resource.RLIMIT_NPROC)
    user_limit = sys.maxsize if soft == resource.RLIM_INFINITY else soft
    return min([user_limit, *(limit for limit, _ in cgroup_processes())])


def raise_open_file_limit(wanted: int) -> int:
    """Raise the limit on open files towards `wanted`, and return the new limit."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY:
        return wanted
    limit = wanted if hard == resource.RLIM_INFINITY else min(hard, wanted)
    while limit > soft:
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))
        except OSError, ValueError:  # macOS reports no hard limit, but has one
            limit //= 2
        else:
            return limit
    return soft


@cache
def limit_memory(kind: int, size: int) -> None:
    """Permanently limit this process to `size` bytes of `RLIMIT_AS` or `RLIMIT_DATA`.

    macOS refuses or ignores these limits. A thread then kills the process when it exceeds the size.
    """
    with suppress(OSError, ValueError):
        resource.setrlimit(kind, (size, size))
        if not _can_reserve(size):
            return
    size = max(size, _peak_memory())  # a new process can inherit its parent's peak
    threading.Thread(target=_kill_above, args=(size,), name="memory limit", daemon=True).start()


def _can_reserve(size: int) -> bool:
    try:
        mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE).close()
    except OSError:
        return False
    return True


def _peak_memory() -> int:
    unit = 1 if sys.platform == "darwin" else 1024
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * unit


def _kill_above(size: int) -> None:
    while _peak_memory() <= size:
        time.sleep(MEMORY_CHECK_S)
    os.kill(os.getpid(), signal.SIGKILL)


def thread_cpu_clock() -> Callable[[], float]:
    """Return a function with which other threads can read this thread's CPU time in seconds.

    The fallback counts the whole process, so a time limit is reached earlier but never later.
    """
    if hasattr(time, "pthread_getcpuclockid"):
        return partial(time.clock_gettime, time.pthread_getcpuclockid(threading.get_ident()))
    return time.process_time
