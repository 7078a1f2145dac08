"""Commands and events of documents replicated between regions, and of edit conflicts."""

from __future__ import annotations

from engine.state.messages import Command, Event
from engine.state.replicas import ReplicationUpdate


class NoteReplicas(Command, frozen=True, kw_only=True):
    """Record which edits each replicated document contains.

    Documents that were edited in this region meanwhile are left out.
    """

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    notes: ReplicationUpdate


class DecideConflict(Command, frozen=True, kw_only=True):
    """Resolve an edit conflict: keep the current document and discard the losing edit."""

    ABOUT = "conflict"
    LEVEL = 3
    NEEDS = "admin:cluster"

    conflict: str


class ReplicasNoted(Event, frozen=True, kw_only=True):
    """The replication status of documents shared between regions has changed."""

    notes: ReplicationUpdate
