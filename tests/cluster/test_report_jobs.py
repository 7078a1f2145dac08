"""Generated reports and saved queries remain available after the leader dies."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.kit.cluster import HTTP, Node, cluster, target, wait_for
from tests.kit.cluster import job as job_document

pytestmark = [pytest.mark.slow, pytest.mark.cluster]

REPORT = {
    "name": "hourly",
    "schedule": "@every 2s",
    "enabled": True,
    "timeout": "2m",
    "dispatch": {"type": "report", "report": {"kind": "weekly", "span": "1h"}},
}


def list_reports(node: Node) -> list[dict[str, Any]]:
    reports: list[dict[str, Any]] = node.request("GET", "/api/v1/reports/written")["reports"]
    return reports


def list_reports_by_page(node: Node) -> list[dict[str, Any]]:
    """List the reports by paginating with a page size of one."""
    page = node.request("GET", "/api/v1/reports/written?limit=1")
    reports = page["reports"]
    while page["next_cursor"]:
        path = f"/api/v1/reports/written?limit=1&cursor={page['next_cursor']}"
        page = node.request("GET", path)
        reports += page["reports"]
    assert len(reports) == page["total"]
    return list(reports)


def body(node: Node, execution: str, form: str) -> bytes:
    url = f"{node.url}/api/v1/executions/{execution}/report?format={form}"
    response = HTTP.get(url, timeout=120)
    assert response.status_code == 200, response.text
    return response.content


def triggered(node: Node) -> bool:
    """Run the job to completion. Return False if a scheduled run is still in progress."""
    url = f"{node.url}/api/v1/jobs/default%2Fhourly/trigger?wait=60s"
    response = HTTP.post(url, timeout=120)
    assert response.is_success or response.json()["error"]["code"] == "CONFLICT", response.text
    return response.is_success


def test_a_report_survives_the_node_that_generated_it(tmp_path: Path) -> None:
    with target() as sink, cluster(tmp_path, 3) as nodes:
        leader = nodes.leader()
        leader.request("POST", "/api/v1/jobs", json=job_document("ticking", sink.url))
        wait_for(lambda: len(sink.arrivals) > 5, what="the job runs")
        leader.request("POST", "/api/v1/jobs", json=REPORT)
        wait_for(lambda: list_reports(leader), what="a report is written")
        leader.request("POST", "/api/v1/jobs/default%2Fhourly/disable")
        wait_for(lambda: triggered(leader), what="one more is written, and none is under way")
        assert list_reports_by_page(leader) == list_reports(leader)
        report = list_reports(leader)[0]
        assert report["kind"] == "weekly"
        assert "of the runs succeeded" in report["summary"]
        written = {
            form: body(leader, report["execution_id"], form) for form in ("html", "pdf", "csv")
        }
        execution = leader.request("GET", f"/api/v1/executions/{report['execution_id']}")
        assert execution["request"]["url"] == "report:weekly"
        assert execution["status"] == "success"

        query = {"name": "mine", "sql": "SELECT 41 + 1 AS answer"}
        leader.request("POST", "/api/v1/queries", json=query)

        leader.kill()
        successor = nodes.leader()
        assert successor is not leader
        count = len(sink.arrivals)
        wait_for(lambda: len(sink.arrivals) > count + 3, what="it runs on, so that history grows")
        wait_for(lambda: report in list_reports(successor), what="the other node knows of it")
        result = successor.request("POST", "/api/v1/queries/mine/run", json={})
        assert result["rows"] == [[42]]
        assert {form: body(successor, report["execution_id"], form) for form in written} == written
