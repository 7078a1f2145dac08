"""Tests for the filters and navigation of the Timeline, Calendar and Live pages."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.console.widgets.format import clock, format_time_range
from engine.core.clock import SystemClock, to_datetime
from tests.kit.charts import charts_of, use_chart
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import press, texts
from tests.kit.served import ServedNode
from tests.kit.tables import tables_of

YEAR = to_datetime(SystemClock().now_us()).year - 1
DAY = f"{YEAR}-11-25"
JOB = {"schedule": "0 2 * * *", "webhook": {"url": "http://127.0.0.1:9/run"}}
JOBS = {
    "default/nightly": {"team": "data", "owner": "ann"},
    "untagged/nightly": {"team": "data"},
    "other/weekly": {"team": "data", "owner": "ann"},
}
RUNS = (
    ("default/nightly", "14:12", "failed"),
    ("default/nightly", "14:35", "success"),
    ("default/nightly", "16:00", "success"),
    ("untagged/nightly", "14:40", "failed"),
    ("other/weekly", "14:40", "failed"),
)


def moment(time: str) -> str:
    return f"{DAY}T{time}:00+00:00"


WINDOW = {"since": moment("14:00"), "until": moment("15:00")}


@pytest.fixture(scope="module", autouse=True)
def past_runs(module_node: ServedNode) -> None:
    with pages_of(module_node.url) as pages:
        ids = {ref: create(pages, ref, tags=tags) for ref, tags in JOBS.items()}
        runs = [
            {
                "job_id": ids[ref],
                "started_at": moment(time),
                "completed_at": moment(time),
                "status": status,
            }
            for ref, time, status in RUNS
        ]
        imported = pages.client.import_history({"label": "old", "executions": runs})
    assert imported["imported"] == len(RUNS)
    assert module_node.api_node.history.wait_for(module_node.api_node.store.index, 120)


def create(pages: Pages, ref: str, **fields: Any) -> str:
    namespace, name = ref.split("/")
    return pages.client.jobs.create({**JOB, "namespace": namespace, "name": name, **fields})["id"]


def column(at: AppTest, name: str) -> list[Any]:
    (table,) = tables_of(at).values()
    return table[name.capitalize()]


# ---- timeline -----------------------------------------------------------------------------------


def pick(pages: Pages, selection: dict[str, Any]) -> AppTest:
    """Open the timeline at `WINDOW`, and make a selection in its chart."""
    at = pages.open("overview.timeline", **WINDOW)
    return use_chart(at, **selection)


def shows_window(at: AppTest, since: str, until: str) -> bool:
    return format_time_range(moment(since), moment(until), "UTC") in texts(at).replace("\\", "")


def test_a_window_follows_the_current_time_and_extends_a_sixth_ahead(module_pages: Pages) -> None:
    now = to_datetime(SystemClock().now_us())
    for name, hours in (("near", 3.5), ("far", 4.5)):
        fire = now + timedelta(hours=hours)
        create(
            module_pages, f"{name}/once", schedule=f"@at {fire:%Y-%m-%dT%H:%M:%SZ}", enabled=True
        )
    at = module_pages.open("overview.timeline", since="24h")
    assert "following the current time" in texts(at)
    (chart,) = charts_of(at)
    assert "near/once" in chart.spec
    assert "far/once" not in chart.spec


def test_url_parameters_set_the_window_and_filters(module_pages: Pages) -> None:
    at = module_pages.open(
        "overview.timeline",
        **WINDOW,
        timeline_q="nightly",
        timeline_tag="team:data, owner",
        timeline_by="namespace",
        timeline_status="failed",
    )
    assert shows_window(at, "14:00", "15:00")
    assert column(at, "lane") == ["default"]
    assert column(at, "from") == [clock(moment("14:12"))]


@pytest.mark.parametrize(
    ("since", "until"),
    [
        ("after lunch", moment("15:00")),
        (moment("15:00"), moment("14:00")),
        ("all", ""),
    ],
    ids=["not a time", "reversed", "no start"],
)
def test_an_invalid_window_falls_back_to_the_current_time(
    module_pages: Pages, since: str, until: str
) -> None:
    at = module_pages.open("overview.timeline", since=since, until=until)
    assert not at.exception
    assert "following the current time" in texts(at)


@pytest.mark.slow
def test_buttons_pan_zoom_and_return_to_the_current_time(module_pages: Pages) -> None:
    at = module_pages.open("overview.timeline", **WINDOW, ns="default")
    for label, since, until in (
        ("Earlier", "13:30", "14:30"),
        ("Later", "14:00", "15:00"),
        ("Zoom in", "14:15", "14:45"),
        ("Zoom out", "14:00", "15:00"),
    ):
        assert shows_window(press(at, label), since, until)
    assert "following the current time" in texts(press(at, "Now"))
    assert dict(at.query_params) == {"since": "1h", "ns": "default"}
    assert "Nothing in this time range" in texts(at)


@pytest.mark.parametrize(("kind", "page"), [("run", "execution"), ("job", "job")])
def test_clicking_a_mark_opens_its_run_or_job(module_pages: Pages, kind: str, page: str) -> None:
    pick(module_pages, {"point": {"customdata": [kind, "some_id"]}})
    assert module_pages.went == [(page, {"id": "some_id"})]


@pytest.mark.slow
@pytest.mark.parametrize(
    "selection",
    [
        {"box": {"x": [f"{DAY} 14:10", f"{DAY} 14:20"]}},
        {"point": {"customdata": ["zoom", f"{DAY} 14:10:50", f"{DAY} 14:19:10"]}},
    ],
)
def test_dragging_or_clicking_a_group_of_runs_zooms_in(
    module_pages: Pages, selection: dict[str, Any]
) -> None:
    assert shows_window(pick(module_pages, selection), "14:10", "14:20")
