"""Finds the runs that an anomaly is about, for its chart and its list of runs."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from analytics.anomaly_detection import runs_needed
from analytics.feedback import FAILING_HOUR, STALE_DETECTORS, anomaly_type, is_sustained
from analytics.models.detector import current_name, examined_series, judge
from analytics.models.runs import Runs
from app.features.anomalies.schemas import AnomalyRuns
from app.features.anomalies.scoring import with_settings
from engine.core.clock import HOUR_US, rfc3339
from engine.history.readable import Readable, fetch_all, read_job_metrics, read_job_runs
from engine.history.storage.sqlfiles import sql
from engine.model.finding import Finding
from engine.model.jobs.job import Job

LISTED_MAX: Final = 1_000


def affected_runs(history: Readable, finding: Finding, job: Job | None) -> AnomalyRuns:
    """Return an anomaly's runs, and the failures of its period by hour in its job's time zone."""
    last_us = finding.last_us
    if is_sustained(finding):  # it is dated by the first run of each hour
        last_us += HOUR_US - 1 - last_us % HOUR_US
    parameters = {
        "job": finding.job_id,
        "first": finding.first_us,
        "last": last_us,
        "zone": job.spec.timezone if job else "UTC",
        "kind": _filter_kind(finding),
        "outliers": _outliers(history, finding, job),
        "run": finding.execution_id,
        "most": LISTED_MAX,
    }
    hours = fetch_all(history, sql("anomaly_runs"), parameters)
    latest = sorted((run for *_, runs in hours for run in runs), reverse=True)[:LISTED_MAX]
    return {
        "total": sum(affected for *_, affected, _ in hours),
        "runs": [
            {
                "execution_id": run_id,
                "scheduled_time": rfc3339(at_us),
                "status": status,
                "duration_ms": duration_ms,
                "error": error or "",
                "cause_line": cause_line or "",
            }
            for at_us, run_id, status, duration_ms, error, cause_line in latest
        ],
        "hours": [
            {"hour": hour, "runs": runs, "failed": failed} for hour, runs, failed, *_ in hours
        ],
    }


def _filter_kind(finding: Finding) -> str:
    if finding.detector == FAILING_HOUR:
        return "hour"
    if is_sustained(finding) or finding.detector in STALE_DETECTORS:
        return "level"
    if anomaly_type(finding) == "failures":
        return "failures"
    return "listed"


def _outliers(history: Readable, finding: Finding, job: Job | None) -> list[str]:
    """Return the IDs of the runs that the chart of an outlier flags."""
    name = current_name(finding.detector)
    if name != "duration_outlier":
        return []
    with history.cursor() as db:
        jobs, most, until_us = [finding.job_id], runs_needed(), finding.last_us
        if finding.metric:
            table = read_job_metrics(db, jobs, most, metric=finding.metric, until_us=until_us)
        else:
            table = read_job_runs(db, jobs, most, scheduled_only=False, until_us=until_us)
    runs = replace(Runs.of_table(table, job.spec.timezone if job else "UTC"), metric=finding.metric)
    [runs] = examined_series(name, with_settings(runs, job, ()))
    is_affected = judge(name, runs).flagged | (runs.at_us == finding.first_us)
    return list(map(str, runs.ids[is_affected]))
