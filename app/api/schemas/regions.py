"""Regions: clusters that run the same jobs."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from app.api.schemas.envelope import Shape


class RegionStatus(Shape):
    """One region, as the others agreed on it."""

    region: str
    is_own: bool = Field(description="Whether it is the cluster that answers.")
    state: Literal["active", "returned", "away", "new"] = Field(
        description="away: nobody hears of it, and others run its jobs. returned: it is back, and "
        "gets its jobs again after a while. new: the others have not agreed on it yet."
    )
    is_responding: bool | None = Field(
        description="Whether it was heard from in the last 5 seconds. Without a majority, a region "
        "that does not respond stays active. Null if that is not known yet."
    )
    country: str
    latitude: float | None
    longitude: float | None
    capacity: int | None
    priority: int | None
    load: int | None = Field(description="How busy it is, in percent.")
    jobs: int = Field(description="Enabled jobs that it runs, of those that regions share.")
    elsewhere: dict[str, int] = Field(
        description="Jobs that are its own and run in other regions now: how many in which."
    )
    heard_at: str | None
    why: str = Field(description="Why this cluster does not reach it; empty where it does.")


class RegionStates(Shape):
    """All regions; `runs_jobs` is false while this one may run none that they share."""

    region: str = Field(description="The one that answers; empty where it is none.")
    runs_jobs: bool
    shared_jobs: int
    unplaced_jobs: int = Field(description="Those of them that no region may run.")
    regions: list[RegionStatus]


class PlacedJob(Shape):
    """Where a job runs, and why there."""

    job: str
    enabled: bool
    placement: str = Field(description="What says so.")
    owner: str = Field(description="Whose it is, also while that region is away.")
    regions: list[str] = Field(description="Which run it now.")
    why: str


class PlacedJobs(Shape):
    """Some jobs, by their names."""

    jobs: list[PlacedJob]
    total: int
