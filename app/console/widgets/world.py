"""A map of the world with regions on it, drawn without asking anybody for a map."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from importlib.resources import files
from pathlib import Path
from typing import Any, Final, NamedTuple

import yaml

from analytics.charts.colors import GREY, GRID

Spec = dict[str, Any]
LAND: Final = Path(__file__).parents[3] / "data" / "map" / "land.yaml"
HEIGHT: Final = 380
TONES: Final = {
    "active": "#1FA971",
    "returned": "#C77E05",
    "away": "#E5484D",
    "silent": "#E5484D",
    "new": "#3B82F6",
}
"""By the states of regions."""


class Place(NamedTuple):
    """A place that has a time zone, in degrees."""

    country: str
    latitude: float
    longitude: float


@cache
def land() -> Spec:
    """The outlines of all land, as GeoJSON."""
    outlines = yaml.safe_load(LAND.read_text(encoding="utf-8")).values()
    rings = [[[*map(int, pair.split())] for pair in one.split(",")] for one in outlines]
    shape = {"type": "MultiPolygon", "coordinates": [[[*ring, ring[0]]] for ring in rings]}
    return {"type": "Feature", "geometry": shape, "properties": {}}


@cache
def places() -> tuple[Place, ...]:
    """Some 400, the largest of each country first."""
    table = (files("tzdata") / "zoneinfo" / "zone.tab").read_text(encoding="utf-8")
    rows = (line.split("\t") for line in table.splitlines() if not line.startswith("#"))
    return tuple(Place(country, *_degrees(at)) for country, at, *_ in rows)


def _degrees(at: str) -> tuple[float, float]:
    """Both angles of ISO 6709, such as +5230+01322.

    >>> _degrees("+5230+01322")
    (52.5, 13.367)
    """
    half = max(at.rfind("+"), at.rfind("-"))
    return _angle(at[:half], 2), _angle(at[half:], 3)


def _angle(text: str, width: int) -> float:
    sign, digits = (-1 if text[0] == "-" else 1), text[1:]
    parts = digits[:width], digits[width : width + 2], digits[width + 2 :] or "0"
    degrees, minutes, seconds = map(int, parts)
    return round(sign * (degrees + minutes / 60 + seconds / 3600), 3)


def place_of(region: Mapping[str, Any]) -> tuple[float, float] | None:
    """Where a region is: as it says, else in the largest city of its country."""
    if region["latitude"] is not None:
        return region["latitude"], region["longitude"]
    found = (one for one in places() if one.country == region["country"])
    return next(((one.latitude, one.longitude) for one in found), None)


def world(regions: Sequence[Mapping[str, Any]]) -> Spec | None:
    """Regions with a line to each that runs their jobs, as Vega-Lite; None if none has a place."""
    at = {one["region"]: place for one in regions if (place := place_of(one))}
    if not at:
        return None
    points = [
        _point(at[one["region"]])
        | {
            "region": one["region"],
            "state": one["state"],
            "jobs": one["jobs"],
            "label": f"{one['region']} · {one['jobs']:,}",
        }
        for one in regions
        if one["region"] in at
    ]
    moves = [
        _point(at[one["region"]])
        | {"to_lat": at[name][0], "to_lon": at[name][1]}
        | {"state": one["state"], "from": one["region"], "to": name, "jobs": jobs}
        for one in regions
        for name, jobs in one["elsewhere"].items()
        if one["region"] in at and name in at
    ]
    color = {
        "field": "state",
        "scale": {"domain": [*TONES], "range": [*TONES.values()]},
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


def _point(at: tuple[float, float]) -> dict[str, Any]:
    return {"lat": at[0], "lon": at[1]}


def _layer(values: Iterable[Mapping[str, Any]], mark: Spec, **channels: Any) -> Spec:
    where = {"longitude": {"field": "lon"}, "latitude": {"field": "lat"}}
    return {"data": {"values": [*values]}, "mark": mark, "encoding": where | channels}


def _fields(*names: str) -> list[Spec]:
    return [{"field": name} for name in names]
