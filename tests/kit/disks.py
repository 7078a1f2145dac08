"""Injects errors and delays into a running node's system calls, to simulate bad disks."""

from __future__ import annotations

import contextlib
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

from tests.kit.cluster import wait_for
from tests.kit.programs import require_program


@contextlib.contextmanager
def failing(pid: int, calls: str, fault: str, *, paths: Sequence[Path] = ()) -> Iterator[None]:
    """Inject a fault into system calls of a process while the block runs.

    Args:
        pid: a running process, which behaves normally again after the block.
        calls: comma-separated names of system calls.
        fault: in strace syntax, such as `error=EIO` or `delay_enter=900ms`.
        paths: if given, only calls on these files are affected.
    """
    command = [require_program("strace"), "-f", "-qq", "-o", "/dev/null", "-p", str(pid)]
    command += ["-e", f"trace={calls}", "-e", f"inject={calls}:{fault}"]
    for path in paths:
        command += ["-P", str(path)]
    tracer = subprocess.Popen(command)
    try:
        wait_for(lambda: _traced(pid, tracer), what="strace is attached")
        yield
    finally:
        tracer.terminate()
        tracer.wait()


def _traced(pid: int, tracer: subprocess.Popen[bytes]) -> bool:
    assert tracer.poll() is None, "strace may not attach to a process here"
    status = Path(f"/proc/{pid}/status").read_text()
    return f"TracerPid:\t{tracer.pid}\n" in status
