"""Tests that incremental anomaly detection finds what a scan from scratch finds, with less work."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.compute as pc
import pytest
from msgspec.structs import replace

from analytics.anomaly_detection import runs_needed, watch
from analytics.anomaly_groups import by_job
from analytics.gaps import shared_gaps
from analytics.models.detector import Signal
from analytics.models.runs import Runs
from analytics.shared_failures import LOOKBACK_US, shared_failures, without_repeats
from app.features.anomalies import run_cache
from app.features.anomalies.analyst_worker import AnomalyScanner
from app.features.anomalies.queries import RunReader
from app.node.worker_tasks import AnomalyRequest, JobDirectory
from engine.core.clock import DAY_US, HOUR_US, SECOND_US
from engine.core.ids import Instant, JobId
from engine.history.export.manifest import live_paths
from engine.history.export.reader import SegmentReader
from engine.model.finding import Finding
from engine.model.jobs.job import MetricGoal
from tests.features.anomalies.exported_history import ExportedHistory, Row, run_row
from tests.kit.runs import MONDAY_US

GAP_US = 20 * SECOND_US
ROUNDS, RUNS_PER_ROUND = 12, 18
SHARING = ("shares_a", "shares_b", "shares_c", "shares_d", "shares_e", "shares_f")
JOBS = ("calm", "spiky", "slowing", "failing", "pausing", "overlapping", "in_experiment", "hourly")
NAMES, NAMESPACES = {job: job for job in JOBS + SHARING}, dict.fromkeys(JOBS + SHARING, "default")
DIRECTORY = JobDirectory({"hourly": "Asia/Tokyo"}, NAMES, NAMESPACES, {})


def from_scratch(folder: Path, after: int, now_us: Instant, scanned: set[JobId]) -> list[Finding]:
    """Run all detectors on the jobs with runs after a log entry, reading everything again."""
    reader = SegmentReader(folder)
    jobs, recorded = reader.jobs_with_runs_after(after)[0], reader.findings()
    since_us = now_us - LOOKBACK_US
    with RunReader(folder) as counter:
        counts = {count.job_id: count.recent for count in counter.run_counts(since_us)}
    shared = list(shared_failures(reader.failures(since_us), counts, NAMESPACES, {}, now_us))
    hourly = [job for job in jobs if job not in scanned]
    scanned.update(hourly)
    tables = reader.runs(jobs, runs_needed()), reader.job_hours(hourly or ["none"], 1_500)
    findings: list[Finding] = []
    for job in jobs:
        zone = DIRECTORY.zones.get(job, "UTC")
        runs, hours = (Runs.of_table(t.filter(pc.field("job_id") == job), zone) for t in tables)
        known = [finding for finding in recorded if finding.job_id == job]
        findings += watch(job, runs, now_us, hours, known, is_hourly=job in hourly)
    gaps = [finding for finding in findings if finding.signal == Signal.CADENCE]
    others = without_repeats((f for f in findings if f not in gaps), shared, by_job(recorded))
    return [*shared, *others, *shared_gaps(gaps, recorded, NAMES, NAMESPACES)]


def runs_of_round(number: int, chance: np.random.Generator) -> Iterator[Row]:
    """Yield a round's runs of jobs that each misbehave in a different way."""
    for run in range(number * RUNS_PER_ROUND, (number + 1) * RUNS_PER_ROUND):
        at_us, took = MONDAY_US + run * GAP_US, defaultdict[str, float](chance.lognormal)
        usual = {job: 1000 * took[job] ** 0.1 for job in JOBS}
        yield run_row("calm", at_us, usual["calm"], trigger="schedule" if run else "manual")
        yield run_row("spiky", at_us, usual["spiky"] * (20 if run % 60 == 50 else 1))
        yield run_row("slowing", at_us, usual["slowing"] * (3 if 100 < run < 115 else 1))
        fails = 60 < run < 90 and chance.random() < 0.7
        yield run_row("failing", at_us, usual["failing"], status="failed" if fails else "success")
        yield run_row("pausing", at_us, status="skipped" if 70 < run < 80 else "success")
        late_us = (1 - 2 * (run % 2 == 0)) * GAP_US  # each pair of runs ends in reverse order
        yield run_row("overlapping", at_us + late_us, usual["overlapping"] * (1 + 19 * (run == 99)))
        yield run_row(
            "in_experiment", at_us, 50_000.0 if 85 <= run < 95 else usual["in_experiment"]
        )
        if run < 150:
            for job in SHARING:
                status = "failed" if run in (3, 120) else "success"
                yield run_row(job, at_us, status=status, error="database is down")
    # Runs of about 30 days ago, whose failures expire one after the other.
    old_us = MONDAY_US - LOOKBACK_US + (number + 4) * RUNS_PER_ROUND * GAP_US
    yield run_row(SHARING[0], old_us, status="failed", error="database is down")
    for hour in range(number * 50, (number + 1) * 50, 5):
        at_us = MONDAY_US - (ROUNDS * 50 - hour) * HOUR_US
        yield run_row("hourly", at_us, 100 * chance.lognormal(hour > 420, 0.05))


def news(findings: Iterable[Finding], proposed: dict[str, Finding]) -> dict[str, Finding]:
    """Return the anomalies that the leader would propose."""
    changed = {finding.id: finding for finding in findings if proposed.get(finding.id) != finding}
    proposed |= changed
    return changed


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1])
def test_findings_equal_those_from_scratch(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    history, scanner = ExportedHistory(tmp_path), AnomalyScanner(tmp_path)
    chance = np.random.default_rng(seed)
    proposed: dict[str, Finding] = {}
    expected: dict[str, Finding] = {}
    scanned: dict[int, set[JobId]] = defaultdict(set)
    for number in range(ROUNDS):
        after = history.index
        if number == 4:
            affected = (run_row("in_experiment", MONDAY_US + run * GAP_US) for run in range(85, 95))
            history.export("injections", [row | {"execution_id": row["id"]} for row in affected])
        if number == 8:
            live_paths(tmp_path, "executions")[0].unlink()  # as retention does
        if number == 9:
            monkeypatch.setattr(run_cache, "CACHED_RUNS_MAX", 700)
        history.export("executions", runs_of_round(number, chance))
        now_us = MONDAY_US + (number + 1) * RUNS_PER_ROUND * GAP_US
        request = AnomalyRequest(now_us, None if number else DIRECTORY)
        found = news(scanner.round(request), proposed)
        reference = from_scratch(tmp_path, after, now_us, scanned[now_us // HOUR_US])
        assert found == news(reference, expected), f"round {number}"
        history.record(found.values())
    assert {(finding.job_id, finding.detector) for finding in proposed.values()} >= {
        ("spiky", "duration_outlier"),
        ("slowing", "duration_outlier"),
        ("overlapping", "duration_outlier"),
        ("failing", "failure_spike"),
        ("pausing", "cadence"),
        ("hourly", "lasting_change"),
        (SHARING[0], "shared_failure"),
    }


@pytest.mark.slow
def test_a_round_reads_only_new_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    history, scanner = ExportedHistory(tmp_path), AnomalyScanner(tmp_path)
    history.export(
        "executions", (run_row(j, MONDAY_US + n * GAP_US) for n in range(50) for j in JOBS)
    )
    now_us = MONDAY_US + 50 * GAP_US
    list(scanner.round(AnomalyRequest(now_us, DIRECTORY)))

    rows_read: list[int] = []
    read = SegmentReader.runs

    def counted_read(*arguments: Any, **options: Any) -> Any:
        rows_read.append(len(table := read(*arguments, **options)))
        return table

    monkeypatch.setattr(SegmentReader, "runs", counted_read)
    history.export(
        "executions", (run_row(j, now_us, 900.0 if j == "spiky" else 10.0) for j in JOBS)
    )
    list(scanner.round(AnomalyRequest(now_us, None)))
    assert rows_read == [len(JOBS)]


def test_a_reader_lists_the_files_again_after_a_merge(tmp_path: Path) -> None:
    ExportedHistory(tmp_path).export("executions", [run_row("job", MONDAY_US)])
    with RunReader(tmp_path) as reader:
        assert reader.count() == 1
        [segment] = live_paths(tmp_path, "executions")
        segment.rename(segment.with_name("seg-1-2.parquet"))
        assert reader.run_counts(0) == [("job", 1, 1, 0, MONDAY_US, MONDAY_US)]


def test_a_cached_job_gets_an_anomaly_when_its_metric_drops_to_zero(tmp_path: Path) -> None:
    history, scanner = ExportedHistory(tmp_path), AnomalyScanner(tmp_path)

    def report(numbers: range, rows: float) -> list[Finding]:
        runs = [run_row("calm", MONDAY_US + number * GAP_US) for number in numbers]
        history.export("executions", runs)
        history.index -= 1  # a run and its metrics come from one log entry
        metrics = (run | {"execution_id": run["id"], "name": "rows", "value": rows} for run in runs)
        history.export("run_metrics", metrics)
        return list(scanner.round(AnomalyRequest(runs[-1]["scheduled_time"], DIRECTORY)))

    assert report(range(31), 1200.0) == []
    [anomaly] = report(range(31, 32), 0.0)
    assert anomaly.evidence == "rows: 0, usual is 1,200"
    history.record([anomaly])
    assert SegmentReader(tmp_path).findings() == [anomaly]


def test_a_rerun_replaces_the_metrics_of_its_fire_time(tmp_path: Path) -> None:
    history, scanner = ExportedHistory(tmp_path), AnomalyScanner(tmp_path)

    def report(numbers, rows, **columns):
        runs = [run_row("calm", MONDAY_US + number * GAP_US, **columns) for number in numbers]
        history.export("executions", runs)
        history.index -= 1  # a run and its metrics come from one log entry
        metrics = (run | {"execution_id": run["id"], "name": "rows", "value": rows} for run in runs)
        history.export("run_metrics", metrics)
        return list(scanner.round(AnomalyRequest(runs[-1]["scheduled_time"], DIRECTORY)))

    assert report(range(60), 1200.0) == []
    [anomaly] = report([30], 0.0, trigger="replay", id="exe_empty", work_key="calm@30")
    assert (anomaly.execution_id, anomaly.state) == ("exe_empty", "open")
    history.record([anomaly])
    [ended] = report([30], 1200.0, trigger="backfill", id="exe_repair")
    assert (ended.id, ended.state) == (anomaly.id, "resolved")


def scan_metric(tmp_path, values, goal):
    """Export runs that report `auc`, each as its day, its value and its columns, and scan them."""
    history = ExportedHistory(tmp_path)
    runs = [
        run_row("calm", MONDAY_US + day * DAY_US, id=f"exe_{number}", **columns)
        | {"completed_at": MONDAY_US + 9 * DAY_US + number}
        for number, (day, _, columns) in enumerate(values)
    ]
    items = [{"execution_id": run["id"], "item": run.pop("item")} for run in runs if "item" in run]
    history.export("executions", runs)
    history.index -= 1  # a run and its metrics come from one log entry
    metrics = [
        run | {"execution_id": run["id"], "name": "auc", "value": value}
        for run, (_, value, _) in zip(runs, values, strict=True)
        if value is not None
    ]
    history.export("run_metrics", metrics)
    history.export("workflow_steps", items)
    directory = replace(DIRECTORY, goals={"calm": (goal,)})
    found = AnomalyScanner(tmp_path).round(AnomalyRequest(MONDAY_US + 2 * DAY_US, directory))
    return [(each.execution_id, each.value) for each in found if each.metric == "auc"]


STEP = {"trigger": "workflow"}
FAILED, REPAIRED = {"status": "failed"}, {"trigger": "replay", "work_key": "calm@1"}


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ([(0, 0.9, {}), (1, None, FAILED), (1, 0.5, REPAIRED)], [("exe_2", 0.5)]),
        ([(0, 0.9, {"trigger": "backfill"}), (1, 0.5, {"trigger": "backfill"})], [("exe_1", 0.5)]),
        ([(1, 0.9, STEP), (1, 0.5, STEP)], [("exe_1", 0.5)]),
        ([(1, 0.5, STEP), (1, 0.9, STEP)], []),
        ([(1, 0.7, STEP | {"item": 0}), (1, 1.0, STEP | {"item": 1})], [("exe_0", 0.7)]),
        (
            [
                (1, 0.7, STEP | {"item": 0}),
                (1, 1.0, STEP | {"item": 1}),
                (1, 0.9, STEP | {"item": 0}),
            ],
            [],
        ),
    ],
    ids=["failed night", "backfill", "worse step", "better step", "one entry", "repaired entry"],
)
def test_a_bound_applies_to_the_latest_value_of_all_work(tmp_path, values, expected):
    assert scan_metric(tmp_path, values, MetricGoal(name="auc", at_least=0.8)) == expected


def test_a_repair_ends_the_anomaly_of_a_backfilled_step(tmp_path):
    history, scanner = ExportedHistory(tmp_path), AnomalyScanner(tmp_path)
    directory = replace(DIRECTORY, goals={"calm.fit": (MetricGoal(name="auc", at_least=0.8),)})

    def backfill(number, auc):
        times = {"started_at": MONDAY_US + number, "completed_at": MONDAY_US + number}
        whole = run_row("calm", MONDAY_US, id=f"exe_{number}", trigger="backfill", **times)
        fit = run_row("calm.fit", MONDAY_US, id=f"exe_fit{number}", **STEP, **times)
        history.export("executions", [fit, whole])
        history.index -= 1  # a run and its metrics come from one log entry
        history.export(
            "run_metrics", [fit | {"execution_id": fit["id"], "name": "auc", "value": auc}]
        )
        return [*scanner.round(AnomalyRequest(MONDAY_US + DAY_US, directory))]

    [anomaly] = backfill(1, 0.5)
    history.record([anomaly])
    [ended] = backfill(2, 0.9)
    assert (ended.id, ended.state) == (anomaly.id, "resolved")
