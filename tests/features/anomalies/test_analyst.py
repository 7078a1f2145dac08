"""Tests when the leader starts anomaly detection, and what it sends in each round."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from unittest.mock import Mock

import pytest
from structlog.testing import capture_logs

from analytics.models.detector import detectors
from app.features.anomalies import analyst
from app.features.anomalies.analyst import PAST_FINDINGS_MAX, AnomalyMonitor, can_have_anomalies
from app.features.anomalies.queries import FREQUENT_RUNS_MIN
from app.node.worker_tasks import DETECTOR_RUNS_MIN, AnomalyRequest
from engine.core.clock import DAY_US, SystemClock
from engine.core.containment import ItemFailures, item_failures
from engine.model.finding import Finding, FindingState
from tests.engine.history.events import committed, ended
from tests.features.anomalies.exported_history import ExportedHistory, run_row


def test_detection_starts_when_a_job_has_enough_runs(tmp_path: Path) -> None:
    built_in = [name for name in detectors.names() if not detectors.is_added(name)]
    assert min(detectors.get(name).least for name in built_in) == DETECTOR_RUNS_MIN
    history = ExportedHistory(tmp_path)
    assert not can_have_anomalies(tmp_path)
    history.export("executions", (run_row(j, n) for n in range(1, FREQUENT_RUNS_MIN) for j in "ab"))
    history.export("executions", [run_row("a", 0, trigger="manual")])
    assert not can_have_anomalies(tmp_path)
    history.export("executions", [run_row("a", FREQUENT_RUNS_MIN)])
    assert can_have_anomalies(tmp_path)


def test_detection_starts_sooner_for_an_infrequent_job(tmp_path: Path) -> None:
    history = ExportedHistory(tmp_path)
    history.export("executions", (run_row("a", n * DAY_US) for n in range(1, DETECTOR_RUNS_MIN)))
    assert not can_have_anomalies(tmp_path)
    history.export("executions", [run_row("a", 0)])
    assert can_have_anomalies(tmp_path)


def test_detection_starts_when_two_jobs_have_failed(tmp_path: Path) -> None:
    history = ExportedHistory(tmp_path)
    history.export("executions", [run_row("a", 0, status="failed"), run_row("b", 0)])
    assert not can_have_anomalies(tmp_path)
    history.export("executions", [run_row("b", 1, status="unknown")])
    assert can_have_anomalies(tmp_path)


async def test_jobs_are_sent_only_after_they_change(tmp_path: Path) -> None:
    has_jobs: list[bool] = []

    async def request(sent: AnomalyRequest) -> AsyncIterator[list[Finding]]:
        has_jobs.append(sent.jobs is not None)
        yield []

    store = Mock(view=Mock(jobs=Mock(return_value=()), findings=list))
    monitor = AnomalyMonitor("n1", store, SystemClock(), export_dir=tmp_path, interval_us=1)
    for job_changes in (0, 0, 1, 1):
        store.view.job_changes = job_changes
        await monitor._round(Mock(request=request))
    assert has_jobs == [True, False, True, False]
    assert store.view.jobs.call_count == 2


async def test_a_round_that_times_out_is_logged_with_a_reason_and_affects_health(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(analyst, "ROUND_S_MAX", 0.01)
    monkeypatch.setattr(analyst, "can_have_anomalies", lambda _: True)
    monkeypatch.setattr(AnomalyMonitor, "_round", lambda *_: asyncio.sleep(60))
    store = Mock(view=Mock(oldest_jobs=lambda _: [], job_changes=0, findings=list))
    monitor = AnomalyMonitor("n1", store, SystemClock(), export_dir=tmp_path, interval_us=1000)
    item_failures.set(failures := ItemFailures("analyst"))
    with capture_logs() as logs:
        task = asyncio.create_task(monitor.run())
        async with asyncio.timeout(30):
            while not failures.current():  # noqa: ASYNC110  # nothing signals a failure
                await asyncio.sleep(0.01)
        task.cancel()
    assert "took more than 0.01 s" in str(logs[0]["exc_info"])
    assert monitor.progress_document()["has_failed"]


@pytest.mark.parametrize(
    ("jobs", "stay_us"), [(1, analyst.WATCH_US), (analyst.FEW_JOBS_MAX + 1, analyst.IDLE_US)]
)
def test_every_run_is_examined_and_detection_stops_sooner_with_few_jobs(tmp_path, jobs, stay_us):
    clock = Mock(monotonic_us=Mock(return_value=0))
    store = Mock(view=Mock(oldest_jobs=lambda _: [Mock()] * jobs, job_changes=0, findings=list))
    monitor = AnomalyMonitor("n1", store, clock, export_dir=tmp_path, interval_us=1)
    monitor._has_added_detectors = False
    for _ in range(2):
        monitor.on_committed(committed(1, "RecordExecutions", *ended(1)))
        assert monitor._is_watching()
        asyncio.run(monitor._begin_round())
        clock.monotonic_us.return_value += stay_us - 1
        assert monitor._is_watching()
        clock.monotonic_us.return_value += 1
        assert not monitor._is_watching()


@pytest.mark.parametrize("is_exported", [True, False])
def test_a_round_stays_due_until_the_last_run_is_exported(tmp_path, is_exported):
    store, wait = Mock(view=Mock(oldest_jobs=lambda _: [], job_changes=0, findings=list)), Mock()
    wait.return_value = is_exported
    monitor = AnomalyMonitor(
        "n1", store, SystemClock(), export_dir=tmp_path, interval_us=1, wait_for_export=wait
    )
    monitor._has_added_detectors = False
    monitor.on_committed(committed(7, "RecordExecutions", *ended(1)))
    asyncio.run(monitor._begin_round())
    assert wait.call_args.args[0] == 7
    assert monitor._has_new_runs is not is_exported


def test_past_anomalies_leave_room_for_live_ones(tmp_path: Path) -> None:
    stored = [Mock()] * (PAST_FINDINGS_MAX - 1)
    store = Mock(view=Mock(findings=lambda: stored, finding=lambda _: None))
    monitor = AnomalyMonitor("n1", store, SystemClock(), export_dir=tmp_path, interval_us=1)
    past: list[Finding] = [Mock(recorded_us=1, state=FindingState.RESOLVED) for _ in range(3)]
    live = Mock(recorded_us=0, state=FindingState.RESOLVED)
    with capture_logs() as logs:
        assert monitor._within_limit([*past, live]) == [past[0], live]
    assert [(log["log_level"], log["count"]) for log in logs] == [("warning", 2)]
