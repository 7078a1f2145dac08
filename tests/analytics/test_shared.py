"""Tests that correlated failures of several jobs are reported as one anomaly."""

from __future__ import annotations

import numpy as np

from analytics.demo import facts
from analytics.shared_failures import BIN_US, Failure, shared_failures
from engine.core.clock import DAY_US, MINUTE_US
from tests.kit.demo import demo_failures

END = 20_783 * DAY_US  # 2026-11-26T00:00:00Z
DAYS = 30


def shop(names: dict[str, str]) -> dict[str, str]:
    """Put all jobs into one namespace."""
    return dict.fromkeys(names, "shop")


def test_ledger_outage_is_one_anomaly_naming_the_host_and_both_jobs() -> None:
    failures, rates, names = demo_failures(END, DAYS)
    ((finding, jobs),) = shared_failures(failures, rates, names, END, shop(names))
    assert jobs == {facts.CAUSE.name, facts.DEPENDENT.name}
    assert finding.evidence.startswith("ledger.internal: ledger-sync and payments-sync failed")
    day, minute, length = facts.OUTAGES[-1]
    assert finding.first_us == END - (facts.DAYS - day) * DAY_US + minute * MINUTE_US
    assert finding.runs == 2 * length // 15


def test_independent_failures_are_not_correlated() -> None:
    names = {f"job_{number}": f"job-{number}" for number in range(10)}
    rates = dict.fromkeys(names, 0.02)
    for seed in range(50):
        chance = np.random.default_rng(seed)
        failures = [
            Failure(job, f"exe_{job}_{index}", int(index) * BIN_US, "HTTP 500", "target.example")
            for job in names
            for index in np.flatnonzero(chance.random(1000) < rates[job])
        ]
        assert list(shared_failures(failures, rates, names, END, shop(names))) == []


def test_always_failing_jobs_are_not_correlated() -> None:
    names = {"job_a": "a", "job_b": "b"}
    failures = [
        Failure(job, f"exe_{job}_{index}", index * BIN_US, "HTTP 500", "target.example")
        for job in names
        for index in range(100)
    ]
    assert list(shared_failures(failures, dict.fromkeys(names, 1.0), names, END, shop(names))) == []


def test_host_outage_names_the_host_and_its_jobs() -> None:
    names = {"job_a": "a", "job_b": "b", "job_c": "c"}
    failures = [
        Failure(job, f"exe_{job}_{index}", index * BIN_US, "HTTP 503", "shop.example")
        for job in names
        for index in range(100, 104)
    ]
    ((finding, _),) = shared_failures(
        failures, dict.fromkeys(names, 0.01), names, 104 * BIN_US, shop(names)
    )
    assert finding.evidence == "shop.example: a, b and c failed together, 12 runs in 60.0 min"
    assert finding.state == "open"


def test_each_namespace_gets_its_own_shared_failure() -> None:
    names = {f"{team}{number}": f"{team}-{number}" for team in ("red", "blue") for number in "12"}
    namespaces = {job: job[:-1] for job in names}
    failures = [
        Failure(job, f"exe_{job}_{index}", index * BIN_US, "HTTP 503", "shop.example")
        for job in names
        for index in range(100, 104)
    ]
    found = list(shared_failures(failures, dict.fromkeys(names, 0.01), names, END, namespaces))
    assert sorted(sorted(jobs) for _, jobs in found) == [["blue1", "blue2"], ["red1", "red2"]]
    assert len({finding.id for finding, _ in found}) == 2


def test_jobs_with_different_targets_are_grouped_by_their_cause() -> None:
    names = {"job_a": "a", "job_b": "b", "job_c": "c"}
    failures = [
        Failure(job, f"exe_{job}_{index}", index * BIN_US, "cannot write <path>: disk full", job)
        for job in names
        for index in range(100, 104)
    ]
    ((finding, _),) = shared_failures(failures, dict.fromkeys(names, 0.01), names, END, shop(names))
    assert finding.evidence.startswith("cannot write <path>: disk full: a, b and c failed together")
