"""What the cluster has of a Git repository."""

from __future__ import annotations

from typing import NamedTuple

from msgspec import field

from engine.core.ids import Instant
from engine.core.value import Record


class Held(NamedTuple):
    """A thing as a repository brought it: its version here, and what stands for its document."""

    version: int
    digest: str


class Synced(Record, frozen=True, kw_only=True):
    """How far the cluster keeps to a repository.

    `things` are those that it brought, by `kind/namespace/name`. A `fault` says why `tried`, the
    latest commit, is not there yet; or `removing` has what it would remove, for a person to agree:
    `agreed` is the commit to which one has. `asked_us` is when somebody wanted it looked at.
    `ignored` maps the paths that were skipped in `commit` to the reason.
    """

    commit: str = ""
    synced_us: Instant = 0
    things: dict[str, Held] = field(default_factory=dict)
    tried: str = ""
    fault: str = ""
    removing: tuple[str, ...] = ()
    agreed: str = ""
    asked_us: Instant = 0
    ignored: dict[str, str] = field(default_factory=dict)
