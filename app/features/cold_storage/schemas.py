"""API models for the status of cold storage, where old attempts are archived."""

from __future__ import annotations

from app.api.envelope import ResponseModel


class DepotStatus(ResponseModel):
    """The contents of a cold storage location (`depot`), as known to the responding node."""

    depot: str
    state: str
    """State of the cold storage: kept (working), empty, failing or off."""
    first_day: str | None
    """The oldest day (UTC) whose attempts are in cold storage."""
    last_day: str | None
    """The latest day (UTC) whose attempts are in cold storage."""
    days: int
    attempts: int
    size_bytes: int
    error: str
    """The error that prevents attempts from being archived, if any."""


class DepotStates(ResponseModel):
    """The status of all cold storage locations."""

    depots: list[DepotStatus]
    total: int
