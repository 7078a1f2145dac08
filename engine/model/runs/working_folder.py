"""What the cluster records about a job's working folder. `engine/files/DESIGN.md` has the model."""

from __future__ import annotations

from collections.abc import Container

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
    fingerprint in common did not see each other's change, so keeping both would lose one. Logs
    have none, because they must neither fail parallel steps nor make a repair repeat a step.

    Attributes:
        layer: the hash of the list of changes.
        size_bytes: the total size of the changed files.
        replaced: the fingerprints of the files that it changed or deleted, and of new databases.
        created: the fingerprints of its other new files. Each has a number that an equal file of a
            parallel step shares, or 0 if keeping one of two could lose data.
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

    def first_name_among(self, others: Container[int]) -> str:
        """Return the name of a changed file with one of some fingerprints, or "" if none has."""
        shared = {key for key in self.fingerprints if key in others}
        names = (name for key, name in self.names.items() if key in shared)
        return min(names, default="a file") if shared else ""
