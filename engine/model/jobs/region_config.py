"""A job's `region_config` field: the regions in which it may run, and which it prefers."""

from __future__ import annotations

from enum import StrEnum
from typing import Any

from engine.core.value import Value


class Routing(StrEnum):
    """How a region is chosen among those that may run a job."""

    NEAREST = "nearest"
    PRIORITY = "priority"
    ROUND_ROBIN = "round_robin"
    LEAST_LOADED = "least_loaded"
    FIXED = "fixed"


class RegionConfig(Value, frozen=True, kw_only=True):
    """A job's own region settings. Anything left unset comes from its region placement rule.

    `data_residency` holds country codes, and `regions` holds names or patterns such as `eu-*`.
    """

    data_residency: tuple[str, ...] = ()
    routing: Routing | None = None
    regions: tuple[str, ...] = ()
    latitude: float | None = None
    longitude: float | None = None


def region_config_document(config: RegionConfig | None) -> dict[str, Any] | None:
    """Return `region_config` as an API document, with only the fields that are set."""
    if config is None:
        return None
    fields = {name: getattr(config, name) for name in config.__struct_fields__}
    return {
        name: list(value) if isinstance(value, tuple) else value
        for name, value in fields.items()
        if value not in (None, ())
    }
