"""What the cluster records about a job's working folder. `engine/files/DESIGN.md` has the model."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from enum import IntEnum

from msgspec import field

from engine.core.value import Value

Commits = tuple[tuple[str, ...], ...]
"""A state of a working folder: for each run, oldest first, the hashes of its attempts' layers."""


class MergedCommits(Value, frozen=True, kw_only=True):
    """A single layer that has the same files as some commits, and can take their place."""

    commits: Commits
    layer: str


class LogChange(IntEnum):
    """How an attempt has changed a log. A higher one depends more on what the attempt found."""

    APPENDED_UNREAD = 0
    APPENDED = 1
    """It may have read the log, as a script does that lists its processed files there."""
    ROTATED = 2
    EDITED = 3
    """It has shortened, overwritten, compressed or deleted the log."""

    @property
    def removes_lines(self) -> bool:
        return self >= LogChange.ROTATED

    def clashes_with(self, other: LogChange) -> bool:
        """Return whether joining two changes that ran side by side could lose or repeat lines."""
        return self.removes_lines and other.removes_lines and LogChange.EDITED in (self, other)


class FolderChanges(Value, frozen=True, kw_only=True):
    """What an attempt has changed in its working folder.

    A fingerprint stands for a path in the version that the attempt found. Two attempts with a
    fingerprint in common did not see each other's change, so keeping both would lose one. That of a
    log stands for its path alone, because most changes of a log can be joined.

    Attributes:
        layer: the hash of the list of changes.
        size_bytes: the total size of the changed files.
        replaced: the fingerprints of the files that it changed or deleted, and of new databases.
        created: the fingerprints of its other new files. Each has a number that an equal file of a
            parallel step shares, or 0 if keeping one of two could lose data.
        logs: how it changed each log, by fingerprint.
        names: the paths of the largest of all these, by fingerprint, for messages.
        merged: the job's earlier commits as one layer, which the recording node has prepared.
    """

    layer: str
    size_bytes: int = 0
    replaced: tuple[int, ...] = ()
    created: dict[int, int] = field(default_factory=dict)
    logs: dict[int, LogChange] = field(default_factory=dict)
    names: dict[int, str] = field(default_factory=dict)
    merged: MergedCommits | None = None

    @property
    def fingerprints(self) -> tuple[int, ...]:
        return *self.replaced, *self.created

    @property
    def dependent_fingerprints(self) -> tuple[int, ...]:
        """Those of the changes that may have been different if it had found another version."""
        logs = (key for key, change in self.logs.items() if change > LogChange.APPENDED_UNREAD)
        return *self.fingerprints, *logs

    def clashing_logs(self, others: Mapping[int, LogChange]) -> Iterator[int]:
        """Yield the fingerprints of its logs that cannot be joined with some other changes."""
        for key, change in self.logs.items():
            if key in others and change.clashes_with(others[key]):
                yield key

    def first_name_among(self, fingerprints: Collection[int]) -> str:
        """Return the name of a changed file with one of some fingerprints, or "" without any."""
        names = (name for key, name in self.names.items() if key in fingerprints)
        return min(names, default="a file") if fingerprints else ""
