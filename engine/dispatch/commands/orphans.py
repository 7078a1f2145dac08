"""Waits for the commands of a node or worker that was killed.

Each command's supervisor process (its shim) holds a shared lock on a file in the data directory
until its command has ended, or is offered to the next worker. The next process waits for that lock
before it joins the cluster, so no attempt is repeated while the previous one is still ending.
"""

from __future__ import annotations

import asyncio
import fcntl
import os
from pathlib import Path
from typing import Final

import structlog

log = structlog.get_logger(__name__)

WAIT_S: Final = 15.0
POLL_S: Final = 0.05


def lock_file_in(data_dir: Path) -> str:
    """Return the path of the lock file that running commands hold in a data directory."""
    return str(data_dir.absolute() / "commands.lock")


async def wait_for_orphans(data_dir: Path) -> None:
    """Wait until the commands of earlier processes have ended, for at most `WAIT_S`."""
    try:
        lock = os.open(lock_file_in(data_dir), os.O_RDWR)
    except FileNotFoundError:
        return
    try:
        for _ in range(round(WAIT_S / POLL_S)):
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                await asyncio.sleep(POLL_S)
            else:
                return
        log.error("commands of the previous process are still running", waited_s=WAIT_S)
    finally:
        os.close(lock)
