"""All durable disk operations, in one module so that simulations can cut power between them."""

from __future__ import annotations

import contextlib
import errno
import os
from collections.abc import Iterator
from pathlib import Path

from engine.core.system.files import flush_data, flush_file
from engine.raft.pysync.library import DiskFault, now

DESCRIPTOR_LIMIT_ERRNOS = (errno.EMFILE, errno.ENFILE)
_NO_DESCRIPTOR = "this node has reached its limit of open files and connections"

SLOW_FLUSHES_MIN = 3
"""The number of consecutive slow flushes after which the disk counts as slow."""


def flush(fd: int) -> None:
    """Block until a file's data is on the disk."""
    flush_data(fd)


def flush_folder(folder: Path) -> None:
    """Block until a directory's entries are on the disk, which makes a rename durable."""
    fd = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        flush_file(fd)
    finally:
        os.close(fd)


def replace(source: Path, target: Path) -> None:
    """Rename the already flushed `source` to `target`, durably and atomically."""
    source.replace(target)
    flush_folder(target.parent)


@contextlib.contextmanager
def writing(path: Path) -> Iterator[None]:
    """Convert an `OSError` raised in the block to a `DiskFault` that names the path.

    Raises:
        DiskFault: a write or flush failed, and must not be retried on the same pages.
    """
    try:
        yield
    except OSError as error:
        lacks_descriptors = error.errno in DESCRIPTOR_LIMIT_ERRNOS
        reason = _NO_DESCRIPTOR if lacks_descriptors else error.strerror or error
        fault = DiskFault(f"{path}: {reason}")
        fault.lacks_descriptors = lacks_descriptors
        raise fault from error


class FlushTimer:
    """Measures how long disk flushes take. Other threads may read the results.

    Attributes:
        slow_s: the duration, in seconds, above which a flush counts as slow.
        last_s: the duration of the last flush.
    """

    def __init__(self) -> None:
        self.slow_s = float("inf")
        self.last_s = 0.0
        self._started_at: float | None = None
        self._slow = 0

    @contextlib.contextmanager
    def measure(self) -> Iterator[None]:
        """Time the disk flush that runs inside the block."""
        self._started_at = began = now()
        try:
            yield
        finally:
            self._started_at = None
            self.last_s = now() - began
            self._slow = self._slow + 1 if self.last_s > self.slow_s else 0

    @property
    def slow(self) -> bool:
        """Whether the most recent disk flushes were all slow."""
        return self._slow >= SLOW_FLUSHES_MIN

    def waiting_s(self) -> float:
        """Return how many seconds the current disk flush has taken so far; 0 if there is none."""
        began = self._started_at
        return 0.0 if began is None else now() - began
