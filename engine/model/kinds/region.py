"""Regions: clusters that share jobs, with each fire time running in one of them."""

from __future__ import annotations

from typing import Annotated, Self

from pydantic import AfterValidator, Field, model_validator

from engine.model.kinds import Spec, kind
from engine.model.kinds.connection import ConnectionName
from engine.model.validation.checked import Description
from engine.model.validation.countries import country_code

Latitude = Annotated[float, Field(ge=-90, le=90)]
Longitude = Annotated[float, Field(ge=-180, le=180)]


@kind("region", plural="regions", is_global=True, guard="admin:cluster")
class RegionSpec(Spec):
    """A cluster that shares jobs with others. A region without a connection is this cluster."""

    connection: ConnectionName = ""
    """The connection to the region. It lists the node addresses, separated by commas, and has one
    of that region's API keys as its password. If empty, the region is this cluster."""
    country: Annotated[str, AfterValidator(lambda text: country_code(text) if text else "")] = ""
    """This cluster's ISO 3166 country code, such as DE. Other regions report their own country,
    coordinates, capacity and priority."""
    latitude: Latitude | None = None
    """The region's latitude in degrees, such as 50.1."""
    longitude: Longitude | None = None
    """The region's longitude in degrees, such as 8.7."""
    capacity: Annotated[int, Field(ge=0, le=1_000_000)] = 100
    """The region's capacity relative to other regions. With 0 it only votes, so that two other
    regions can determine which of them is cut off."""
    priority: Annotated[int, Field(ge=0, le=1_000)] = 0
    """The region's rank for priority routing. Jobs prefer the lowest value."""
    description: Description = ""

    @model_validator(mode="after")
    def _check_coordinates(self) -> Self:
        if (self.latitude is None) != (self.longitude is None):
            raise ValueError("latitude and longitude must be set together")
        return self

    def uses(self, namespace: str) -> tuple[str, ...]:
        """Return the namespace of the region's connection, if there is one."""
        return (self.connection.partition("/")[0],) if self.connection else ()
