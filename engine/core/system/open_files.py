"""Finds the files that a process is still writing."""

from __future__ import annotations

import os
import stat
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import suppress

from engine.core.system.processes import HAS_PROC


def open_for_writing(paths: Iterable[str]) -> set[str]:
    """Return those of the files that a process has open for writing.

    Only Linux shows that, and only for this user's processes, unless the user is root. A lease
    would reveal any writer, but network file systems refuse one even if there is none.
    """
    by_name = defaultdict[str, list[str]](list)
    for path in paths:
        by_name[os.path.basename(os.path.realpath(path))].append(path)
    found = set[str]()
    for link in _descriptors() if by_name and HAS_PROC else ():
        with suppress(OSError):  # it was closed meanwhile
            # Only names are compared at first, because reading a file's status can block.
            namesakes = by_name.get(os.path.basename(os.readlink(link)))
            if namesakes and os.lstat(link).st_mode & stat.S_IWUSR:
                found.update(path for path in namesakes if os.path.samefile(link, path))
    return found


def _descriptors() -> Iterator[str]:
    """Yield the link in `/proc` of each open file descriptor."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):  # the process has ended, or belongs to another user
            yield from (f"/proc/{pid}/fd/{number}" for number in os.listdir(f"/proc/{pid}/fd"))
