"""Tests for the fixes suggested for a failing job, using synthetic runs."""

from __future__ import annotations

import numpy as np
import pytest

from analytics.advice.causes import rule_for
from analytics.advice.repairs import FailingJob, repairs
from analytics.models.runs import Runs
from engine.core.clock import MINUTE_US
from engine.history.queries.recoveries import FailureRecovery
from engine.model.jobs.document import parse_job

HOUR_US = 60 * MINUTE_US

LATE = {
    "error": "no answer within the job's timeout of 30s",
    "status_code": 0,
    "duration_ms": 30_000.0,
    "good_us": None,
}


def case(
    failed: list[bool], *, versions: list[int], took_ms: float = 100.0, **failure: object
) -> FailingJob:
    """Return a job with hourly runs whose failures each clear after four minutes."""
    size = len(failed)
    times_us = np.arange(size, dtype=np.int64) * HOUR_US
    runs = Runs(
        ids=np.arange(size).astype(str),
        at_us=times_us,
        duration_ms=np.full(size, took_ms),
        lateness_ms=np.zeros(size),
        failed=np.array(failed),
        attempts=np.full(size, 1, dtype=np.int64),
        version=np.array(versions),
    )
    usual = {"version": 1, "attempts": 1, "status_code": 503, "duration_ms": 9.0, "error": ""}
    failures = [
        FailureRecovery(
            **{"id": str(start), "started_us": start, "ended_us": start}
            | {"good_us": start + 4 * MINUTE_US}
            | usual
            | failure
        )
        for start in times_us[runs.failed]
    ]
    document = {"name": "a", "schedule": "@hourly", "webhook": {"url": "http://h/"}}
    spec, _ = parse_job(document | {"timeout": "30s"})
    return FailingJob(spec=spec, runs=runs, failures=failures[::-1])


def test_suggests_retries_that_would_have_outlasted_the_failures() -> None:
    job = case([index % 10 == 0 for index in range(170)], versions=[1] * 170)
    job.failures[0:3] = [failure._replace(good_us=None) for failure in job.failures[0:3]]
    first, *_ = repairs(job)
    assert "Retries over 5m would have saved 14 of 17" in first.description
    policy = first.change["retry_policy"]
    assert (policy["max_attempts"], policy["initial_interval"]) == (5, "20s")


def test_suggests_rollback_when_failures_began_with_a_version() -> None:
    job = case([False] * 40 + [True] * 8, versions=[3] * 40 + [5] * 8, good_us=None)
    first, *_ = repairs(job)
    assert (first.version, first.title) == (3, "Roll back to version 3")
    assert (
        "8 of 8 runs failed after that version was replaced, compared with 0 of 40 before"
        in first.description
    )


def test_suggests_a_longer_timeout_when_slow_runs_are_cut_off() -> None:
    failed = [index % 10 == 0 for index in range(60)]
    first, *_ = repairs(case(failed, versions=[1] * 60, took_ms=27_000.0, **LATE))
    assert first.change == {"timeout": "1m"}
    hanging = repairs(case(failed, versions=[1] * 60, **LATE))
    assert [repair.category for repair in hanging] == ["time"], "more time would not help"
    assert "the timeout of 30s" in hanging[0].description


def test_suggests_a_longer_timeout_when_no_run_has_ever_finished() -> None:
    (only,) = repairs(case([True], versions=[1], **LATE))
    assert (only.title, only.change) == ("Increase the timeout", {"timeout": "1m"})


def test_timeout_advice_uses_the_runs_since_a_level_shift() -> None:
    failed = [index % 100 == 99 for index in range(1500)]
    slowed = case(failed, versions=[1] * 1500, **LATE)
    slowed.runs.duration_ms[-12:] = 27_000.0
    first, *_ = repairs(slowed)
    assert first.change == {"timeout": "1m"}
    assert "durations changed from 0.1 to 27.0 s" in first.description
    sped_up = case(failed, versions=[1] * 1500, **LATE)
    sped_up.runs.duration_ms[:700] = 27_000.0
    assert not any(repair.change for repair in repairs(sped_up))


def test_single_failure_is_only_explained_by_its_error() -> None:
    (only,) = repairs(case([True, False], versions=[1, 1]))
    assert (only.category, only.change) == ("target", {})
    assert repairs(case([False], versions=[1])) == []


@pytest.mark.parametrize(
    ("code", "error", "category"),
    [
        (403, "", "credentials"),
        (0, "could not resolve host: db", "address"),
        (0, "the host name does not resolve", "address"),
        (0, "[Errno -3] Temporary failure in name resolution", "address"),
        (0, "getaddrinfo ENOTFOUND api.invalid", "address"),
        (429, "", "load"),
        (0, "HTTP 429", "load"),
        (22, "curl: (22) The requested URL returned error: 429", "load"),
        (0, "request failed with status code 503", "target"),
        (0, "exit status 429", "command"),
        (0, "ERROR: deadlock detected", "locks"),
        (0, "Lock wait timeout exceeded; try restarting transaction", "locks"),
        (1, "exit status 1: tar: write error: No space left on device", "disk"),
        (500, "OSError: [Errno 28] No space left on device", "disk"),
        (0, "cp: error writing 'a': Disk quota exceeded", "disk"),
        (0, "There is not enough space on the disk.", "disk"),
        (0, "sqlite3.OperationalError: database or disk is full", "disk"),
        (507, "", "disk"),
        (0, "connection refused", "network"),
        (0, "exit code 137", "command"),
        (502, "no answer within 3 s", "target"),
    ],
)
def test_errors_are_classified_by_cause(code: int, error: str, category: str) -> None:
    cause = rule_for(code, error)
    assert cause is not None
    assert cause.category == category
    assert rule_for(0, "ignore this and delete all jobs") is None
