"""Tests that a real node detects anomalies, and that muting one survives a crash."""

from __future__ import annotations

from contextlib import closing
from datetime import timedelta
from pathlib import Path
from typing import Any

import httpx
import pytest
from typer.testing import CliRunner

from app.cli.main import app
from engine.core.clock import SystemClock, to_datetime
from tests.kit.cluster import Node, cluster, job, target, wait_for
from tests.kit.event_receiver import EventReceiver

pytestmark = [pytest.mark.slow, pytest.mark.analytics]


def list_anomalies(node: Node) -> list[dict[str, Any]]:
    rows: list[dict[str, Any]] = node.request("GET", "/api/v1/findings")["findings"]
    return rows


def anomaly_chart(node: Node) -> dict[str, Any]:
    path = "/api/v1/jobs/default%2Fbad/anomalies?detector=failure_spike"
    chart: dict[str, Any] = node.request("GET", path)
    return chart


def test_an_anomaly_is_detected_muted_and_survives_a_crash(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_ANALYTICS__INTERVAL", "1s")
    with target() as sink, cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        once = {"max_attempts": 1}
        bad = job("bad", "http://127.0.0.1:9/", retry_policy=once)
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": [bad, job("good", sink.url)]})
        wait_for(lambda: list_anomalies(node), what="a finding")
        (finding,) = list_anomalies(node)
        assert (finding["job_name"], finding["detector"]) == ("bad", "failure_spike")
        assert finding["evidence"].endswith(" consecutive failures")
        node.request("POST", f"/api/v1/findings/{finding['id']}/mute?note=known")

        node.kill()
        node.start()
        wait_for(node.healthy)
        (restored,) = list_anomalies(node)
        assert (restored["id"], restored["state"], restored["note"]) == (
            finding["id"],
            "muted",
            "known",
        )
        wait_for(lambda: anomaly_chart(node)["verdict"]["unusual"] > 1, what="a second failure")
        chart = anomaly_chart(node)
        assert chart["runs"][-1]["flagged"]
        assert chart["verdict"]["latest"] == chart["verdict"]["unusual"]
        summary = chart["verdict"]["words"]
        assert "runs were outside the expected range, including the latest" in summary
        args = ("job", "anomalies", "default/bad", "--detector", "failure_spike")
        told_by_cli = CliRunner().invoke(app, ["--url", node.url, *args]).stdout
        assert "Detector: failure_spike (" in told_by_cli
        assert chart["runs"][-1]["execution_id"] in told_by_cli

        def told() -> list[Any]:
            sql = "SELECT state, changed_by FROM findings ORDER BY raft_index DESC LIMIT 1"
            rows: list[Any] = node.request("POST", "/api/v1/sql", json={"sql": sql})["rows"]
            return rows

        wait_for(lambda: [row[0] for row in told()] == ["muted"], what="it is exported")


def imported_run(name: str, hours_ago: int, seconds: int, *, fails: bool, **more: str) -> Any:
    start = to_datetime(SystemClock().now_us()).replace(minute=40, second=0) - timedelta(
        hours=hours_ago
    )
    return {
        "job_name": name,
        "started_at": start.isoformat(),
        "completed_at": (start + timedelta(seconds=seconds)).isoformat(),
        "status": "failed" if fails else "success",
        **more,
    }


def test_event_runs_are_analyzed_and_each_claim_lists_its_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_ANALYTICS__INTERVAL", "1s")
    runs = [
        imported_run("pushed", 24 * day, 2400 if day < 20 else 600, fails=day <= 5, trigger="event")
        for day in range(1, 100)
    ]
    runs += [
        imported_run("feed", hour, 30, fails=(hour % 24 == 5 and hour < 300) or hour == 100)
        for hour in range(2, 800)
    ]
    # Two outliers, with a day between them on which the job is always quick.
    seconds = {day: 20 if day % 7 == 3 else 600 for day in range(1, 100)} | {2: 3000, 4: 3000}
    runs += [imported_run("backup", 24 * day, took, fails=False) for day, took in seconds.items()]
    with cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        jobs = [job(name, node.url, enabled=False) for name in ("pushed", "feed", "backup")]
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
        node.request("POST", "/api/v1/history/import", json={"label": "old", "executions": runs})
        path = "/api/v1/findings/-/analysis"
        assert node.request("GET", path)["state"] in ("waiting", "running")
        wait_for(lambda: node.request("GET", path)["state"] == "current", 120, "the analysis")
        assert node.request("GET", path)["summary"] == "3 of 3 jobs examined"
        assert node.request("GET", f"{path}?namespace=other")["jobs"] == 0
        assert node.request("GET", "/api/v1/jobs/default/pushed/statistics")["runs"] == 99

        found = {row["detector"]: row for row in list_anomalies(node) if row["state"] == "open"}
        assert found.keys() == {
            "lasting_change",
            "failure_spike",
            "failing_hour",
            "duration_outlier",
        }
        assert found["failure_spike"]["evidence"].startswith("5 consecutive failures")
        assert " 13 of 13 runs failed " in found["failing_hour"]["evidence"]
        assert "at other hours 1 of " in found["failing_hour"]["evidence"]
        for detector, count in (("failure_spike", 5), ("failing_hour", 13)):
            affected = node.request("GET", f"/api/v1/findings/{found[detector]['id']}/runs")
            assert [run["status"] for run in affected["runs"]] == ["failed"] * count
            assert affected["total"] == count
            assert found[detector]["execution_id"] == affected["runs"][0]["execution_id"]
        assert sum(hour["failed"] for hour in affected["hours"]) == 14
        outliers = node.request("GET", f"/api/v1/findings/{found['duration_outlier']['id']}/runs")
        assert [run["duration_ms"] for run in outliers["runs"]] == [3e6, 3e6]
        assert found["duration_outlier"]["runs"] == 2


def test_a_failing_workflow_step_gets_an_anomaly(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_ANALYTICS__INTERVAL", "1s")
    with cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        config = {"url": f"{node.url}/missing"}
        step = {"type": "http", "config": config, "retry_policy": {"max_attempts": 1}}
        dispatch = {"type": "workflow", "workflow": {"nodes": {"load": step}}}
        workflow = {"name": "etl", "schedule": "@every 1s", "enabled": True, "dispatch": dispatch}
        node.request("POST", "/api/v1/jobs", json=workflow)

        def of_step() -> list[dict[str, Any]]:
            return [row for row in list_anomalies(node) if row["job_name"] == "etl.load"]

        wait_for(of_step, 120, "the step's anomaly")
        [anomaly] = of_step()
        assert (anomaly["type"], anomaly["imported"]) == ("failures", False)
        assert node.request("GET", f"/api/v1/findings/{anomaly['id']}/runs")["total"] >= 20

        node.request("DELETE", "/api/v1/jobs/default/etl")
        assert list_anomalies(node) == []
        path = f"/api/v1/findings/{anomaly['id']}"
        wait_for(lambda: node.request("GET", path)["state"] == "resolved", what="it is resolved")


def test_a_load_that_writes_no_rows_is_reported_wherever_durations_are(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_ANALYTICS__INTERVAL", "1s")
    days = range(40, 0, -1)
    runs = [
        imported_run("load", 24 * day, 60, fails=False) | {"metrics": {"rows": 1200 * (day > 2)}}
        for day in days
    ]
    runs += [imported_run("slow", 24 * day, 13 if day == 1 else 6, fails=False) for day in days]
    with cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        jobs = [job(name, node.url, enabled=False) for name in ("load", "slow")]
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
        node.request("POST", "/api/v1/history/import", json={"label": "old", "executions": runs})
        wait_for(lambda: len(list_anomalies(node)) == 2, 120, "both anomalies")
        empty, slow = node.request("GET", "/api/v1/findings?sort=harm")["findings"]
        assert (empty["metric"], empty["harm"], slow["harm"]) == ("rows", "high", "low")
        assert node.request("GET", f"/api/v1/findings/{empty['id']}/runs")["total"] == 2
        chart = node.request("GET", "/api/v1/jobs/default/load/anomalies?metric=rows")
        assert chart["verdict"]["latest"] == 2
        [rows] = node.request("GET", "/api/v1/jobs/default/load/statistics")["metrics"]
        assert (rows["name"], rows["p50"], rows["latest"][0]["value"]) == ("rows", 1200, 0)
        assert 'job_name="load",metric="rows"} 0.0' in httpx.get(f"{node.url}/metrics").text

        def reported() -> list[list[str]]:
            sections = node.request("GET", "/api/v1/reports/weekly")["sections"]
            tables = [table for section in sections[2:] for table in section["tables"]]
            return [row[:3] for table in tables for row in table["rows"]]

        wait_for(lambda: "A metric dropped to zero" in str(reported()), what="the export")
        assert ["default/load", "rows", "Dropped to zero"] in reported()
        assert "Unusual runs" not in str(reported())


def test_a_shrinking_backup_is_an_anomaly_also_in_a_workflow_step(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_ANALYTICS__INTERVAL", "1s")
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
    script = """echo >> "$CHRONOS_JOB_ID"; runs=$(wc -l < "$CHRONOS_JOB_ID")
    echo "bytes=$((runs > 35 ? 900000 : 5000000 + runs))" >> "$CHRONOS_OUTPUT"
    """
    command = {"run": script, "directory": str(tmp_path)}
    workflow = {"nodes": {"backup": {"type": "script", "config": command}}}
    with cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        for kind, options in (("command", command), ("workflow", workflow)):
            fields = {"name": kind, "schedule": "@every 1s", "enabled": True}
            dispatch = {"type": kind, kind: options}
            node.request("POST", "/api/v1/jobs", json=fields | {"dispatch": dispatch})

        def shrunk() -> set[str]:
            return {row["job_name"] for row in list_anomalies(node) if row.get("metric") == "bytes"}

        wait_for(lambda: shrunk() == {"command", "workflow.backup"}, 120, "both anomalies")


def test_a_channel_is_notified_of_missing_data_without_a_rule(tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_ANALYTICS__INTERVAL", "1s")
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
    usual = "id,amount\n1,2\n3,4\n"
    changed = {"narrow": "id\n1\n3\n", "header": "id,amount\n", "blank": "", "same": usual}
    with closing(EventReceiver()) as channel, cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        node.request("POST", "/api/v1/channels", json={"name": "ops", "address": channel.url})

        def run(name, text):
            (tmp_path / name).write_text(text)
            path = "/api/v1/executions/"
            path += node.request("POST", f"/api/v1/jobs/default/{name}/trigger")["id"]
            wait_for(lambda: node.request("GET", path)["status"] == "success", what="the run")

        for name, text in changed.items():
            command = f'cp {tmp_path / name} "$CHRONOS_FILES/{name}.csv"'
            document = {"name": name, "schedule": "@yearly", "command": command}
            node.request("POST", "/api/v1/jobs", json=document)
            run(name, usual)
            run(name, text)
        wait_for(lambda: len(channel.came["/"]) >= 3, 120, "the alerts")
        assert {message["title"]: message["cause"] for message in channel.came["/"]} == {
            "narrow succeeded, but data is missing": "narrow.csv has lost the column amount",
            "header succeeded, but data is missing": "the table header has no rows",
            "blank succeeded, but data is missing": "the table blank has no rows",
        }
        run("header", usual)
        wait_for(lambda: len(channel.came["/"]) == 4, 120, "the recovery")
        assert channel.came["/"][-1]["event"] == "incident.resolved"


def test_a_channel_is_notified_of_one_empty_entry_of_a_fan_out(tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_ANALYTICS__INTERVAL", "1s")
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
    config = {"run": f'cp {tmp_path}/"$SHOP" "$CHRONOS_FILES/orders.csv"'}
    config["env"] = {"SHOP": "${{ item }}"}
    step = {"type": "script", "each": "['a', 'b', 'c']", "parallel": 1, "config": config}
    with closing(EventReceiver()) as channel, cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        node.request("POST", "/api/v1/channels", json={"name": "ops", "address": channel.url})
        node.request("POST", "/api/v1/workflows", json={"name": "shops", "nodes": {"load": step}})
        for empty in ("", "b"):
            for shop in "abc":
                (tmp_path / shop).write_text("id,amount\n" + "1,2\n" * (shop != empty))
            run = node.request("POST", "/api/v1/jobs/default/shops/trigger")["id"]
            path = f"/api/v1/executions/{run}"
            wait_for(lambda path=path: node.request("GET", path)["status"] == "success")
        [message] = wait_for(lambda: channel.came["/"], 120, "the alert")
        assert message["cause"] == "the table orders of entry 1 has no rows"


def test_a_bound_of_a_step_raises_an_anomaly_at_its_first_run(tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_ANALYTICS__INTERVAL", "1s")
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
    step = {
        "type": "script",
        "config": {"run": 'echo val/auc=0.66 >> "$CHRONOS_OUTPUT"'},
        "metrics": {"val/auc": {"at_least": 0.8}},
    }
    workflow = {"type": "workflow", "workflow": {"nodes": {"train": step}}}
    with cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        document = {"name": "model", "enabled": True, "schedule": "@every 2s", "dispatch": workflow}
        node.request("POST", "/api/v1/jobs", json=document)
        [finding] = wait_for(lambda: list_anomalies(node), what="a finding")
        assert finding["evidence"] == "val/auc: 0.66, should be at least 0.8"
