"""Tests that the reports of a real node agree with SQL, in every format."""

from __future__ import annotations

import io
import json
from collections.abc import Iterator
from typing import Any

import openpyxl
import pypdf
import pytest

from engine.core.clock import DAY_US, SystemClock, rfc3339
from tests.kit.cluster import HTTP, Node, cluster, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with cluster(tmp_path_factory.mktemp("reports"), 1) as nodes:
        leader = nodes.leader()
        past = leader.request("POST", "/api/v1/demo?history=30d")["history"]["executions"]
        count = "SELECT count(*) FROM executions"
        wait_for(lambda: sql_rows(leader, count)[0][0] >= past, what="the demo's past is exported")
        yield leader


def sql_rows(node: Node, sql: str) -> Any:
    return node.request("POST", "/api/v1/sql", json={"sql": sql})["rows"]


def fetch_report(node: Node, kind: str, query: str = "") -> dict[str, Any]:
    report: dict[str, Any] = node.request("GET", f"/api/v1/reports/{kind}?{query}")
    return report


def report_condition(report: dict[str, Any]) -> str:
    """Return the SQL condition that selects the runs of a report."""
    return (
        f"completed_at >= TIMESTAMP '{report['since'][:19]}' AND completed_at < TIMESTAMP "
        f"'{report['until'][:19]}' AND raft_index <= {report['upto']} AND status != 'skipped'"
    )


def figures(report: dict[str, Any]) -> dict[str, Any]:
    return {figure["title"]: figure["value"] for figure in report["figures"]}


def table(report: dict[str, Any], name: str) -> list[list[Any]]:
    tables = [entry for section in report["sections"] for entry in section["tables"]]
    rows: list[list[Any]] = next(entry["rows"] for entry in tables if entry["name"] == name)
    return rows


def test_the_weekly_report_counts_what_sql_counts(node: Node) -> None:
    report = fetch_report(node, "weekly")
    (runs, failed), *_ = sql_rows(
        node,
        "SELECT count(*), count(*) FILTER (status IN ('failed', 'unknown')) FROM executions "
        f"WHERE {report_condition(report)}",
    )
    assert runs > 1000
    assert figures(report)["Runs"] == runs
    assert figures(report)["Failed"] == failed
    assert sum(row[1] for row in table(report, "days")) == runs


def test_failures_are_grouped_by_cause_host_and_job(node: Node) -> None:
    report = fetch_report(node, "failures")
    causes, hosts = table(report, "by_cause"), table(report, "by_host")
    assert causes
    total = figures(report)["Failures"]
    assert sum(row[1] for row in causes) <= total
    assert sum(row[1] for row in hosts) == total
    assert sum(row[1] for row in table(report, "jobs")) == total


def test_the_error_budget_follows_from_the_objective(node: Node) -> None:
    report = fetch_report(node, "reliability", "slo=0.9")
    values = figures(report)
    judged = sum(row[1] for row in table(report, "jobs"))
    assert values["Objective"] == 0.9
    assert values["Budget spent"] == pytest.approx(values["Failures"] / (judged * 0.1))


def test_the_capacity_report_finds_the_busiest_hour(node: Node) -> None:
    report = fetch_report(node, "capacity")
    ((hour, runs),) = sql_rows(
        node,
        "SELECT hour(coalesce(started_at, scheduled_time)) AS h, count(*) AS n FROM executions "
        f"WHERE {report_condition(report)} GROUP BY h ORDER BY n DESC, h LIMIT 1",
    )
    busiest = max(table(report, "hours"), key=lambda row: row[1])
    assert busiest[:2] == [hour, runs]


def test_days_use_the_requested_time_zone(node: Node) -> None:
    report = fetch_report(node, "weekly", "zone=Asia/Tokyo")
    ((runs,),) = sql_rows(
        node,
        f"SELECT count(*) FROM executions WHERE {report_condition(report)} "
        "AND completed_at + INTERVAL 9 HOUR "
        f"< TIMESTAMP '{table(report, 'days')[1][0]}'",
    )
    assert table(report, "days")[0][1] == runs


def test_the_job_filter_selects_one_job(node: Node) -> None:
    report = fetch_report(node, "weekly", "job=demo/report-build")
    assert [row[0] for row in table(report, "jobs")] == ["demo/report-build"]


@pytest.mark.parametrize("kind", ["weekly", "reliability", "failures", "capacity"])
def test_each_format_opens_and_has_the_same_content(node: Node, kind: str) -> None:
    report = fetch_report(node, kind)
    span = f"from={report['since']}&to={report['until']}"

    def form(name: str) -> bytes:
        response = HTTP.get(f"{node.url}/api/v1/reports/{kind}?{span}&format={name}", timeout=120)
        assert response.status_code == 200, response.text
        return response.content

    assert report["title"] in form("html").decode()
    pages = pypdf.PdfReader(io.BytesIO(form("pdf"))).pages
    assert report["title"] in pages[0].extract_text()
    book = openpyxl.load_workbook(io.BytesIO(form("xlsx")))
    sections = sorted(report["sections"], key=lambda section: not section["leading"])
    names = [entry["name"] for section in sections for entry in section["tables"]]
    assert [name for name in book.sheetnames if name != "chart data"] == ["summary", *names]


@pytest.mark.parametrize(
    ("query", "field", "right"),
    [
        ("weekly?format=doc", "format", "html"),
        ("weekly?slo=99", "slo", "0.99"),
        ("weekly?zone=Berlin", "zone", "Europe/Berlin"),
        ("weekly?from=2020-01-01T00:00:00Z", "from", "366d"),
        ("weekly?tag=:x", "tag", "tag=team"),
        ("weekly?format=csv&table=dais", "table", "days"),
    ],
)
def test_an_invalid_parameter_is_named_with_a_hint(
    node: Node, query: str, field: str, right: str
) -> None:
    response = HTTP.get(f"{node.url}/api/v1/reports/{query}", timeout=120)
    assert response.status_code == 400
    (detail,) = response.json()["error"]["details"]
    assert detail["field"] == field
    assert right in detail["hint"]


def test_an_unknown_report_is_not_found(node: Node) -> None:
    response = HTTP.get(f"{node.url}/api/v1/reports/weakly", timeout=120)
    assert response.status_code == 404
    assert "weekly" in json.dumps(response.json())


def test_saved_queries_count_past_runs_on_the_days_on_which_they_ended(node: Node) -> None:
    query = node.request("GET", "/api/v1/queries/runs-by-day")
    defaults = {parameter["name"]: parameter["default"] for parameter in query["parameters"]}
    result = node.request("POST", "/api/v1/sql", json={"sql": query["sql"], "parameters": defaults})
    days_with_runs = {day for day, runs, *_ in result["rows"] if runs}
    assert len(days_with_runs) in (6, 7)


def test_jobs_with_failures_are_counted_beyond_those_listed(node: Node) -> None:
    ended = rfc3339(SystemClock().now_us() - 2 * DAY_US)
    failure = {"namespace": "many", "status": "failed", "started_at": ended, "completed_at": ended}
    runs = [failure | {"job_name": f"job-{number}"} for number in range(60)]
    node.request("POST", "/api/v1/history/import", json={"label": "many", "executions": runs})
    assert sql_rows(node, "SELECT count(*) FROM executions WHERE namespace = 'many'") == [[60]]
    report = fetch_report(node, "failures", "namespace=many")
    assert (figures(report)["Jobs with failures"], len(table(report, "jobs"))) == (60, 50)
