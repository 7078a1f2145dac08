"""Commands and events of GitOps repositories: sync results and sync requests."""

from __future__ import annotations

from msgspec import field

from engine.model.repository_sync import RepositorySyncState, SyncedResource
from engine.state.messages import Command, Event


class NoteSync(Command, frozen=True, kw_only=True):
    """Record the result of syncing a Git commit.

    `kept` are the resources that the commit added or changed, and `gone` the ones no longer
    managed. The other fields are as in `RepositorySyncState`. If `fault` and `removing` are empty,
    the commit was applied completely. `ignored` is only set from log format level 4 on; None leaves
    it unchanged.
    """

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    repository: str
    commit: str
    kept: dict[str, SyncedResource] = field(default_factory=dict)
    gone: tuple[str, ...] = ()
    fault: str = ""
    removing: tuple[str, ...] = ()
    ignored: dict[str, str] | None = None


class AskSync(Command, frozen=True, kw_only=True):
    """Request an immediate sync of a Git repository.

    `agreed` names a commit whose deletions the user has approved.
    """

    ABOUT = "repository"
    LEVEL = 3
    NEEDS = "admin:cluster"

    repository: str
    agreed: str = ""


class RepositorySynced(Event, frozen=True, kw_only=True):
    """The recorded sync status of a Git repository has changed."""

    repository: str
    synced: RepositorySyncState
