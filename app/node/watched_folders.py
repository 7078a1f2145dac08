"""The directories in which the file triggers of each namespace may watch for files."""

from __future__ import annotations

import errno
import os
from collections.abc import Iterable, Mapping
from glob import has_magic
from itertools import takewhile
from pathlib import Path
from types import MappingProxyType


class WatchedFolders:
    """The watched directories: shared ones, and those assigned to namespaces.

    The innermost listed directory that contains a file decides who may see it. A directory that is
    assigned to one namespace is therefore hidden from the others, even if it is inside a shared
    one.

    Args:
        shared: the directories that every namespace may watch.
        assigned: the directories that only a given namespace may watch.
    """

    def __init__(
        self,
        shared: Iterable[Path],
        assigned: Mapping[str, Iterable[Path]] = MappingProxyType({}),
    ):
        self._owners: dict[Path, set[str]] = {_real_path(folder): set() for folder in shared}
        """The namespaces that each directory is assigned to; empty if it is shared."""
        for namespace, folders in assigned.items():
            for folder in folders:
                self._owners.setdefault(_real_path(folder), set()).add(namespace)

    def __bool__(self) -> bool:
        return bool(self._owners)

    def allows(self, namespace: str, path: str | Path) -> bool:
        """Return whether a namespace may see a file, or the files directly in a directory."""
        target = _real_path(path)
        for folder in (target, *target.parents):
            if (owners := self._owners.get(folder)) is not None:
                return not owners or namespace in owners
        return False

    def may_match(self, namespace: str, pattern: str) -> bool:
        """Return whether a glob pattern can match a file that a namespace may see."""
        prefix = Path(*takewhile(lambda part: not has_magic(part), Path(pattern).parts))
        if "\0" in pattern or _has_symlink_loop(prefix):
            return False
        target = _real_path(prefix)
        below = (folder for folder in self._owners if folder.is_relative_to(target))
        return any(self.allows(namespace, folder) for folder in (target, *below))


def _has_symlink_loop(path: Path) -> bool:
    try:
        path.stat()
    except OSError as error:
        return error.errno == errno.ELOOP
    return False


def _real_path(path: str | Path) -> Path:
    """Resolve a path like `Path.resolve`, but without an error for a symlink loop."""
    return Path(os.path.realpath(path))
