"""API models for replicating edits between regions and resolving their conflicts."""

from __future__ import annotations

from typing import Any, Literal

from app.api.envelope import ApiModel, ResponseModel


class RegionEdits(ResponseModel):
    """The edits that this region recorded after a given entry of its Raft log."""

    now_us: int
    """This region's current time, in microseconds since 1970."""
    upto: int
    """Cursor to send as `after` in the next request."""
    more: bool
    """Whether more edits are already available."""
    edits: list[list[Any]]
    """One entry per job or resource: its key, the edits that it consists of, and a generation
    number.
    """
    conflicts: list[dict[str, Any]]


class DifferingField(ResponseModel):
    """A document field whose current value differs from its value in a conflicting edit."""

    field: str
    present: Any
    edit: Any


class RegionConflict(ResponseModel):
    """An edit that was overruled by a concurrent edit made in another region."""

    conflict: str
    resource: str
    """Key of the affected job or resource, such as job/default/backup."""
    state: str
    """State of the conflict: open (a user must resolve it), settled (resolved automatically) or
    decided (resolved by a user).
    """
    region: str
    """The region in which the overruled edit was made."""
    edited_at: str | None
    edit: dict[str, Any] | None
    """The document according to the overruled edit. Null if that edit deleted it."""
    present: dict[str, Any] | None
    """The document as it currently is in this region."""
    fields: list[DifferingField]
    """The fields that differ, if both versions of the document exist."""


class RegionConflicts(ResponseModel):
    """Edit conflicts between regions, unresolved ones first, and replication errors."""

    conflicts: list[RegionConflict]
    total: int
    open: int
    errors: dict[str, str]
    """Why a job or resource is not the same in all regions, by key. At most 1,000 entries."""


class Decision(ApiModel):
    """A user's resolution of an edit conflict between regions."""

    conflict: str
    take: Literal["present", "edit"]
    """Which version to use in all regions: the current one (present) or the overruled one
    (edit)."""


class DecidedConflict(ResponseModel):
    """An edit conflict between regions that has been resolved."""

    conflict: str
    state: str


class Things(ApiModel):
    """The shared jobs and resources that another region requests."""

    things: list[str]
    """Up to 500 keys, such as job/default/backup."""


class SharedDocuments(ResponseModel):
    """The current documents of shared jobs and resources in this region."""

    documents: list[list[Any]]
    """One entry per job or resource: its key, its edits and document, and a generation number."""
    unknown: list[str]
    """Requested keys that this region does not currently share."""
