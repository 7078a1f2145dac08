"""Tests of the demo company on a real node with the default settings. They share one load."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Any

import orjson
import pytest

from app.console.navigation import find_pages
from tests.kit.charts import charts_of
from tests.kit.cluster import Node, cluster, wait_for
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import assert_rendered, press, unescaped_texts
from tests.kit.panels import panel_links, panel_texts

pytestmark = [pytest.mark.slow, pytest.mark.analytics]

ERROR_LINE = "pg_dump: error: could not write to output file: No space left on device"
NOT_ABOUT_THE_DEMO = {
    *("people", "on_call", "depots", "repositories", "plugins"),
    *("regions", "conflicts", "fleet", "experiments"),
}
"""Tabs that show users, or features for which the demo has no resources."""
TABS = {
    tab.path: tab.render.__module__.removeprefix("pages.")
    for entry in find_pages()
    for tab in entry.tabs or (entry,)
    if not (tab.page.hidden or tab.page.with_logins or tab.path in NOT_ABOUT_THE_DEMO)
}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with cluster(tmp_path_factory.mktemp("company"), 1) as nodes:
        (node,) = nodes.nodes
        node.request(
            "POST", "/api/v1/channels", json={"name": "ops", "address": f"{node.url}/echo"}
        )
        node.request("POST", "/api/v1/demo?company=true")
        wait_for(lambda: get(node, "findings?type=slowdown")["total"], what="the slowdown is found")
        yield node


@pytest.fixture
def console(node: Node) -> Iterator[Pages]:
    with pages_of(node.url) as pages:
        yield pages


def get(node: Node, path: str) -> Any:
    return node.request("GET", f"/api/v1/{path}")


def keys_of(block: Any) -> Iterator[str]:
    """Yield the IDs of a page's containers, which end with their keys."""
    for child in getattr(block, "children", {}).values():
        if hasattr(child, "children"):
            yield getattr(child.proto, "id", "")
            yield from keys_of(child)


def test_the_detector_chart_reaches_back_to_an_old_anomaly(node: Node, console: Pages) -> None:
    def outages() -> Any:
        return get(node, "findings?type=failures&state=resolved")["findings"]

    wait_for(lambda: len(outages()) >= 3, what="outages")
    oldest = min(outages(), key=lambda anomaly: anomaly["first_at"])
    app = console.open("anomalies.anomalies", finding=oldest["id"], detector="failure_spike")
    times = charts_of(app)[-1].traces[0]["x"]
    assert in_utc(times[0]) < in_utc(oldest["first_at"]) < in_utc(times[-1])
    hours = f"jobs/{oldest['job_id']}/anomalies?detector=lasting_change&until="
    assert get(node, hours + oldest["last_at"])["runs"][-1]["scheduled_time"] <= oldest["last_at"]
    assert not get(node, hours + "2001-01-01T00:00:00Z")["enough"]


def test_every_anomaly_lies_inside_its_own_chart(node: Node, console: Pages) -> None:
    wait_for(
        lambda: get(node, "findings?type=failures&state=resolved")["total"] >= 3, what="outages"
    )
    listed = (get(node, f"findings?limit=200&grouped={grouped}") for grouped in ("true", "false"))
    for anomaly in {found["id"]: found for page in listed for found in page["findings"]}.values():
        app = console.open("anomalies.anomalies", finding=anomaly["id"])
        if anomaly["detector"] == "table_change":  # a lost column has no values to chart
            assert_rendered(app)
            continue
        if anomaly["detector"] == "failing_hour":
            assert panel_texts(app, "marked")[-1].startswith(anomaly["evidence"][:5])
            continue
        if not charts_of(app):  # a change of level is shown by the color of the panel's line
            assert panel_texts(app, "warn") + panel_texts(app, "good"), anomaly
            continue
        figure = orjson.loads(charts_of(app)[0].spec)
        drawn = [
            trace for trace in figure["data"] if "customdata" in trace and "yaxis" not in trace
        ]
        points = [
            (y, x)
            for trace in drawn
            for x, y in zip(trace["x"], trace["y"], strict=True)
            if y is not None
        ]
        mark, *shapes = figure["layout"]["shapes"]
        since, until = map(in_utc, figure["layout"]["xaxis"]["range"])
        start, end = in_utc(mark["x0"]), in_utc(mark["x1"])
        assert (
            since
            < start
            <= in_utc(anomaly["first_at"])
            <= in_utc(anomaly["last_at"])
            <= end
            <= until
        )
        near = (until - since) / 8  # a value is drawn in the middle of its interval
        values = [y for y, x in points if start - near <= in_utc(x) <= end + near]
        assert values, anomaly
        if not (anomaly["members"] or anomaly["unit"] == "jobs" or anomaly["signal"] == "cadence"):
            (expected,) = (shape for shape in shapes if shape.get("name") == "expected")
            assert any(not expected["y0"] <= y <= expected["y1"] for y in values), anomaly


def in_utc(text: str) -> datetime:
    return datetime.fromisoformat(text.removesuffix("Z"))


@pytest.mark.parametrize("tab", TABS)
def test_no_default_tab_is_empty(console: Pages, tab: str) -> None:
    app = console.open(TABS[tab])
    assert not app.exception
    keys = list(keys_of(app.main))
    assert any("-head_" in key for key in keys)
    placeholders = {key.rpartition("-")[2] for key in keys if "-empty_" in key or "-first_" in key}
    # Forecasts has a card of trained models below its charts. The leader trains them later.
    assert placeholders <= {"empty_models"}


def test_views_within_tabs_have_content(node: Node) -> None:
    assert "demo-index-rebuild" in {query["name"] for query in get(node, "queries")["queries"]}
    assert [job["state"] for job in get(node, "templates/instances")["instances"]] == ["upgradable"]
    assert wait_for(lambda: get(node, "reports/written")["reports"])
    assert len(get(node, "triggers/demo-shop/new-orders/-/events")["events"]) == 6
    grid = get(node, "work/grid?q=orders-load")
    upstream, _ = grid["jobs"]
    assert "failed" in [grid["cells"][cell]["state"] for cell in upstream["cells"]]
    for name in ("demo-data/alerts-inbox", "demo-shop/fulfilment-api", "demo-finance/status-page"):
        assert wait_for(lambda name=name: get(node, f"bins/{name}/-/captures")["captures"])


def test_the_history_reaches_the_present_and_yields_recommendations(node: Node) -> None:
    job = get(node, "jobs/demo-finance/ledger-sync")
    (latest,) = get(node, f"jobs/{job['id']}/executions?limit=1")["executions"]
    loaded_at, due = map(datetime.fromisoformat, (job["created_at"], latest["scheduled_time"]))
    assert loaded_at - due < timedelta(minutes=16)
    recommended = wait_for(lambda: get(node, "recommendations")["recommendations"], 120)
    assert {(row["job_name"], row["part"]) for row in recommended} == {
        *((name, "schedule") for name in ("report-build", "price-feed", "margin-report")),
        *((name, "retry") for name in ("parcel-tracking", "address-check")),
    }


def test_one_workflow_run_was_resumed_and_one_waits_for_approval(node: Node) -> None:
    path = "workflows/demo-data/nightly-sales/runs"
    runs = get(node, f"{path}?limit=100")["runs"]
    assert sum(run["trigger"] == "backfill" for run in runs) == 30
    (failed,) = (get(node, f"{path}/{run['id']}") for run in runs if run["status"] == "failed")
    assert [resume["status"] for resume in failed["resumed_as"]] == ["success"]
    (waiting,) = (run for run in runs if run["status"] == "running")
    review = f"/api/v1/{path}/{waiting['id']}/nodes/review/approve"
    wait_for(lambda: get(node, f"{path}/{waiting['id']}")["node_states"]["review"]["started_at"])
    node.request("POST", review)
    wait_for(lambda: get(node, f"{path}/{waiting['id']}")["status"] == "success")


def test_incidents_are_open_and_resolved_but_there_is_no_alarm(node: Node) -> None:
    expected = {
        ("demo-data/database-backup", "failed", "open"),
        ("demo-finance/bank-statements", "missed", "open"),
        ("demo-finance/exchange-rates", "failed", "resolved"),
    }

    def incidents() -> set[tuple[str, str, str]]:
        listed = get(node, "incidents")["incidents"]
        return {(incident["jobs"][0], incident["kind"], incident["state"]) for incident in listed}

    wait_for(lambda: incidents() >= expected, what="the late heartbeat is reported")
    # The failed night of the backfill is an incident until it is resumed.
    repaired = {(f"demo-data/nightly-sales{step}", "failed", "resolved") for step in ("", ".load")}
    assert incidents() - repaired == expected
    assert node.status()["alarms"] == []


def test_overview_shows_the_error_and_its_tour_leads_to_the_log(console: Pages) -> None:
    app = console.open("overview.overview")
    assert any(ERROR_LINE in row for row in panel_texts(app, "item"))
    assert "is fictional" in unescaped_texts(app)
    stops = [link for link in panel_links(app) if link[0][1:3] == ". "]
    assert [page for _, page, _ in stops] == ["execution", "work", "job", "anomalies", "schedules"]
    run = console.open("executions.execution", **stops[0][2])
    assert_rendered(run)
    assert "KeyError" in unescaped_texts(run)


def test_removal_leaves_only_what_the_user_made_or_uses(node: Node, console: Pages) -> None:
    """Runs last, because it removes the shared demo."""
    mine = {"name": "mine", "schedule": "@yearly", "webhook": {"url": f"{node.url}/echo"}}
    node.request("POST", "/api/v1/jobs", json=mine | {"calendar": "demo-bank-holidays"})
    node.request("POST", "/api/v1/bins", json={"name": "mine", "namespace": "demo-shop"})
    reworded = {"name": "demo-bank-holidays", "country": "DE", "description": "Closed banks"}
    node.request("PUT", "/api/v1/calendars/demo-bank-holidays", json=reworded)
    dialog = console.open_part("overview.demo_tour", "confirm_removal")
    press(dialog, "Remove")
    assert [job["name"] for job in get(node, "jobs")["jobs"]] == ["mine"]
    kinds = {kind["name"]: kind["total"] for kind in get(node, "kinds")["kinds"] if kind["total"]}
    assert kinds == {"bin": 1, "channel": 1}
    incidents = get(node, "incidents")["incidents"]
    notified = {message["channel"] for incident in incidents for message in incident["messages"]}
    assert notified == {"demo-data/on-call"}
    assert not any(query["name"].startswith("demo-") for query in get(node, "queries")["queries"])
    assert get(node, "templates?q=demo-service-check")["templates"] == []
    assert get(node, "pauses")["pauses"] == []
    assert get(node, "executions")["executions"] == []
    assert get(node, "incidents?state=open")["total"] == get(node, "findings")["total"] == 0
    assert node.request("DELETE", "/api/v1/demo")["in_use"] == ["calendar demo-bank-holidays"]
    assert "synthetic" not in unescaped_texts(console.open("overview.overview"))
