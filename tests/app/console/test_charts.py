"""Tests for the console's chart bundle, and for the forms that figures take."""

from __future__ import annotations

import re

import pytest
from plotly.offline import get_plotlyjs_version

from analytics.charts.colors import GREY, STATUS_COLOR, translucent
from analytics.charts.plot import plot
from analytics.charts.selecting import box_selection, outline
from analytics.reports.document import Annotation, Chart
from app.console.bundles import STATIC
from pages.regions.world import world
from tests.kit.cluster import ROOT

JOBS = ("demo-data/export-orders", "demo-data/export-clicks", "demo-shop/price-feed")


def chart(shape, labels, values, **fields):
    series = {"failures": values}
    return Chart(
        title="", shape=shape, unit="count", labels=labels, series=series, tones=("bad",), **fields
    )


def test_the_bundle_has_the_version_that_python_writes_figures_for() -> None:
    banner = (STATIC / "plotly.js").read_text(encoding="utf-8")[:100]
    assert f"(cartesian - minified) v{get_plotlyjs_version()}\n" in banner


def test_only_the_preview_of_a_users_figure_loads_another_chart_library() -> None:
    call = re.compile(r"\.(plotly|vega_lite|altair|line|bar|area|scatter)_chart\(|chart_data=")
    sources = [*(ROOT / "pages").rglob("*.py"), *(ROOT / "app" / "console").rglob("*.py")]
    assert [file.name for file in sources if call.search(file.read_text())] == ["previews.py"]


def test_bars_for_names_are_horizontal_and_can_be_selected() -> None:
    by_job = chart("bars", JOBS, (3, 2, 1))
    (bars,) = plot(by_job)["data"]
    assert (bars["orientation"], bars["x"], bars["y"]) == ("h", [3, 2, 1], [*JOBS])
    selection = box_selection(by_job, {"x": [0, 3], "y": [2.4, 0.7]})
    assert selection == {"groups": [*JOBS[1:]]}
    assert [outline(by_job, selection)[end] for end in ("y0", "y1")] == [0.5, 2.5]


@pytest.mark.parametrize("label", ["{:02}:00", "2026-11-{:02}"])
def test_bars_for_hours_and_days_stay_upright(label: str) -> None:
    labels = tuple(map(label.format, range(1, 21)))
    assert "orientation" not in plot(chart("bars", labels, (1,) * 20))["data"][0]


@pytest.mark.parametrize(("first_day", "shapes"), [("01", 0), ("02", 1)])
def test_an_anomaly_is_shaded_unless_it_fills_the_chart(first_day: str, shapes: int) -> None:
    anomaly = Annotation("anomaly", "a", "", f"2026-11-{first_day}T00:00", "2026-11-03T00:00")
    days = ("2026-11-01T00:00", "2026-11-02T00:00")
    line = chart("line", days, (1, 2), axis="time", step_s=86_400, annotations=(anomaly,))
    assert len(plot(line)["layout"]["shapes"]) == shapes


def test_zero_is_neutral_in_a_heatmap() -> None:
    _, cells = plot(chart("heatmap", ("00:00", "01:00"), (0, 5)))["data"]
    (_, zero), *_, (_, highest) = cells["marker"]["colorscale"]
    assert (zero, highest) == (translucent(GREY, 0.16), STATUS_COLOR["failed"])


def test_the_map_joins_a_lost_region_to_the_one_that_runs_its_jobs() -> None:
    us = {"region": "us", "state": "active", "latitude": 40, "longitude": -90, "jobs": 5}
    eu = us | {"region": "eu", "state": "away", "latitude": None, "country": "DE", "jobs": 0}
    _, _, drawing, *pins = world([us | {"elsewhere": {}}, eu | {"elsewhere": {"us": 2}}])
    assert drawing[1]["aria-label"] == "Map: us is active, eu is away"
    assert drawing[-1][1] == {"class": "move bad", "d": "M13.367 -52.5L-90 -40"}
    assert pins[0][1]["style"] == "left:25.00%;top:31.03%"
    assert world([eu | {"country": ""}]) is None
