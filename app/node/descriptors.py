"""Raises a node's open file limit, and divides it between outgoing and incoming connections."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.system.limits import raise_open_file_limit

OPEN_FILES_MAX: Final = 1 << 20
"""Open file limit to request: more than any node needs. Also used if there is no limit."""
RESERVED_DESCRIPTORS: Final = 128
"""File descriptors reserved for the Raft log, history, peers, helper processes and pipes."""


class ConnectionLimits(NamedTuple):
    """Maximum numbers of connections to job targets and from API callers."""

    targets: int
    callers: int


def raise_limit() -> int:
    """Raise this process's open file limit as far as permitted, and return the new limit."""
    return raise_open_file_limit(OPEN_FILES_MAX)


def divide_descriptors(limit: int, targets_max: int) -> ConnectionLimits:
    """Divide the open file limit: targets come first, but callers get at least a quarter.

    >>> divide_descriptors(1024, 1000)
    ConnectionLimits(targets=672, callers=224)
    >>> divide_descriptors(20_000, 1000)
    ConnectionLimits(targets=1000, callers=18872)

    Args:
        limit: the number of files that the process may have open.
        targets_max: the configured maximum of concurrent attempts at targets.
    """
    available = max(8, limit - RESERVED_DESCRIPTORS)
    targets = min(targets_max, available - available // 4)
    return ConnectionLimits(targets, available - targets)
