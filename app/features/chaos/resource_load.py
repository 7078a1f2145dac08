"""Stress processes that consume CPU or memory for chaos experiments.

Run as `program("app.features.chaos.resource_load", "cpu", "80")`. Each line on standard input gives
a deadline. The process exits at the deadline, or when its node ends for any reason. It allocates
memory until only a reserved share is left, and releases it as soon as other processes need it, so
that nothing is swapped out. It writes one byte for each cycle in which it used CPU or held memory.
"""

from __future__ import annotations

import contextlib
import os
import select
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Final, NamedTuple, NoReturn

from engine.core.program import program
from engine.core.system.memory import cgroup_memory

CYCLE_S: Final = 0.1
CHUNK_BYTES: Final = 32 << 20
RESERVED_SHARE: Final = 0.15
"""The fraction of the machine's memory that is left for other processes."""
SWAPPED_BYTES: Final = 16 << 20


class StressProcesses:
    """Starts, extends and stops the CPU or memory stress processes of one node."""

    def __init__(self) -> None:
        self._current_load = ("", 0)
        self._processes: list[subprocess.Popen[bytes]] = []
        self._hits = 0

    @property
    def hits(self) -> int:
        """The number of cycles in which a stress process has used CPU or held memory."""
        for process in self._processes:
            assert process.stdout is not None
            with contextlib.suppress(OSError, ValueError):  # nothing to read, or just closed
                self._hits += len(os.read(process.stdout.fileno(), 4096))
        return self._hits

    def set_load(self, kind: str, percent: int, count: int, lasts_us: int) -> None:
        """Keep `count` stress processes running for `lasts_us`, or stop them if that is 0."""
        is_same = self._current_load == (kind, percent) and all(
            process.poll() is None for process in self._processes
        )
        if not lasts_us or not is_same:
            self._kill_all()
        if not lasts_us:
            return
        if not self._processes:
            self._current_load = kind, percent
            command = program("app.features.chaos.resource_load", kind, str(percent))
            self._processes = [_start_process(command) for _ in range(count)]
        until = time.monotonic() + lasts_us / 1e6
        for process in self._processes:
            assert process.stdin is not None
            with contextlib.suppress(OSError):  # it has just exited; the next order starts another
                process.stdin.write(f"{until}\n".encode())
                process.stdin.flush()

    def _kill_all(self) -> None:
        for process in self._processes:
            process.kill()
            for pipe in filter(None, (process.stdin, process.stdout)):
                with contextlib.suppress(OSError):
                    pipe.close()
            threading.Thread(target=process.wait, daemon=True).start()
        self._processes = []


def _start_process(command: list[str]) -> subprocess.Popen[bytes]:
    # a trusted command
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert process.stdout is not None
    os.set_blocking(process.stdout.fileno(), False)
    return process


class MemoryStressor:
    """Allocates up to a given percentage of the memory that other processes do not need."""

    def __init__(self, percent: int):
        self._held: list[bytearray] = []
        status = read_memory_status()
        self._least = int(status.total * RESERVED_SHARE)
        self._most = (status.free - self._least) * percent // 100
        self._piece = min(CHUNK_BYTES, self._most)
        self._swap = status.swap - SWAPPED_BYTES

    def adjust(self) -> bool:
        """Allocate or release some memory, and return whether any is held."""
        status = read_memory_status()
        spare = status.free - self._least
        if spare < 0 or status.swap < self._swap:
            del self._held[len(self._held) // 2 :]
        elif 0 < self._piece < spare and (len(self._held) + 1) * self._piece <= self._most:
            # write to the pages, or the kernel would not allocate them
            self._held.append(bytearray(b"\1") * self._piece)
        return bool(self._held)


class MemoryStatus(NamedTuple):
    """Available memory, total memory and free swap, in bytes."""

    free: int
    total: int
    swap: int


def read_memory_status(
    proc: Path = Path("/proc"), groups: Path = Path("/sys/fs/cgroup")
) -> MemoryStatus:
    """Return the memory available to this process, within machine and cgroup limits."""
    lines = (line.split() for line in (proc / "meminfo").read_text().splitlines())
    meminfo = {fields[0]: int(fields[1]) << 10 for fields in lines}
    free, total = meminfo["MemAvailable:"], meminfo["MemTotal:"]
    for limit, used in cgroup_memory(proc, groups):
        free, total = min(free, limit - used), min(total, limit)
    return MemoryStatus(free, total, meminfo.get("SwapFree:", 0))


def work(kind: str, percent: int) -> NoReturn:
    """Consume CPU or memory until the latest deadline passes or standard input closes."""
    memory = MemoryStressor(percent) if kind == "memory" else None
    busy_s = CYCLE_S * percent / 100 if memory is None else 0.0
    _read_deadline()
    while True:
        end = time.monotonic() + busy_s
        while time.monotonic() < end:
            pass
        if memory is None or memory.adjust():
            with contextlib.suppress(
                BrokenPipeError
            ):  # the node is gone, which `_read_deadline` notices
                os.write(1, b".")
        if select.select([0], [], [], CYCLE_S - busy_s)[0]:
            _read_deadline()


def _read_deadline() -> None:
    """Read the next deadline and set a kernel timer for it; exit if the node is gone.

    The timer ends the process on time, however busy it is.
    """
    lines = os.read(0, 4096).split()
    left_s = float(lines[-1]) - time.monotonic() if lines else 0.0
    if left_s <= 0:
        os._exit(0)
    signal.setitimer(signal.ITIMER_REAL, left_s)


if __name__ == "__main__":
    # if memory runs out anyway, the OOM killer picks this process first
    with contextlib.suppress(OSError):
        Path("/proc/self/oom_score_adj").write_text("1000")
    work(sys.argv[1], int(sys.argv[2]))
