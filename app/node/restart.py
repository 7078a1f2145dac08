"""Restarts a node from its files by replacing its process with `exec`."""

from __future__ import annotations

import contextlib
import os
import signal
import sys
from typing import Final, NoReturn

from engine.core.system.processes import processes

LAST_STANDARD_FD: Final = 2
"""The highest of the three standard file descriptors, which survive the restart."""


def restart_process() -> NoReturn:
    """Re-execute this program without a graceful shutdown, as after a power failure.

    The process keeps its ID, so a supervisor does not see it exit.
    """
    children = [pid for pid, stat in processes().items() if stat.parent == os.getpid()]
    for child in children:  # the new program would not know about them
        with contextlib.suppress(ProcessLookupError, ChildProcessError):
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
    for name in os.listdir("/dev/fd"):
        with contextlib.suppress(OSError):
            if int(name) > LAST_STANDARD_FD:
                os.set_inheritable(int(name), False)
    # this same program
    os.execv(sys.executable, [sys.executable, *sys.orig_argv[1:]])  # noqa: S606
