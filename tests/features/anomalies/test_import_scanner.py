"""Tests that imported runs are examined from first to last, in portions, and only once."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest

from analytics.anomaly_detection import watch
from analytics.imported_history import replay
from app.features.anomalies import import_scanner
from app.features.anomalies.progress import PROGRESS_FILE
from app.node.worker_tasks import JobDirectory
from engine.core.clock import DAY_US, MINUTE_US
from engine.core.ids import imported_job_id
from engine.history.queries.journal import LogPosition, events_after
from engine.model.finding import Finding
from engine.state.messages.findings import RecordFindings
from tests.features.anomalies.exported_history import Row, run_row
from tests.kit.api_node import ApiNode
from tests.kit.features.anomalies import GAP_US, NOW_US, Leader, imported
from tests.kit.runs import MONDAY_US, noise

OLD = imported_job_id("old", "default", "old")


def test_an_old_outage_of_imported_jobs_is_one_group(tmp_path: Path) -> None:
    leader = Leader(tmp_path)
    for name in "ab":
        job = imported_job_id("old", "default", name)
        failed = imported(job, range(20, 25), job_name=name, status="failed", error="disk full")
        leader.history.export(
            "executions", failed + imported(job, [*range(20), *range(25, 50)], job_name=name)
        )
    first, second = leader.finish()
    assert first.group == second.group != ""
    assert {first.job_name, second.job_name} == {"a", "b"}


def numbers_of(findings: Iterable[Finding]) -> list[int]:
    return [(finding.first_us - MONDAY_US) // GAP_US for finding in findings]


@pytest.mark.slow
def test_the_whole_history_is_examined_in_portions_and_only_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(import_scanner, "PORTION_US", 0)  # one step in each round
    monkeypatch.setattr(import_scanner, "RUNS_PER_READ", 300)
    leader = Leader(tmp_path)
    leader.history.export("executions", imported(OLD, range(700), slow=(50, 195, 690)))
    assert leader.round() == [], "more parts of the import may follow"
    assert numbers_of(leader.round()) == [50]

    live = [run_row("live", NOW_US + n * MINUTE_US, status="failed") for n in range(25)]
    leader.history.export("executions", live)
    assert [finding.job_id for finding in leader.round()] == ["live", OLD]

    leader.restart()
    [last] = [finding for finding in leader.finish() if finding.job_id == OLD]
    assert (numbers_of([last]), last.state, last.job_name) == ([690], "open", "old")

    steps = Mock(wraps=replay)
    monkeypatch.setattr(import_scanner, "replay", steps)
    leader.restart()
    leader.finish()
    assert not steps.called

    (tmp_path / PROGRESS_FILE).unlink()  # as on a new leader
    leader.restart()
    assert [finding for finding in leader.finish() if finding.job_id == OLD] == []
    assert steps.called


@pytest.mark.slow
def test_later_imports_of_older_and_newer_runs_add_only_their_anomalies(tmp_path: Path) -> None:
    leader = Leader(tmp_path)
    for first in (60, 0, 120):
        leader.history.export("executions", imported(OLD, range(first, first + 60), (110, 170)))
        assert numbers_of(leader.finish()) == {60: [110], 0: [], 120: [170]}[first]


def nights(numbers: Iterable[int], slow: range) -> list[Row]:
    """Return imported runs of a nightly job of the cluster. Number 99 was last night."""
    return [
        run_row("live", NOW_US + (n - 100) * DAY_US, 3e3 if n in slow else 1e3, node_id="import:a")
        for n in numbers
    ]


@pytest.mark.slow
def test_a_second_import_in_the_same_hour_reveals_an_ongoing_slowdown(tmp_path: Path) -> None:
    leader = Leader(tmp_path)
    leader.history.export("executions", nights(range(60), slow=range(0)))
    assert leader.finish() == []
    leader.history.export("executions", nights(range(60, 100), slow=range(94, 100)))
    assert [(f.detector, f.state) for f in leader.finish()] == [("lasting_change", "open")]


@pytest.mark.slow
def test_a_slowdown_that_has_ended_leaves_no_open_outlier(tmp_path: Path) -> None:
    leader = Leader(tmp_path)
    leader.history.export("executions", nights(range(100), slow=range(60, 95)))
    assert [(f.detector, f.state) for f in leader.finish()] == [("lasting_change", "resolved")]


def test_the_past_of_a_cluster_job_raises_no_alerts(tmp_path: Path) -> None:
    leader = Leader(tmp_path)
    leader.history.export("executions", imported("live", range(150), slow=(50, 149)))
    findings = leader.finish()
    assert numbers_of(findings) == [50, 149]
    assert {(finding.state, finding.job_name) for finding in findings} == {("resolved", "")}
    assert all(finding.recorded_us > NOW_US for finding in findings), "they stay for 30 days"


@pytest.mark.slow
async def test_only_anomalies_that_were_open_publish_an_event_when_they_end(
    api_node: ApiNode, tmp_path: Path
) -> None:
    leader = Leader(tmp_path / "leader" / "export")
    for numbers in (range(500), range(500, 1000)):
        leader.history.export("executions", imported(OLD, numbers, slow=(50, 499, 500)))
        api_node.store.apply(RecordFindings(findings=tuple(leader.finish())))
    assert [finding.state for finding in api_node.store.view.findings()] == ["resolved"] * 2
    assert api_node.history.wait_for(api_node.store.index, 60)
    events, _ = events_after(api_node.history, LogPosition(0, 0))
    types = [entry.event["type"] for entry in events if "finding" in entry.event["type"]]
    assert types == ["chronos.finding.open", "chronos.finding.resolved"]


@pytest.mark.slow
def test_only_jobs_of_the_cluster_share_a_scheduler_gap(tmp_path: Path) -> None:
    leader, numbers = Leader(tmp_path), [*range(60), *range(80, 90)]
    leader.directory = JobDirectory({}, {"a": "a", "b": "b"}, {"a": "red", "b": "red"}, {})
    for label, name in (("one", "first"), ("one", "second"), ("two", "alone")):
        columns = {"job_name": name, "node_id": f"import:{label}"}
        job = imported_job_id(label, "default", name)
        leader.history.export("executions", imported(job, numbers, (), **columns))
    leader.history.export("executions", imported("a", numbers) + imported("b", numbers))
    alone, shared = sorted(leader.finish(), key=lambda gap: gap.detector)
    assert (alone.detector, alone.job_name) == ("cadence", "alone")
    assert (shared.detector, shared.evidence.partition(": ")[2]) == ("shared_gap", "a, b")
    (tmp_path / PROGRESS_FILE).unlink()
    leader.restart()
    assert leader.finish() == []


@pytest.mark.slow
def test_a_replay_finds_what_live_detection_finds() -> None:
    runs = noise(3, 900, fails=0)
    runs.duration_ms[[60, 61, 62, 398, 399, 400, 401]] *= 10
    runs.failed[590:610] = True
    runs = runs.only(np.r_[:750, 770:900])
    live = {
        (finding.detector, finding.first_us)
        for end in range(40, len(runs) + 1, 40)
        for finding in watch("job", runs.only(slice(end)), int(runs.at_us[end - 1]))
        if finding.signal != "mixed"
    }
    ended = [f for step in replay("job", runs, runs) for f in step.ended]
    assert sorted(f.first_us for f in ended) == sorted({first_us for _, first_us in live})
    assert len(ended) == 4
