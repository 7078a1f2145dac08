"""The state of the cluster's sync with a Git repository."""

from __future__ import annotations

from typing import NamedTuple

from msgspec import field

from engine.core.ids import Instant
from engine.core.value import Record


class SyncedResource(NamedTuple):
    """A job or resource synced from Git: its version in the cluster and its document's hash."""

    version: int
    digest: str

    @property
    def enabled(self) -> bool | None:
        """The document's field `enabled`, with which the digest ends, or None if it has none."""
        return {"on": True, "off": False}.get(self.digest.rpartition(".")[2])


class RepositorySyncState(Record, frozen=True, kw_only=True):
    """The progress of the cluster's sync with a Git repository.

    `things` holds the jobs and resources that came from the repository, by `kind/namespace/name`.
    If the latest commit, `tried`, is not applied yet, either `fault` gives the error or `removing`
    lists the removals that a user must confirm. `agreed` is the commit that a user has confirmed.
    `asked_us` is when a sync was last requested. `ignored` maps the paths that were skipped in
    `commit` to the reason. Keys that start with a slash hold warnings instead.
    """

    commit: str = ""
    synced_us: Instant = 0
    things: dict[str, SyncedResource] = field(default_factory=dict)
    tried: str = ""
    fault: str = ""
    removing: tuple[str, ...] = ()
    agreed: str = ""
    asked_us: Instant = 0
    ignored: dict[str, str] = field(default_factory=dict)
