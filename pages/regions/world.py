"""World map of the regions, drawn from bundled data without an external map service."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from importlib.resources import files
from pathlib import Path
from typing import Any, Final, NamedTuple

import yaml

from analytics.charts.colors import GREY, GRID

Spec = dict[str, Any]
LAND: Final = Path(__file__).parents[2] / "data" / "map" / "land.yaml"
HEIGHT: Final = 380
REGION_STATE_COLORS: Final = {
    "active": "#1FA971",
    "returned": "#C77E05",
    "away": "#E5484D",
    "silent": "#E5484D",
    "new": "#3B82F6",
}
"""The map colour for each region state."""


class CityLocation(NamedTuple):
    """The country and coordinates, in degrees, of a city in the time zone database."""

    country: str
    latitude: float
    longitude: float


@cache
def land() -> Spec:
    """Return the outlines of all land masses as GeoJSON."""
    outlines = yaml.safe_load(LAND.read_text(encoding="utf-8")).values()
    rings = [[[*map(int, pair.split())] for pair in outline.split(",")] for outline in outlines]
    shape = {"type": "MultiPolygon", "coordinates": [[[*ring, ring[0]]] for ring in rings]}
    return {"type": "Feature", "geometry": shape, "properties": {}}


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


def world(regions: Sequence[Mapping[str, Any]]) -> Spec | None:
    """Return a Vega-Lite map of the regions, or None if none of them has a location.

    A line connects each region to the other regions that run its jobs.
    """
    locations = {
        region["region"]: location for region in regions if (location := region_coordinates(region))
    }
    if not locations:
        return None
    points = [
        _point(locations[region["region"]])
        | {
            "region": region["region"],
            "state": region["state"],
            "jobs": region["jobs"],
            "label": f"{region['region']} · {region['jobs']:,}",
        }
        for region in regions
        if region["region"] in locations
    ]
    moves = [
        _point(locations[region["region"]])
        | {"to_lat": locations[name][0], "to_lon": locations[name][1]}
        | {"state": region["state"], "from": region["region"], "to": name, "jobs": jobs}
        for region in regions
        for name, jobs in region["elsewhere"].items()
        if region["region"] in locations and name in locations
    ]
    color = {
        "field": "state",
        "scale": {"domain": [*REGION_STATE_COLORS], "range": [*REGION_STATE_COLORS.values()]},
        "legend": None,
    }
    return {
        "height": HEIGHT,
        "projection": {"type": "equalEarth"},
        "layer": [
            {"data": {"sphere": True}, "mark": {"type": "geoshape", "fill": GRID, "stroke": GRID}},
            {
                "data": {"graticule": {"step": [30, 30]}},
                "mark": {"type": "geoshape", "stroke": GRID, "filled": False},
            },
            {
                "data": {"values": [land()]},
                "mark": {"type": "geoshape", "fill": GREY, "fillOpacity": 0.3},
            },
            _layer(
                moves,
                {"type": "rule", "strokeWidth": 2, "strokeDash": [6, 4]},
                longitude2={"field": "to_lon"},
                latitude2={"field": "to_lat"},
                color=color,
                tooltip=_fields("from", "to", "jobs"),
            ),
            _layer(
                points,
                {"type": "circle", "size": 220, "opacity": 1},
                color=color,
                tooltip=_fields("region", "state", "jobs"),
            ),
            _layer(
                points,
                {"type": "text", "dy": -16, "fontSize": 13, "fontWeight": 600, "color": GREY},
                text={"field": "label"},
            ),
        ],
        "config": {"view": {"stroke": None}},
    }


def _point(location: tuple[float, float]) -> dict[str, Any]:
    return {"lat": location[0], "lon": location[1]}


def _layer(values: Iterable[Mapping[str, Any]], mark: Spec, **channels: Any) -> Spec:
    position = {"longitude": {"field": "lon"}, "latitude": {"field": "lat"}}
    return {"data": {"values": [*values]}, "mark": mark, "encoding": position | channels}


def _fields(*names: str) -> list[Spec]:
    return [{"field": name} for name in names]
