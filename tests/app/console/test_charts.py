"""Tests that charts use the chosen time zone rather than the browser's."""

from __future__ import annotations

import json
from typing import Any

import pytest

from pages.overview.gantt import gantt

SUMMER, WINTER = "2026-11-01T05:30:00Z", "2026-11-01T06:30:00Z"
"""Both are 01:30 in New York, before and after daylight saving time ends."""
WORDS = ["2026-11-01 01:30:00 EDT", "2026-11-01 01:30:00 EST"]
ZONE = "America/New_York"

Spec = dict[str, Any]


def board(zone: str) -> Spec:
    counts = {"success": 1}
    marks = [
        {
            "kind": "run",
            "runs": 1,
            "from": time,
            "to": time,
            "fire": time,
            "status": "success",
            "execution_id": "exe_a",
            "job_id": "job_a",
            "job_name": "a",
            "lateness_ms": 0.0,
            "counts": counts,
        }
        for time in (SUMMER, WINTER)
    ]
    lane = {"label": "a", "marks": marks, "cell_s": 0.0, "planned_more": False}
    window = {"since": "2026-11-01T05:00:00Z", "until": "2026-11-01T08:00:00Z"}
    return gantt({**window, "now": window["until"], "lanes": [lane]}, zone)


def flatten_spec(spec: object) -> list[Any]:
    """Return every dictionary and scalar nested in a chart specification."""
    if isinstance(spec, dict):
        return [spec, *(node for value in spec.values() for node in flatten_spec(value))]
    if isinstance(spec, list):
        return [node for value in spec for node in flatten_spec(value)]
    return [spec]


def moments(spec: Spec, x_field: str, text_field: str) -> list[tuple[float, str]]:
    """Return the position and tooltip text of each data row, from left to right."""
    rows = (
        node
        for node in flatten_spec(spec)
        if isinstance(node, dict) and {x_field, text_field} <= {*node}
    )
    return sorted({(row[x_field], row[text_field]) for row in rows})


@pytest.mark.parametrize("zone", ["UTC", ZONE])
def test_no_chart_lets_the_browser_interpret_times(zone: str) -> None:
    spec = board(zone)
    nodes = flatten_spec(spec)
    assert not {"temporal", "utc", SUMMER, WINTER} & {
        node for node in nodes if isinstance(node, str)
    }


def test_every_axis_shows_round_times_in_the_zone() -> None:
    for zone, expected in (("UTC", "06:00"), (ZONE, "01:00")):
        (expression,) = {
            node["labelExpr"]
            for node in flatten_spec(board(zone))
            if isinstance(node, dict)
            and "datum.value]" in node.get("labelExpr", "")
            and "floor" not in node["labelExpr"]
        }
        assert expected in json.loads(expression.removesuffix("[datum.value]")).values()


def test_repeated_dst_hour_is_drawn_and_labelled_as_two_hours() -> None:
    (first, summer), (second, winter) = moments(board(ZONE), "begin", "from")
    assert second - first == 3_600_000
    assert [summer, winter] == WORDS
