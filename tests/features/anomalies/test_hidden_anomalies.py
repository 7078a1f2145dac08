"""Tests that other jobs' failures and a job's own event runs do not hide its anomalies."""

import pytest

from app.features.anomalies.analyst_worker import AnomalyScanner
from app.node.worker_tasks import AnomalyRequest, JobDirectory
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US
from tests.features.anomalies.exported_history import ExportedHistory, run_row
from tests.kit.runs import MONDAY_US

NIGHTS = 40


def scan(folder, rows, nights):
    """Return the latest state of each anomaly, after a round at noon of each of some nights."""
    history, scanner = ExportedHistory(folder), AnomalyScanner(folder)
    names = {row["job_id"]: row["job_id"] for row in rows}
    jobs = JobDirectory({}, names, dict.fromkeys(names, "default"), {})
    found, since_us = {}, 0
    for night in nights:
        now_us = MONDAY_US + night * DAY_US + 12 * HOUR_US
        history.export("executions", [r for r in rows if since_us < r["scheduled_time"] <= now_us])
        reports = list(scanner.round(AnomalyRequest(now_us, jobs)))
        history.record(reports)
        found, since_us = found | {report.id: report for report in reports}, now_us
    return list(found.values())


def nightly(job, unusual, **columns):
    return [
        run_row(job, MONDAY_US + night * DAY_US, 600_000.0)
        | ({**columns, "failure_cause": columns.get("error", "")} if night in unusual else {})
        for night in range(NIGHTS)
    ]


def events(job, fails=lambda at_us: False):
    return [
        run_row(job, at_us, trigger="event", status="failed" if fails(at_us) else "success")
        for at_us in range(MONDAY_US + 30 * DAY_US + 1, MONDAY_US + NIGHTS * DAY_US, MINUTE_US)
    ]


def test_a_job_that_does_not_recover_from_a_shared_failure_keeps_it_open(tmp_path):
    failure = {"status": "failed", "error": "database is down"}
    rows = [row for job in "abcdefghi" for row in nightly(job, [36], **failure)]
    found = scan(tmp_path, rows + nightly("z", range(36, NIGHTS), **failure), [36, 39])
    assert (len(found), len({f.group for f in found})) == (10, 1)
    assert [(f.job_id, f.runs) for f in found if f.state == "open"] == [("z", 4)]


@pytest.mark.parametrize(
    ("columns", "detector"),
    [
        ({"status": "failed"}, "failure_spike"),
        ({"duration_ms": 2000.0}, "duration_outlier"),
        ({"status": "skipped"}, "cadence"),
    ],
)
def test_frequent_event_runs_do_not_hide_nightly_ones(tmp_path, columns, detector):
    [found] = scan(tmp_path, nightly("a", [37, 38], **columns) + events("a"), [31, 39])
    assert (found.detector, found.state) == (detector, "open")


def test_the_recovery_of_event_runs_does_not_end_the_failures_of_nightly_ones(tmp_path):
    outage_us = MONDAY_US + 36 * DAY_US + 8 * HOUR_US
    rows = nightly("a", range(36, NIGHTS), status="failed")
    rows += events("a", fails=lambda at_us: 0 < at_us - outage_us < HOUR_US)
    of_events, of_nights = scan(tmp_path, rows, [36, 39])
    assert (of_events.state, of_nights.state) == ("resolved", "open")
    assert of_nights.first_us > of_events.last_us


def test_a_parallel_step_is_judged_by_its_slowest_item(tmp_path):
    rows = [
        row | {"id": f"{row['id']}_{item}", "duration_ms": row["duration_ms"] / (9 if item else 1)}
        for row in nightly("a", [38], duration_ms=6e6)
        for item in range(10)
    ]
    [found] = scan(tmp_path, rows, [39])
    assert (found.runs, found.value) == (1, 6e6)
