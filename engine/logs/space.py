"""Decides how much of a disk the logs may take. They are a cache of its free space."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Final, NamedTuple


class Space(NamedTuple):
    """An amount of disk space, in bytes and in inodes."""

    size: int = 0
    files: int = 0

    def plus(self, other: Space) -> Space:
        return Space(self.size + other.size, self.files + other.files)

    def minus(self, other: Space) -> Space:
        """Return the difference, but nothing less than zero."""
        return Space(max(0, self.size - other.size), max(0, self.files - other.files))


NOTHING: Final = Space()
BLOCK_BYTES: Final = 4096
RESERVE_SHARE, RESERVE_MAX = 0.05, Space(256 << 20, 10_000)
"""No log is written into the reserve, which is for the Raft log and the history."""
HEADROOM_SHARE, HEADROOM_MAX = 0.2, Space(20 << 30, 100_000)
"""Old logs are deleted to keep the headroom free, so that new ones never meet the reserve."""
MARGIN: Final = 0.1
"""Deleting goes beyond a limit by this share, and fetching stops twice as far before it."""


def file_space(size: int) -> Space:
    """Return the space that a file of a size takes."""
    return Space(-(-size // BLOCK_BYTES) * BLOCK_BYTES, 1)


class Disk(NamedTuple):
    """A file system. One that has no fixed number of inodes reports none."""

    total: Space
    free: Space

    @classmethod
    def of(cls, folder: Path) -> Disk:
        status = os.statvfs(folder)
        return cls(
            total=Space(status.f_blocks * status.f_frsize, status.f_files),
            free=Space(status.f_bavail * status.f_frsize, status.f_favail),
        )

    def share(self, share: float, most: Space) -> Space:
        """Return a share of the disk, up to a limit."""
        return Space(*map(min, most, (int(total * share) for total in self.total), strict=True))

    def has_space(self, reserve_left: float = 1.0) -> bool:
        """Return whether the reserve, or a share of it, is free."""
        reserve = self.share(RESERVE_SHARE, RESERVE_MAX)
        pairs = zip(self.free, reserve, strict=True)
        return all(free >= reserve_left * reserved for free, reserved in pairs)

    def shortage(self, used: Space, bytes_max: int) -> Space:
        """Return how much must be deleted of logs that take `used`, and may take `bytes_max`."""
        size, files = (
            int(wanted * (1 + MARGIN)) - free if free < wanted else 0
            for free, wanted in zip(self.free, self._wanted_free(used), strict=True)
        )
        if used.size > bytes_max:
            size = max(size, used.size - int(bytes_max * (1 - MARGIN)))
        return Space(size, files)

    def spare_bytes(self, used: Space, bytes_max: int = sys.maxsize) -> int:
        """Return how many bytes of logs or results can be added without a shortage soon."""
        on_disk = self.free.size - self._wanted_free(used).size * (1 + 2 * MARGIN)
        return int(min(on_disk, bytes_max * (1 - 2 * MARGIN) - used.size))

    def _wanted_free(self, used: Space) -> Space:
        """Return the headroom, or less on a disk that other files have filled.

        Deleting a few logs would not help there, so they may take half of what those files leave.
        """
        amounts = zip(
            self.free,
            used,
            self.share(HEADROOM_SHARE, HEADROOM_MAX),
            self.share(RESERVE_SHARE, RESERVE_MAX),
            strict=True,
        )
        return Space(
            *(
                max(min(headroom, (free + own) // 2), reserve * 3 // 2)
                for free, own, headroom, reserve in amounts
            )
        )
