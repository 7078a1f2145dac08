"""API models for the status of cold storage, where old attempts are archived."""

from __future__ import annotations

from pydantic import Field

from app.api.envelope import Shape


class DepotStatus(Shape):
    """The contents of a cold storage location (`depot`), as known to the responding node."""

    depot: str
    state: str = Field(
        description="State of the cold storage: kept (working), empty, failing or off."
    )
    first_day: str | None = Field(
        description="The oldest day (UTC) whose attempts are in cold storage."
    )
    last_day: str | None = Field(
        description="The latest day (UTC) whose attempts are in cold storage."
    )
    days: int
    attempts: int
    size_bytes: int
    fault: str = Field(description="The error that prevents attempts from being archived, if any.")


class DepotStates(Shape):
    """The status of all cold storage locations."""

    depots: list[DepotStatus]
    total: int
