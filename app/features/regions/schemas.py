"""API models for regions, which are clusters that share the same jobs."""

from __future__ import annotations

from typing import Literal

from app.api.envelope import ResponseModel

RegionState = Literal["active", "returned", "away", "new"]


class RegionStatus(ResponseModel):
    """The status of one region, as agreed between the regions."""

    region: str
    is_own: bool
    """Whether this region is the cluster that is responding."""
    state: RegionState
    """`away` means that the region is unreachable and others run its jobs. `returned` means that it
    is back and will get its jobs again after a delay. `new` means that the other regions have not
    agreed on it yet.
    """
    is_responding: bool | None
    """Whether the region responded in the last 5 seconds, or null if that is not known yet. Without
    a majority of regions, an unresponsive region stays active.
    """
    country: str
    latitude: float | None
    longitude: float | None
    capacity: int | None
    priority: int | None
    load: int | None
    """Load of the region, in percent."""
    jobs: int
    """Number of enabled shared jobs that the region runs."""
    elsewhere: dict[str, int]
    """Number of this region's jobs that currently run in other regions, by region."""
    last_seen: str | None
    why: str
    """Why this cluster cannot reach the region. Empty if it can."""


class RegionStates(ResponseModel):
    """The status of all regions.

    `runs_jobs` is false while this region is not allowed to run any shared jobs.
    """

    region: str
    """Name of the responding region. Empty if this cluster is not a region."""
    runs_jobs: bool
    shared_jobs: int
    unplaced_jobs: int
    """Number of shared jobs that no region is allowed to run."""
    regions: list[RegionStatus]


class PlacedJob(ResponseModel):
    """The regions in which a job runs, and the reason."""

    job: str
    enabled: bool
    placement: str
    """The placement policy that determines which regions run the job."""
    owner: str
    """The region that owns the job, even while that region is unreachable."""
    regions: list[str]
    """The regions that currently run the job."""
    why: str


class PlacedJobs(ResponseModel):
    """A page of jobs with their regions, sorted by name."""

    jobs: list[PlacedJob]
    total: int
