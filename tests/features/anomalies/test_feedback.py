"""Tests feedback and sensitivity from the API to what the leader records."""

from __future__ import annotations

from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import httpx
import numpy as np
import pytest

from app.features.anomalies.analyst import AnomalyMonitor
from app.features.anomalies.analyst_worker import AnomalyScanner
from app.node.worker_tasks import AnomalyRequest, JobDirectory
from engine.core.clock import DAY_US, MINUTE_US
from engine.model.finding import Finding, FindingState
from engine.model.jobs.job import Sensitivity
from engine.state.messages.findings import GiveFeedback
from tests.engine.history.events import make_finding
from tests.features.anomalies.exported_history import ExportedHistory, run_row
from tests.kit.api_node import ApiNode
from tests.kit.features.anomalies import JOB, Leader, imported


async def detect(api_node: ApiNode, *findings: Finding) -> set[str]:
    """Have a new leader receive anomalies from its subprocess, and return the stored IDs."""

    async def request(_: AnomalyRequest) -> AsyncIterator[list[Finding]]:
        yield list(findings)

    monitor = AnomalyMonitor("n1", api_node.store, api_node.clock, export_dir=Path(), interval_us=1)
    await monitor._round(Mock(request=request))
    return {finding.id for finding in api_node.store.view.findings()}


def anomaly(api_node: ApiNode, job_id: str, days_ago: int, **fields: object) -> Finding:
    at_us = api_node.clock.now_us() - days_ago * DAY_US
    identity = f"fin_{days_ago}"
    return make_finding(id=identity, job_id=job_id, first_us=at_us, last_us=at_us, **fields)


@pytest.mark.parametrize("is_imported", [False, True])
async def test_false_positive_suppresses_later_anomalies_until_it_is_undone(
    api_node: ApiNode, client: httpx.AsyncClient, is_imported: bool
) -> None:
    job_id = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]["id"]
    names = {"job_name": "a", "namespace": "default"} if is_imported else {}
    job_id = "job_imported" if is_imported else job_id
    first, similar = anomaly(api_node, job_id, 3, **names), anomaly(api_node, job_id, 2, **names)
    await detect(api_node, first)
    url = "/api/v1/findings/fin_3"
    response = await client.post(f"{url}/feedback", json={"feedback": "false_positive"})
    assert response.json()["data"]["feedback"] == "false_positive"
    (need,) = GiveFeedback(id="fin_3", feedback="expected").required_permissions(
        api_node.store.view
    )
    assert (need.permission, need.namespace) == ("finding:update", "default")
    worse = anomaly(api_node, job_id, 1, value=9e3, **names)
    assert await detect(api_node, similar, worse) == {"fin_3", "fin_1"}
    precision = (await client.get("/api/v1/findings/-/precision")).json()["data"]
    assert [(row["name"], row["precision"]) for row in precision["jobs"]] == [("default/a", 0.5)]
    listed = await client.get("/api/v1/findings?feedback=false_positive")
    assert listed.json()["data"]["total"] == 1
    await client.post(f"{url}/reopen")
    assert "fin_2" in await detect(api_node, similar)


async def test_expected_event_repeats_in_the_time_zone_of_its_job(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    created = await client.post("/api/v1/jobs", json=JOB | {"timezone": "Asia/Tokyo"})
    job_id = created.json()["data"]["id"]
    await detect(api_node, anomaly(api_node, job_id, 8))
    feedback = {"feedback": "expected", "repeats": "weekly"}
    await client.post("/api/v1/findings/fin_8/feedback", json=feedback)
    later = anomaly(api_node, job_id, 2), anomaly(api_node, job_id, 1)
    assert await detect(api_node, *later) == {"fin_8", "fin_2"}


async def test_feedback_is_recorded_in_the_audit_log(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job_id = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]["id"]
    await detect(api_node, anomaly(api_node, job_id, 1))
    feedback = {"feedback": "expected", "repeats": "weekly"}
    url = "/api/v1/findings/fin_1/feedback"
    await client.post(url, json=feedback, headers={"X-Chronos-Actor": "bob"})
    [record] = (await client.get("/api/v1/audit?action=give_feedback")).json()["data"]["records"]
    assert (record["user_id"], record["namespace"]) == ("bob", "default")
    assert "expected, weekly" in record["changes"][0]["after"]


@pytest.mark.slow
async def test_sensitivity_and_feedback_apply_to_imported_runs(
    api_node: ApiNode, client: httpx.AsyncClient, tmp_path: Path
) -> None:
    job_id = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]["id"]
    leader = Leader(tmp_path / "leader" / "export")

    def import_runs(numbers: range, slow: dict[int, float]) -> list[Finding]:
        rows = imported(job_id, numbers)
        for number, duration_ms in slow.items():
            for row in rows[number - numbers.start :][:3]:
                row["duration_ms"] = duration_ms
        leader.history.export("executions", rows)
        return leader.finish()

    assert import_runs(range(100), {60: 1800}) == []
    leader.directory = JobDirectory({}, {}, {}, {}, {job_id: Sensitivity.HIGH})
    [first] = import_runs(range(100, 700), {600: 1800})
    await detect(api_node, first)
    await client.post(f"/api/v1/findings/{first.id}/feedback", json={"feedback": "false_positive"})
    similar, worse = import_runs(range(700, 1300), {1150: 1800, 1250: 9000})
    assert await detect(api_node, similar, worse) == {first.id, worse.id}


async def test_old_feedback_is_not_counted(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    job_id = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]["id"]
    await detect(api_node, anomaly(api_node, job_id, 90))
    await client.post("/api/v1/findings/fin_90/feedback", json={"feedback": "false_positive"})
    total = (await client.get("/api/v1/findings/-/precision")).json()["data"]["total"]
    assert (total["reported"], total["precision"]) == (0, None)


async def test_feedback_that_would_be_ignored_is_rejected(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job_id = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]["id"]
    await detect(
        api_node, anomaly(api_node, job_id, 1), anomaly(api_node, job_id, 2, detector="level_shift")
    )
    for identity, body, field in (
        ("fin_1", {"feedback": "wrong"}, "feedback"),
        ("fin_1", {"feedback": "false_positive", "repeats": "daily"}, "repeats"),
        ("fin_2", {"feedback": "expected", "repeats": "daily"}, "repeats"),
        ("fin_0", {"feedback": "expected"}, "finding"),
    ):
        response = await client.post(f"/api/v1/findings/{identity}/feedback", json=body)
        assert response.json()["error"]["details"][0]["field"] == field
    await client.post("/api/v1/findings/fin_2/resolve")
    feedback = {"feedback": "expected", "repeats": "monthly"}
    assert (await client.post("/api/v1/findings/fin_2/feedback", json=feedback)).is_success


async def test_job_with_detection_off_gets_no_new_anomalies_and_its_open_ones_end(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]
    assert "anomaly_sensitivity" not in job
    earlier = anomaly(api_node, job["id"], 3)
    await detect(api_node, earlier)
    patched = await client.patch(f"/api/v1/jobs/{job['id']}", json={"anomaly_sensitivity": False})
    assert patched.json()["data"]["anomaly_sensitivity"] == "off"
    ended = replace(earlier, state=FindingState.RESOLVED)
    assert await detect(api_node, ended, anomaly(api_node, job["id"], 1)) == {"fin_3"}
    assert api_node.store.view.finding("fin_3").state == "resolved"


@pytest.mark.slow
def test_subprocess_applies_each_jobs_sensitivity(tmp_path: Path) -> None:
    durations = 1000 * np.exp(np.random.default_rng(1).normal(0, 0.1, 150))
    durations[-6:] = 1850
    ExportedHistory(tmp_path).export(
        "executions",
        (run_row(job, n * MINUTE_US, float(ms)) for n, ms in enumerate(durations) for job in "ab"),
    )
    jobs = JobDirectory({}, {}, {}, {}, sensitivities={"b": Sensitivity.HIGH})
    found = AnomalyScanner(tmp_path).round(AnomalyRequest(150 * MINUTE_US, jobs))
    assert {finding.job_id for finding in found} == {"b"}
