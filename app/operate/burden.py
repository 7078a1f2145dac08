"""Processes that use up what the machine has, for as long as a node tells them to.

Run as `program("app.operate.burden", "cpu", "80")`: each line that comes says until when. It ends
then, and with its node, however that ends. Memory is taken until a share of it is left, and given
back as soon as others need it: nothing is swapped out for it. The process writes one byte for each
turn in which it used CPU or held memory.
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

TURN_S: Final = 0.1
PIECE_BYTES: Final = 32 << 20
LEFT_SHARE: Final = 0.15
"""Of the machine's memory, what is left to others."""
SWAPPED_BYTES: Final = 16 << 20


class Burden:
    """The processes of one node; see the module."""

    def __init__(self) -> None:
        self._what = ("", 0)
        self._processes: list[subprocess.Popen[bytes]] = []
        self._hits = 0

    @property
    def hits(self) -> int:
        """The number of turns in which a process has used CPU or held memory."""
        for one in self._processes:
            assert one.stdout is not None
            with contextlib.suppress(OSError, ValueError):  # nothing to read, or just closed
                self._hits += len(os.read(one.stdout.fileno(), 4096))
        return self._hits

    def give(self, kind: str, percent: int, count: int, lasts_us: int) -> None:
        """Have so many processes go on for so long; none where that is 0."""
        is_same = self._what == (kind, percent) and all(
            one.poll() is None for one in self._processes
        )
        if not lasts_us or not is_same:
            self._end()
        if not lasts_us:
            return
        if not self._processes:
            self._what = kind, percent
            command = program("app.operate.burden", kind, str(percent))
            self._processes = [_begun(command) for _ in range(count)]
        until = time.monotonic() + lasts_us / 1e6
        for one in self._processes:
            assert one.stdin is not None
            with contextlib.suppress(OSError):  # it has just ended; the next order begins another
                one.stdin.write(f"{until}\n".encode())
                one.stdin.flush()

    def _end(self) -> None:
        for one in self._processes:
            one.kill()
            for pipe in filter(None, (one.stdin, one.stdout)):
                with contextlib.suppress(OSError):
                    pipe.close()
            threading.Thread(target=one.wait, daemon=True).start()
        self._processes = []


def _begun(command: list[str]) -> subprocess.Popen[bytes]:
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)  # our own
    assert process.stdout is not None
    os.set_blocking(process.stdout.fileno(), False)
    return process


class Memory:
    """What is taken of the memory that nobody needs, at most so many percent."""

    def __init__(self, percent: int):
        self._held: list[bytearray] = []
        found = room()
        self._least = int(found.whole * LEFT_SHARE)
        self._most = (found.free - self._least) * percent // 100
        self._piece = min(PIECE_BYTES, self._most)
        self._swap = found.swap - SWAPPED_BYTES

    def turn(self) -> bool:
        """Allocate or release some memory, and return whether any is held."""
        found = room()
        left = found.free - self._least
        if left < 0 or found.swap < self._swap:
            del self._held[len(self._held) // 2 :]
        elif 0 < self._piece < left and (len(self._held) + 1) * self._piece <= self._most:
            self._held.append(bytearray(b"\1") * self._piece)  # written, or it would take no room
        return bool(self._held)


class Room(NamedTuple):
    """Bytes of memory, and of swap that is free."""

    free: int
    whole: int
    swap: int


def room(proc: Path = Path("/proc"), groups: Path = Path("/sys/fs/cgroup")) -> Room:
    """What this process may use, on its machine and within its container or service."""
    lines = (line.split() for line in (proc / "meminfo").read_text().splitlines())
    found = {words[0]: int(words[1]) << 10 for words in lines}
    free, whole = found["MemAvailable:"], found["MemTotal:"]
    own = (proc / "self/cgroup").read_text().strip().rpartition(":")[2].strip("/")
    for folder in (groups / own, *(groups / own).parents):
        with contextlib.suppress(OSError, ValueError):  # there is none, or it is "max"
            most = int((folder / "memory.max").read_text())
            free = min(free, most - int((folder / "memory.current").read_text()))
            whole = min(whole, most)
    return Room(free, whole, found.get("SwapFree:", 0))


def work(kind: str, percent: int) -> NoReturn:
    """Use up CPU or memory until the time that the last line gave, or there are no more."""
    memory = Memory(percent) if kind == "memory" else None
    busy_s = TURN_S * percent / 100 if memory is None else 0.0
    _obey()
    while True:
        end = time.monotonic() + busy_s
        while time.monotonic() < end:
            pass
        if memory is None or memory.turn():
            with contextlib.suppress(BrokenPipeError):  # the node is gone, which `_obey` notices
                os.write(1, b".")
        if select.select([0], [], [], TURN_S - busy_s)[0]:
            _obey()


def _obey() -> None:
    """Have the kernel end this process in time, however busy it is; at once without its node."""
    lines = os.read(0, 4096).split()
    left_s = float(lines[-1]) - time.monotonic() if lines else 0.0
    if left_s <= 0:
        os._exit(0)
    signal.setitimer(signal.ITIMER_REAL, left_s)


if __name__ == "__main__":
    with contextlib.suppress(OSError):  # where memory is short all the same, this goes first
        Path("/proc/self/oom_score_adj").write_text("1000")
    work(sys.argv[1], int(sys.argv[2]))
