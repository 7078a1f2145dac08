"""Configures the allocator to return freed memory to the operating system.

By default, glibc keeps large blocks in its heaps, one for each of a node's dozen threads, where a
single small live allocation pins them. A node with many jobs would then stay at its peak size.
"""

from __future__ import annotations

import os
import sys
from typing import Final

from engine.core.system.libc import libc_function

_ARENA_MAX: Final = -8
_MMAP_THRESHOLD: Final = -3
_TRIM_THRESHOLD: Final = -1
ARENAS: Final = 2
MMAP_THRESHOLD_BYTES: Final = 2 << 20
TRIM_THRESHOLD_BYTES: Final = 4 << 20
"""Both thresholds are above a log entry of results, whose copies would otherwise need new pages."""


def configure_allocator() -> None:
    """Make glibc release large blocks when they are freed. No-op with other C libraries."""
    os.environ["ARROW_DEFAULT_MEMORY_POOL"] = "system"  # read when pyarrow is imported
    if pyarrow := sys.modules.get("pyarrow"):
        pyarrow.set_memory_pool(pyarrow.system_memory_pool())
    mallopt = libc_function("mallopt")
    if mallopt is not None:
        mallopt(_ARENA_MAX, ARENAS)
        mallopt(_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES)
        mallopt(_TRIM_THRESHOLD, TRIM_THRESHOLD_BYTES)
