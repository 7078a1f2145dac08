"""Tests alert rules and dashboard queries with a real Prometheus and a real node."""

from __future__ import annotations

import json
import re
import subprocess
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import httpx
import pytest
import yaml

from tests.kit.cluster import HTTP, ROOT, Node, Target, free_ports, job, target, wait_for
from tests.kit.programs import require_program

pytestmark = pytest.mark.external

DEPLOY = ROOT / "data" / "deploy"
ALERTS = DEPLOY / "prometheus" / "alerts.yaml"
DOWN_S = 4
LATE_S = 2
AWAY_S = 12  # a fire time delayed by under ten seconds is late, not missed
"""Shortened from a minute to keep the test fast."""

LEGACY_QUERIES = (
    "sum(chronos_raft_is_leader)",
    "chronos_jobs_total",
    "chronos_jobs_enabled",
    "chronos_executions_in_progress",
    'sum(rate(chronos_executions_total{status="success"}[5m])) * 60',
    'sum(rate(chronos_executions_total{status="failed"}[5m])) * 60',
    "histogram_quantile(0.95, sum(rate(chronos_execution_duration_seconds_bucket[5m])) by (le))",
    "sum(increase(chronos_executions_total[24h])) by (status)",
    "topk(10, sum(increase(chronos_executions_total[24h])) by (job_name))",
    "increase(chronos_missed_runs_total[1h])",
    "rate(chronos_scheduled_runs_total[5m]) * 60",
    "chronos_raft_peers",
    "chronos_raft_last_contact_seconds",
)
"""Queries used by dashboards of the earlier Chronos."""


class Prometheus:
    """A Prometheus on loopback that scrapes one node each second and evaluates our rules."""

    def __init__(self, folder: Path, node: Node):
        rules = ALERTS.read_text().replace("_seconds) > 60", f"_seconds) > {LATE_S}")
        assert f"> {LATE_S}" in rules
        (folder / "alerts.yaml").write_text(rules)
        config = {
            "global": {
                "scrape_interval": "1s",
                "scrape_timeout": "1s",
                "evaluation_interval": "1s",
            },
            "rule_files": ["alerts.yaml"],
            "scrape_configs": [
                {"job_name": "chronos", "static_configs": [{"targets": [node.http]}]}
            ],
        }
        (folder / "prometheus.yaml").write_text(yaml.safe_dump(config))
        address = f"127.0.0.1:{free_ports(1)[0]}"
        self.url = f"http://{address}"
        with (folder / "prometheus.log").open("w") as log:
            self.process = subprocess.Popen(
                [
                    require_program("prometheus"),
                    f"--config.file={folder / 'prometheus.yaml'}",
                    f"--storage.tsdb.path={folder / 'tsdb'}",
                    f"--web.listen-address={address}",
                ],
                stdout=log,
                stderr=log,
            )

    def get(self, path: str, **params: str) -> Any:
        try:
            response = HTTP.get(f"{self.url}/api/v1/{path}", params=params, timeout=30)
        except httpx.HTTPError:
            return {}
        assert response.status_code in (200, 503), response.text
        return response.json()["data"] if response.status_code == 200 else {}

    def firing(self) -> set[tuple[str, str]]:
        """Return the firing alerts as (alert name, job name) pairs."""
        return {
            (alert["labels"]["alertname"], alert["labels"].get("job_name", ""))
            for alert in self.get("alerts").get("alerts", [])
            if alert["state"] == "firing"
        }

    def finds(self, query: str, cluster: str = "chronos") -> bool:
        """Return whether a dashboard query yields a number."""
        chosen = {"$__rate_interval": "30s", "$instance": ".+", "$job": cluster}
        for name, value in chosen.items():
            query = query.replace(name, value)
        rows = self.get("query", query=query).get("result", [])
        return any(row["value"][1] != "NaN" for row in rows)


@pytest.fixture(scope="module")
def watched(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Node, Prometheus]]:
    """A node that was down while jobs were due, and the Prometheus that scrapes it."""
    folder = tmp_path_factory.mktemp("watched")
    http, raft = free_ports(2)
    node = Node("n1", folder / "n1", f"127.0.0.1:{http}", f"127.0.0.1:{raft}").start()
    prometheus = Prometheus(folder, node)
    try:
        with target() as sink:
            wait_for(node.healthy)
            _simulate_outage(node, sink)
            yield node, prometheus
    finally:
        prometheus.process.terminate()
        prometheus.process.wait()
        node.stop()


def _simulate_outage(node: Node, sink: Target) -> None:
    failing = job("failing", f"{node.url}/echo?status=503", retry_policy={"max_attempts": 2})
    failing["retry_policy"]["initial_interval"] = "10ms"
    due = datetime.fromtimestamp(time.time() + DOWN_S, UTC)
    once = f"{due.second} {due.minute} {due.hour} * * *"
    for document in (
        failing,
        job("fine", sink.url),
        job("missed", sink.url, missed_run_policy="ignore"),
        job("late", sink.url, schedule=once, missed_run_policy="execute_one"),
    ):
        node.request("POST", "/api/v1/jobs", json=document)
    wait_for(lambda: any(run["job_name"] == "failing" for run in node.executions()))
    node.stop()
    time.sleep(max(AWAY_S, due.timestamp() + LATE_S - time.time()))
    node.start()
    wait_for(node.healthy)


def test_the_rules_pass_promtool() -> None:
    promtool = require_program("promtool", "prometheus")
    for command in (["check", "rules", str(ALERTS)], ["test", "rules", "tests/data/alerts.yaml"]):
        done = subprocess.run(
            [promtool, *command], cwd=ROOT, check=False, capture_output=True, text=True
        )
        assert done.returncode == 0, done.stdout + done.stderr


def test_a_failed_a_late_and_a_missed_run_raise_alerts(watched: tuple[Node, Prometheus]) -> None:
    _, prometheus = watched
    expected = {
        ("ChronosRunFailed", "failing"),
        ("ChronosRunLate", "late"),
        ("ChronosRunMissed", "missed"),
    }
    wait_for(lambda: expected <= prometheus.firing(), 60, "the alerts")
    assert ("ChronosRunFailed", "fine") not in prometheus.firing()


def _panels() -> list[dict[str, Any]]:
    dashboard = json.loads((DEPLOY / "grafana" / "chronos.json").read_text())
    return [panel for panel in dashboard["panels"] if panel["type"] != "row"]


def _panel_queries() -> list[str]:
    return [panel_target["expr"] for panel in _panels() for panel_target in panel["targets"]]


def _queries() -> list[str]:
    return [*_panel_queries(), *LEGACY_QUERIES]


def test_each_panel_has_a_title_description_and_unit() -> None:
    for panel in _panels():
        assert panel["title"]
        assert panel["description"], panel["title"]
        assert panel["fieldConfig"]["defaults"]["unit"], panel["title"]
        for element in (panel, *panel["targets"]):
            assert element["datasource"] == {"type": "prometheus", "uid": "${datasource}"}


def test_every_dashboard_query_returns_data(watched: tuple[Node, Prometheus]) -> None:
    _, prometheus = watched
    missing = _queries()

    def all_found() -> bool:
        missing[:] = [query for query in missing if not prometheus.finds(query)]
        return not missing

    try:
        wait_for(all_found, 60)
    except AssertionError:
        pytest.fail(f"no answer to {missing}")


def test_the_dashboard_shows_only_the_selected_cluster(
    watched: tuple[Node, Prometheus],
) -> None:
    _, prometheus = watched
    assert [query for query in _panel_queries() if prometheus.finds(query, "chronos-trial")] == []


def test_all_served_and_queried_metrics_are_documented(
    watched: tuple[Node, Prometheus],
) -> None:
    node, _ = watched
    text = HTTP.get(f"{node.url}/metrics").text
    served = set(re.findall(r"^# TYPE (chronos_\w+) ", text, re.MULTILINE))
    served = {name for name in served if not name.endswith("_created")}
    page = (ROOT / "docs" / "reference" / "metrics.md").read_text()
    documented = set(re.findall(r"`(chronos_\w+)`", page))
    assert served == {name for name in documented if "_certificate_" not in name}  # only with TLS
    queried = set(re.findall(r"chronos_\w+", " ".join([ALERTS.read_text(), *_queries()])))
    queried = {re.sub(r"_(bucket|sum|count)$", "", name) for name in queried}
    assert queried <= documented
