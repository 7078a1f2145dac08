"""Reads the memory limits of the container or service in which this process runs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

_FILES: Final = {
    "": ("memory.max", "memory.current"),
    "memory": ("memory.limit_in_bytes", "memory.usage_in_bytes"),
}
"""The files with a cgroup's limit and usage, by controller. Version 2 has no controller name."""


def cgroup_memory(
    proc: Path = Path("/proc"), groups: Path = Path("/sys/fs/cgroup")
) -> Iterator[tuple[int, int]]:
    """Yield the limit and the usage, in bytes, of each cgroup that limits this process."""
    with suppress(OSError):  # the system has no cgroups
        for line in (proc / "self/cgroup").read_text().splitlines():
            _, controller, path = line.split(":", 2)
            own = groups / controller / path.strip("/")
            for folder in (own, *own.parents) if controller in _FILES else ():
                with suppress(OSError, ValueError):  # no such file, or the limit is "max"
                    limit, used = (int((folder / name).read_text()) for name in _FILES[controller])
                    yield limit, used
