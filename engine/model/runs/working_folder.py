"""What the cluster records about a job's working folder. `engine/files/DESIGN.md` has the model."""

from __future__ import annotations

from collections.abc import Collection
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

    ONLY_APPENDED = 0
    APPENDED = 1
    """It is not known whether it has also read or overwritten the log."""
    READ_AND_APPENDED = 2
    """The log may be data, such as a list of the files that a script has processed."""
    EDITED = 3
    """It has rotated, shortened, overwritten or deleted the log."""

    @property
    def is_exclusive(self) -> bool:
        """Whether two such changes cannot be joined, because each needs the other's lines."""
        return self >= LogChange.READ_AND_APPENDED


class FolderChanges(Value, frozen=True, kw_only=True):
    """What an attempt has changed in its working folder.

    A fingerprint stands for a path in the version that the attempt found. Two attempts with a
    fingerprint in common did not see each other's change, so keeping both would lose one. That of a
    log stands for its path alone, because appends can be joined.

    Attributes:
        layer: the hash of the list of changes.
        size_bytes: the total size of the changed files.
        replaced: the fingerprints of the files that it changed or deleted, and of new databases.
        created: the fingerprints of its other new files, and of its new folders. Each has a number
            that an equal one of a parallel step shares, or 0 if keeping one could lose data.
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
        logs = (key for key, change in self.logs.items() if change > LogChange.ONLY_APPENDED)
        return *self.fingerprints, *logs

    @property
    def exclusive_logs(self) -> set[int]:
        return {key for key, change in self.logs.items() if change.is_exclusive}

    def first_name_among(self, fingerprints: Collection[int]) -> str:
        """Return the name of a changed file with one of some fingerprints, or "" without any."""
        names = (name for key, name in self.names.items() if key in fingerprints)
        return min(names, default="a file") if fingerprints else ""
