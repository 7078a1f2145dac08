"""Git repositories: what came of their commits, and what people say to them."""

from __future__ import annotations

from msgspec import field

from engine.model.synced import Held, Synced
from engine.state.messages import Command, Event

FEATURE = "Git repositories"


class NoteSync(Command, frozen=True, kw_only=True):
    """A commit was tried: `kept` are the things that it brought or changed, `gone` the others.

    The rest is as in `Synced`; without a `fault` and `removing` the cluster has all of it.
    `ignored` is set only from level 4 on; None leaves it unchanged.
    """

    LEVEL = 3
    FEATURE = FEATURE
    IS_AUTOMATIC = True

    epoch: int
    repository: str
    commit: str
    kept: dict[str, Held] = field(default_factory=dict)
    gone: tuple[str, ...] = ()
    fault: str = ""
    removing: tuple[str, ...] = ()
    ignored: dict[str, str] | None = None


class AskSync(Command, frozen=True, kw_only=True):
    """Look at a repository now; with `agreed` remove what that commit removes."""

    ABOUT = "repository"
    LEVEL = 3
    FEATURE = FEATURE
    NEEDS = "admin:cluster"

    repository: str
    agreed: str = ""


class RepositorySynced(Event, frozen=True, kw_only=True):
    """A repository is known otherwise."""

    repository: str
    synced: Synced
