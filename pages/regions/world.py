"""World map of the regions, drawn from bundled data without an external map service."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cache
from importlib.resources import files
from pathlib import Path
from typing import Any, Final, NamedTuple

import yaml

from app.console.panel import Element, element

LAND: Final = Path(__file__).parents[2] / "data" / "map" / "land.yaml"
STATE_TONES: Final = {
    "active": "good",
    "returned": "warn",
    "away": "bad",
    "silent": "bad",
    "new": "info",
}
_WEST, _NORTH, _WIDTH, _HEIGHT = -180, 85, 360, 145
"""The part of the world that the map shows, in degrees."""


class CityLocation(NamedTuple):
    """The country and coordinates, in degrees, of a city in the time zone database."""

    country: str
    latitude: float
    longitude: float


@cache
def land() -> str:
    """Return the outlines of all land masses as an SVG path, in which y is the degrees south."""
    outlines = yaml.safe_load(LAND.read_text(encoding="utf-8")).values()
    rings = ([pair.split() for pair in outline.split(",")] for outline in outlines)
    return "".join("M" + "L".join(f"{x} {-int(y)}" for x, y in ring) + "Z" for ring in rings)


@cache
def time_zone_cities() -> tuple[CityLocation, ...]:
    """Return the roughly 400 cities of the time zone database, each country's largest first."""
    table = (files("tzdata") / "zoneinfo" / "zone.tab").read_text(encoding="utf-8")
    rows = (line.split("\t") for line in table.splitlines() if not line.startswith("#"))
    return tuple(CityLocation(country, *_degrees(coordinates)) for country, coordinates, *_ in rows)


def _degrees(coordinates: str) -> tuple[float, float]:
    """Parse ISO 6709 coordinates, such as +5230+01322, into latitude and longitude.

    >>> _degrees("+5230+01322")
    (52.5, 13.367)
    """
    half = max(coordinates.rfind("+"), coordinates.rfind("-"))
    return _angle(coordinates[:half], 2), _angle(coordinates[half:], 3)


def _angle(text: str, width: int) -> float:
    sign, digits = (-1 if text[0] == "-" else 1), text[1:]
    parts = digits[:width], digits[width : width + 2], digits[width + 2 :] or "0"
    degrees, minutes, seconds = map(int, parts)
    return round(sign * (degrees + minutes / 60 + seconds / 3600), 3)


def region_coordinates(region: Mapping[str, Any]) -> tuple[float, float] | None:
    """Return a region's configured coordinates, or else those of its country's largest city."""
    if region["latitude"] is not None:
        return region["latitude"], region["longitude"]
    cities = (city for city in time_zone_cities() if city.country == region["country"])
    return next(((city.latitude, city.longitude) for city in cities), None)


def world(regions: Sequence[Mapping[str, Any]]) -> Element | None:
    """Return a map of the regions, or None if none of them has a location.

    A line connects each region to the other regions that run its jobs.
    """
    locations = {
        region["region"]: location for region in regions if (location := region_coordinates(region))
    }
    if not locations:
        return None
    located = [region for region in regions if region["region"] in locations]
    moves = [
        element(
            f"path.move.{STATE_TONES[region['state']]}",
            element("title", f"{name} runs {jobs:,} of the jobs of {region['region']}"),
            d=f"M{_point(locations[region['region']])}L{_point(locations[name])}",
        )
        for region in located
        for name, jobs in region["elsewhere"].items()
        if name in locations
    ]
    states = (f"{region['region']} is {region['state']}" for region in regions)
    drawing = element(
        "svg",
        element("path.land", d=land()),
        *moves,
        viewBox=f"{_WEST} {-_NORTH} {_WIDTH} {_HEIGHT}",
        role="img",
        aria_label=f"Map: {', '.join(states)}",
    )
    pins = (_pin(region, *locations[region["region"]]) for region in located)
    return element("div.map", drawing, *pins)


def _point(location: tuple[float, float]) -> str:
    return f"{location[1]} {-location[0]}"


def _pin(region: Mapping[str, Any], latitude: float, longitude: float) -> Element:
    left, top = (longitude - _WEST) / _WIDTH, min(1, max(0, (_NORTH - latitude) / _HEIGHT))
    return element(
        "span.pin",
        element("b", f"{region['region']} · {region['jobs']:,}"),
        element(f"span.dot.{STATE_TONES[region['state']]}"),
        title=region["state"],
        style=f"left:{left:.2%};top:{top:.2%}",
    )
