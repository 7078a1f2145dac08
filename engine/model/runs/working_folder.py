"""What the cluster records about a job's working folder. `engine/files/DESIGN.md` has the model."""

from __future__ import annotations

from collections.abc import Collection

from msgspec import field

from engine.core.value import Value

Commits = tuple[tuple[str, ...], ...]
"""A state of a working folder: for each run, oldest first, the hashes of its attempts' layers."""


class MergedCommits(Value, frozen=True, kw_only=True):
    """A single layer that has the same files as some commits, and can take their place."""

    commits: Commits
    layer: str


class FolderChanges(Value, frozen=True, kw_only=True):
    """What an attempt has changed in its working folder.

    A fingerprint stands for a path in the version that the attempt found. Two attempts with a
    fingerprint in common did not see each other's change, so keeping both would lose one.

    Attributes:
        layer: the hash of the list of changes.
        size_bytes: the total size of the changed files.
        replaced: the fingerprints of the files that it changed or deleted, and of new databases.
        created: the fingerprints of its other new files, and of its new folders. Each has a content
            key, which an equal one of a parallel step shares, or 0 if keeping one could lose data.
        names: the paths of the largest of all these, by fingerprint, for messages.
        merged: the job's earlier commits as one layer, which the recording node has prepared.
    """

    layer: str
    size_bytes: int = 0
    replaced: tuple[int, ...] = ()
    created: dict[int, int] = field(default_factory=dict)
    names: dict[int, str] = field(default_factory=dict)
    merged: MergedCommits | None = None

    @property
    def fingerprints(self) -> tuple[int, ...]:
        return *self.replaced, *self.created

    def name_of(self, fingerprint: int) -> str:
        return self.names.get(fingerprint, "a file")

    def clearest_among(self, fingerprints: Collection[int]) -> int:
        """Return the one of some fingerprints that a message should name."""
        return min(fingerprints, key=lambda key: (key not in self.names, self.name_of(key)))
