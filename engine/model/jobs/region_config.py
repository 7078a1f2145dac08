"""A job's `region_config` field: the regions in which it may run, and which it prefers."""

from __future__ import annotations

import re
from collections.abc import Callable
from enum import StrEnum
from typing import Any, Final

from engine.core import limits
from engine.core.value import Value
from engine.model.validation.countries import country_code
from engine.model.validation.reader import Reader, shown

FIELD: Final = "region_config"
_REGION: Final = re.compile(r"[\w.*?-]{1,128}", re.ASCII)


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


def read_region_config(job: Reader) -> RegionConfig | None:
    """Read `region_config` from a job's document; return None if it is absent or empty."""
    value = job.take(FIELD)
    if value in (None, "", {}):
        return None
    reader = Reader(value, FIELD, job.problems)
    config = RegionConfig(
        data_residency=_read_list(
            reader, "data_residency", country_code, "use country codes such as [DE, FR]"
        ),
        routing=reader.choice("routing", Routing, Routing.PRIORITY)
        if reader.take("routing")
        else None,
        regions=_read_list(
            reader, "regions", _region, "use region names such as [frankfurt, us-*]"
        ),
        latitude=_degrees(reader, "latitude", 90),
        longitude=_degrees(reader, "longitude", 180),
    )
    if (config.latitude is None) != (config.longitude is None):
        reader.add_problem("latitude", "must be set together with longitude", "set both or neither")
    if config.routing is Routing.FIXED and not config.regions:
        reader.add_problem(
            "regions",
            "must not be empty",
            "with fixed routing, the job runs in the first region listed",
        )
    reader.close()
    return config if config != RegionConfig() else None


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


def _read_list(reader: Reader, key: str, read: Callable[[str], str], hint: str) -> tuple[str, ...]:
    """Read the distinct strings of a list or a comma-separated string."""
    entries = reader.take(key)
    if isinstance(entries, str):
        entries = [entry for entry in entries.split(",") if entry.strip()]
    if entries is None:
        return ()
    if not isinstance(entries, list) or len(entries) > limits.LIST_ITEMS.maximum:
        reader.add_problem(
            key,
            f"{shown(entries)} is not a list of at most {limits.LIST_ITEMS.amount}",
            hint,
        )
        return ()
    values = []
    for index, entry in enumerate(entries):
        if not isinstance(entry, str):
            reader.add_problem(f"{key}[{index}]", f"{shown(entry)} is not text", "put it in quotes")
            continue
        try:
            values.append(read(entry.strip()))
        except ValueError as error:
            reader.add_problem(f"{key}[{index}]", str(error), hint)
    return tuple(dict.fromkeys(values))


def _region(text: str) -> str:
    if not _REGION.fullmatch(text):
        raise ValueError(f"{shown(text)} is not a valid region name")
    return text


def _degrees(reader: Reader, key: str, most: int) -> float | None:
    if reader.take(key) is None:
        return None
    return reader.number(key, 0.0, -most, most, float)
