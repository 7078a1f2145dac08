"""Runs a command, and fails if it leaves a process behind: `python -m tests.kit.reaper COMMAND...`.

This process makes itself a Linux subreaper, so every orphaned descendant of the command becomes its
child, even a daemon in a session of its own.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import signal
import sys
import time
from pathlib import Path

import psutil

from tests.kit import results

PR_SET_CHILD_SUBREAPER = 36
GRACE_S = 10.0
"""How long processes that are already shutting down may take to exit."""


def run(command: list[str], grace_s: float = GRACE_S) -> int:
    """Return the command's exit code, or 1 if it succeeded but left processes behind."""
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0):
        raise OSError(ctypes.get_errno(), "cannot become a subreaper")
    # Ctrl-C reaches the command too. Stay alive to clean up after it.
    signal.signal(signal.SIGINT, lambda *_: None)
    child = os.posix_spawnp(command[0], command, os.environ)
    signal.signal(signal.SIGTERM, lambda *_: os.kill(child, signal.SIGINT))
    while (exited := os.wait())[0] != child:
        pass  # an orphan; tests that wait for it to disappear must not see a zombie

    deadline = time.monotonic() + grace_s
    while _descendants() and time.monotonic() < deadline:
        time.sleep(0.05)
    leaked = _descendants()
    for process in leaked:
        with contextlib.suppress(psutil.Error, OSError):
            # The path of its output usually names the test.
            output = os.readlink(f"/proc/{process.pid}/fd/1")
            description = f"{process.cmdline()} > {output}"
            sys.stderr.write(f"a test left a process behind: {description}\n")
            if "--resume" in command:  # the next run leaves out its module, which has passed
                results.append(Path.cwd(), leaked=description)
        with contextlib.suppress(psutil.NoSuchProcess):
            process.kill()
    psutil.wait_procs(leaked, timeout=GRACE_S)
    return os.waitstatus_to_exitcode(exited[1]) or int(bool(leaked))


def _descendants() -> list[psutil.Process]:
    """Reap the children that have exited, and return the descendants that remain."""
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    return psutil.Process().children(recursive=True)


if __name__ == "__main__":
    sys.exit(run(sys.argv[1:]))
