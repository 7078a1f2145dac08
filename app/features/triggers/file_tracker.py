"""Decides which files of one trigger are new and complete, by comparing successive scans."""

from __future__ import annotations

import os
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum, auto
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from engine.core.files import write_atomically
from engine.core.system.files import birth_ns
from engine.core.system.open_files import open_for_writing

REMOVED_MAX: Final = 10_000
"""Number of reported files remembered after their removal, to recognize a redelivery."""
_SavedFile = tuple[bytes, int, int, int, int]


class ScannedFile(NamedTuple):
    """A file as one scan saw it. `changed_ns` is its ctime, which `chmod` updates too."""

    path: str
    size: int
    modified_ns: int
    changed_ns: int
    inode: int

    @property
    def version(self) -> tuple[str, int, int]:
        """The path, size and modification time that identify the content.

        `cp -p` preserves them.
        """
        return self.path, self.size, self.modified_ns


class _Status(Enum):
    PREEXISTING = auto()
    PENDING = auto()
    REPORTED = auto()


@dataclass(slots=True)
class TrackedFile:
    """A file that is currently present in a trigger's watched directory.

    Attributes:
        seen_s: the monotonic time of the first scan that saw this version, or of the latest that
            found its writer still at work.
        is_redelivery: an identical file at this path was reported before.
    """

    file: ScannedFile
    status: _Status
    seen_s: float
    is_redelivery: bool = False


class _Checkpoint(msgspec.Struct):
    """The saved state of a file trigger. Paths are bytes, because they need not be valid UTF-8."""

    since_ns: int
    preexisting: list[_SavedFile]
    reported: list[_SavedFile]
    removed: list[_SavedFile]


class FileTracker:
    """Tracks the files of one file trigger. Files last changed before `since_ns` are not new.

    Attributes:
        is_saved: whether the checkpoint on disk is up to date.
    """

    def __init__(self, since_ns: int):
        self.since_ns = since_ns
        self.present: dict[str, TrackedFile] = {}
        self._removed: dict[tuple[str, int, int], ScannedFile] = {}
        self.is_saved = True

    def load(self, path: Path) -> None:
        """Load a checkpoint, unless it belongs to an earlier trigger with the same name."""
        saved = msgspec.msgpack.decode(path.read_bytes(), type=_Checkpoint)
        if saved.since_ns != self.since_ns:
            return
        files_by_status = {_Status.PREEXISTING: saved.preexisting, _Status.REPORTED: saved.reported}
        for status, files in files_by_status.items():
            self.present |= {file.path: TrackedFile(file, status, 0) for file in _decoded(files)}
        self._removed = {file.version: file for file in _decoded(saved.removed)}

    def save(self, path: Path) -> None:
        """Save a file trigger's known files, except pending ones, which the next scan finds."""
        preexisting, reported = (
            _encoded(tracked.file for tracked in self.present.values() if tracked.status is status)
            for status in (_Status.PREEXISTING, _Status.REPORTED)
        )
        saved = _Checkpoint(self.since_ns, preexisting, reported, _encoded(self._removed.values()))
        path.parent.mkdir(exist_ok=True)
        partial = path.with_suffix(".partial")
        write_atomically(path, msgspec.msgpack.encode(saved), temporary=partial)
        self.is_saved = True

    def mark_reported(self, files: Iterable[TrackedFile]) -> None:
        """Record that a file trigger's events for these new files were accepted."""
        for tracked in files:
            tracked.status, self.is_saved = _Status.REPORTED, False

    def update(
        self, files: Iterable[ScannedFile], now_s: float, settle_s: float
    ) -> list[TrackedFile]:
        """Process a scan, and return the new files that are closed and unchanged for `settle_s`."""
        previous, present, ready = self.present, {}, []
        for file in files:
            tracked = previous.pop(file.path, None)
            if tracked is not None and _is_same(tracked.file, file):
                tracked.file = file
                if tracked.status is _Status.PENDING and now_s - tracked.seen_s >= settle_s:
                    ready.append(tracked)
            else:
                if tracked is not None:
                    self._remember(tracked)
                tracked = self._track(file, now_s)
                self.is_saved &= tracked.status is _Status.PENDING
            present[file.path] = tracked
        for tracked in previous.values():
            self._remember(tracked)
        self.present = present
        unfinished = open_for_writing(tracked.file.path for tracked in ready)
        for path in unfinished:
            present[path].seen_s = now_s
        ready.sort(key=lambda tracked: (tracked.file.modified_ns, tracked.file.path))
        return [tracked for tracked in ready if tracked.file.path not in unfinished]

    def _track(self, file: ScannedFile, now_s: float) -> TrackedFile:
        if file.changed_ns < self.since_ns:
            return TrackedFile(file, _Status.PREEXISTING, now_s)
        removed = self._removed.get(file.version)
        if removed is not None and removed.changed_ns == file.changed_ns:
            # It was only invisible for a while, for example on an unmounted file system.
            return TrackedFile(file, _Status.REPORTED, now_s)
        return TrackedFile(file, _Status.PENDING, now_s, is_redelivery=removed is not None)

    def _remember(self, tracked: TrackedFile) -> None:
        self.is_saved &= tracked.status is _Status.PENDING
        if tracked.status is _Status.REPORTED:
            self._removed[tracked.file.version] = tracked.file
            if len(self._removed) > REMOVED_MAX:
                del self._removed[next(iter(self._removed))]


def _encoded(files: Iterable[ScannedFile]) -> list[_SavedFile]:
    return [(os.fsencode(file.path), *file[1:]) for file in files]


def _decoded(files: Iterable[_SavedFile]) -> list[ScannedFile]:
    return [ScannedFile(os.fsdecode(file[0]), *file[1:]) for file in files]


def _is_same(before: ScannedFile, after: ScannedFile) -> bool:
    """Return whether a file is unchanged between two scans, apart from its metadata."""
    if before.changed_ns == after.changed_ns or before.version != after.version:
        return before.version == after.version
    # A file that is removed and written again often gets the same inode number.
    return before.inode == after.inode and birth_ns(after.path) <= before.changed_ns
