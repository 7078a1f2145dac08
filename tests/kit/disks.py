"""Bad disks: errors and delays in a running node's system calls, and small file systems."""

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


@contextlib.contextmanager
def small_disk(folder, megabytes, inodes=100_000):
    """Mount an empty file system on a folder, which needs root."""
    folder.mkdir(parents=True, exist_ok=True)
    options = f"size={megabytes}m,nr_inodes={inodes}"
    subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", folder], check=True)
    try:
        yield folder
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)


def fill(path):
    """Write a file that takes all free bytes of its disk."""
    with contextlib.suppress(OSError), path.open("ab", buffering=0) as file:
        while True:
            file.write(bytes(1 << 20))
