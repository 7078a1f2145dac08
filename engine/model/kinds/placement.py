"""Placements: which jobs are shared between regions, and which region runs each of them."""

from __future__ import annotations

from typing import Annotated, Literal, Self

from pydantic import Field, model_validator

from engine.core import limits
from engine.model.kinds import Spec, kind
from engine.model.kinds.region import Latitude, Longitude
from engine.model.validation.checked import Description
from engine.model.validation.countries import Country

Pattern = Annotated[str, Field(min_length=1, max_length=200)]
Routing = Literal["nearest", "priority", "round_robin", "least_loaded", "fixed"]


@kind("placement", plural="placements", is_global=True, guard="admin:cluster")
class PlacementSpec(Spec):
    """A rule for which regions share and run jobs. Of several matches, the first by name wins."""

    namespaces: Annotated[
        tuple[Pattern, ...], Field(min_length=1, max_length=limits.LIST_ITEMS.maximum)
    ] = ("*",)
    """The namespaces whose jobs the placement covers, such as pay-*."""
    tags: Annotated[dict[str, str], Field(max_length=50)] = Field(default_factory=dict)
    """Cover only the jobs that have all of these tags."""
    mode: Literal["replicate", "failover", "partition"] = "replicate"
    """How a job's owning region is chosen. replicate: by routing. failover: the first entry in
    regions, or the region with the lowest priority value, while the others stand by. partition:
    jobs are spread by capacity, and losing a region moves only its own jobs."""
    runs: Literal["owner_only", "any_cluster", "all_clusters", "preferred"] = "owner_only"
    """Which region runs a job. owner_only: its owner; after a failover, the job moves back once the
    owner has been available for a while. preferred: the same, but the job moves back immediately,
    and other regions help when the owner is full. any_cluster: routing chooses among the regions
    with spare capacity. all_clusters: every region."""
    conflicts: Literal["newest", "owner_wins", "merge", "manual"] = "newest"
    """How to resolve concurrent edits in two regions. newest: the later edit wins. owner_wins: the
    owning region's edit wins. merge: the later edit wins for each field. manual: a user decides."""
    routing: Routing = "priority"
    """How a region is selected. nearest: the closest to latitude and longitude. priority: the
    lowest priority value. round_robin: an equal number of jobs for each. least_loaded: by capacity,
    with fewer jobs for busy regions. fixed: only the first entry in regions. Ties are spread by
    capacity, unless regions sets an order."""
    regions: Annotated[tuple[Pattern, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The regions to use, in order of preference. If empty, all regions are used."""
    data_residency: Annotated[tuple[Country, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The countries in which the jobs may run, such as DE. If no region there is available, the
    jobs do not run."""
    latitude: Latitude | None = None
    """The latitude of the data or callers, for nearest routing."""
    longitude: Longitude | None = None
    """The longitude of the data or callers, for nearest routing."""
    description: Description = ""

    @model_validator(mode="after")
    def _check_routing(self) -> Self:
        if (self.latitude is None) != (self.longitude is None):
            raise ValueError("latitude and longitude must be set together")
        if self.routing == "fixed" and not self.regions:
            raise ValueError("with fixed routing, regions must name the region that runs the jobs")
        return self
