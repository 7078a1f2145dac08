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
ARENAS: Final = 2
MMAP_THRESHOLD_BYTES: Final = 1 << 20


def configure_allocator() -> None:
    """Make glibc release blocks of 1 MiB or more when freed. No-op with other C libraries."""
    os.environ["ARROW_DEFAULT_MEMORY_POOL"] = "system"  # read when pyarrow is imported
    if pyarrow := sys.modules.get("pyarrow"):
        pyarrow.set_memory_pool(pyarrow.system_memory_pool())
    mallopt = libc_function("mallopt")
    if mallopt is not None:
        mallopt(_ARENA_MAX, ARENAS)
        mallopt(_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES)
