"""Tests that the query behind "Open in SQL" returns the figure that the page shows."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from analytics.charts.units import milliseconds
from engine.core.clock import SystemClock, to_datetime
from tests.kit.charts import charts_of, use_chart
from tests.kit.fixtures.pages import links
from tests.kit.page_node import PageNode, assert_rendered, press, texts
from tests.kit.panels import panel_params, panel_texts
from tests.kit.tables import table_of, tables_of

pytestmark = pytest.mark.slow

JOB, OTHER = "shop/orders", "ops/backup"
TAG = "owner:o'neil"
ZONE = "Asia/Tokyo"
TODAY = to_datetime(SystemClock().now_us()).date()
RANGE = {"since": f"{TODAY - timedelta(6)}T00:00:00Z", "until": f"{TODAY - timedelta(2)}T00:00:00Z"}
RUNS_IN_RANGE = 4 * 24


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    """A node with a price, and two jobs that ran every hour for nine days."""
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        node.client.rates.create({"name": "all", "cpu_hour": 360})
        midnight = to_datetime(SystemClock().now_us()).replace(hour=0, minute=0, microsecond=0)
        runs = []
        for ref, tags in ((JOB, dict([TAG.split(":")])), (OTHER, {})):
            namespace, name = ref.split("/")
            job = node.create_job(name, namespace=namespace, tags=tags, timezone=ZONE)
            for hour in range(1, 9 * 24):
                start = midnight - timedelta(hours=hour)
                end = start + timedelta(seconds=1 + hour % 11)
                times = {"started_at": start.isoformat(), "completed_at": end.isoformat()}
                status = "success" if hour % 7 else "failed"
                runs.append({"job_id": job["id"], "status": status, **times})
        node.client.import_history({"label": "old", "executions": runs})
        node.wait_for_history()
        node.api_node.export()
        yield node


def rows(node: PageNode, link: dict[str, str]) -> list[dict[str, Any]]:
    """Run the query of a link, as the SQL page does."""
    parameters = {name[2:]: value for name, value in link.items() if name.startswith("p_")}
    result = node.client.sql.run({"sql": link["sql"], "parameters": parameters})
    names = [column["name"] for column in result["columns"]]
    return [dict(zip(names, row, strict=True)) for row in result["rows"]]


def open_page(node: PageNode, name: str, **params: str) -> tuple[AppTest, list[Any]]:
    """Open a page at `RANGE`, and return it with the results of its queries."""
    at = node.pages.open(name, **RANGE, **params)
    assert_rendered(at)
    return at, [rows(node, link) for link in links(at, "Open in SQL")]


def open_explore(node: PageNode, **params: str) -> tuple[AppTest, list[Any]]:
    press(node.pages.open("explore.explore", **RANGE, **params), "Open in SQL")
    return node.pages.open("explore.explore", **RANGE, **params), rows(node, node.pages.went[-1][1])


def open_report(node: PageNode, **params: str) -> tuple[AppTest, list[Any]]:
    at = node.pages.open("reports.reports", **RANGE, **params)
    assert_rendered(at)
    return at, [rows(node, link) for link in panel_params(at, "Open in SQL")]


def traces(at: AppTest, chart: int) -> list[dict[str, Any]]:
    return list(charts_of(at)[chart].traces)


def click(at: AppTest, key: str, **point: Any) -> None:
    use_chart(at, key, point=point)


def test_statistics(node: PageNode) -> None:
    at, ((totals,), durations, rates, hours) = open_page(
        node, "jobs.job", id=JOB, job_tab="Runs", runs_view="Statistics"
    )
    assert totals["runs"] == len(hours) == RUNS_IN_RANGE
    assert (
        f"**{totals['runs']}** automatic runs, **{totals['failed'] / totals['runs']:.1%}**"
        in texts(at)
    )
    mean, median = (milliseconds(totals[name]) for name in ("mean_ms", "median_ms"))
    assert f"mean **{mean}**, median {median}" in texts(at)
    successes, failures, *_ = traces(at, 0)
    assert (len(successes["x"]) + totals["failed"], len(failures["x"])) == (
        RUNS_IN_RANGE,
        totals["failed"],
    )
    for chart, (name, result, size) in enumerate(
        (("median", durations, 1000), ("failure rate", rates, 1))
    ):
        (line,) = (trace for trace in traces(at, chart) if trace.get("name") == name)
        drawn = [size * value for value in line["y"] if value is not None]
        assert drawn == pytest.approx([row["value"] for row in result])


@pytest.mark.parametrize("scope", [{"ns": "shop"}, {"view_jobs": OTHER}, {"view_tag": TAG}])
def test_explore(node: PageNode, scope: dict[str, str]) -> None:
    view = {"view_kind": "bars", "view_measure": "runs", "view_by": "tag:owner"}
    at, (row,) = open_explore(node, **view, **scope)
    (bars,) = traces(at, 0)
    assert (bars["x"], bars["y"], row["value"]) == ([row["series"]], [RUNS_IN_RANGE], RUNS_IN_RANGE)


def test_explore_has_the_costs_of_the_costs_page(node: PageNode) -> None:
    _, ((job,),) = open_page(node, "costs.costs", ns="shop")
    at, intervals = open_explore(node, ns="shop", view_measure="cost")
    drawn = sum(value or 0 for value in traces(at, 0)[0]["y"])
    assert [drawn, sum(row["value"] for row in intervals)] == pytest.approx([job["cost"]] * 2, 1e-3)


def test_timeline(node: PageNode) -> None:
    at, ((row,),) = open_page(node, "overview.timeline", timeline_tag=TAG, timeline_q="Shop/")
    assert row["runs"] == RUNS_IN_RANGE
    alt = charts_of(at)[0].alt
    assert alt.startswith(f"{row['runs']} runs, {row['failed']} failed")
    assert links(at, "Show runs") == [{"executions_job": node.client.jobs.read(JOB)["id"], **RANGE}]


def test_costs(node: PageNode) -> None:
    at, (_, days, (job,), _) = open_report(node, report="costs", ns="shop")
    (bars,) = traces(at, 0)
    assert bars["x"] == [day["day"] for day in days]
    assert bars["y"] == pytest.approx([day["cost"] for day in days], abs=0.01)
    assert (job["job"], job["runs"]) == (JOB, RUNS_IN_RANGE)
    assert panel_texts(at, "figure")[0] == f"${job['cost']:.2f}"
    click(at, "report_chart_0_0", x=bars["x"][0], curve_number=0)
    first_day = {"since": RANGE["since"], "until": f"{bars['x'][1]}T00:00:00Z"}
    assert node.pages.went[-1] == ("executions", first_day)


@pytest.mark.parametrize("scope", [{"ns": "shop"}, {"report_job": JOB}, {"report_tag": TAG}])
def test_report(node: PageNode, scope: dict[str, str]) -> None:
    at, (totals, *sections) = open_report(node, **scope)
    assert totals[0]["runs"] == int(panel_texts(at, "figure")[0]) == RUNS_IN_RANGE
    tables = tables_of(at)
    assert [table.data["total"] for table in tables.values()] == [len(s) for s in sections if s]
    assert tables["report_table_jobs"]["Job"] == [row["job"] for row in sections[-1]]


def test_range_of_more_than_a_year_is_refused(node: PageNode) -> None:
    (error,) = node.pages.open("costs.costs", since="400d").exception
    assert "366 days" in error.message


def test_costs_of_a_range_are_compared_with_as_many_days_before_it(node: PageNode) -> None:
    summary = node.client.cost.summary(period="2026-03-03..2026-03-09")
    assert summary["trend"]["previous_period"] == "2026-02-24 to 2026-03-02"


def test_audit_log_is_limited_to_the_range(node: PageNode) -> None:
    assert "No matching records" in texts(node.pages.open("audit.audit", **RANGE))
    assert table_of(node.pages.open("audit.audit", since="7d"), "audit_records").ids
