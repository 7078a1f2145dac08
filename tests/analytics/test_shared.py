"""Tests which failures of several jobs are one outage."""

from collections import defaultdict

import numpy as np
import pytest

from analytics.anomaly_groups import by_group, combined
from analytics.demo import facts
from analytics.shared_failures import shared_failures
from engine.core.clock import DAY_US, HOUR_US
from engine.history.export.reader import FailureRow
from engine.model.runs.cause import Cause
from tests.kit.demo import demo_outages

NO_DATABASE = "could not connect to server at warehouse port 5432"
JOBS = "abcdefgh"


def failure(job, at_us, line=NO_DATABASE, recovered_us=None):
    cause = Cause.of_line(line)
    return FailureRow(job, f"exe_{at_us}", at_us, cause.masked, cause.line, recovered_us)


def outages(failures, runs=30, namespaces=(), servers=()):
    failures = sorted(failures, key=lambda row: row.at_us)
    namespaces = dict.fromkeys(JOBS, "shop") | dict(namespaces)
    found = shared_failures(
        failures, defaultdict(lambda: runs), namespaces, dict(servers), 3 * DAY_US
    )
    return [combined(members) for members in by_group(found).values()]


def test_the_demo_has_one_recent_outage():
    assert demo_outages(20_783 * DAY_US, 30) == [{facts.CAUSE.name, facts.DEPENDENT.name}]


@pytest.mark.parametrize(("nights", "apart_us"), [(1, 0), (3, 0), (3, 2 * HOUR_US)])
def test_one_cause_is_one_open_anomaly_however_far_apart_jobs_start(nights, apart_us):
    failures = [
        failure(job, night * DAY_US + index * apart_us)
        for index, job in enumerate(JOBS)
        for night in range(nights)
    ]
    [outage] = outages(failures, runs=nights)
    assert outage.evidence == f"8 jobs failed: {NO_DATABASE}"
    assert (outage.state, outage.runs) == ("open", 8 * nights)


@pytest.mark.parametrize("scope", ["namespaces", "servers"])
def test_namespaces_and_servers_have_their_own_outages(scope):
    found = outages([failure(job, 0) for job in JOBS], **{scope: dict.fromkeys("abcd", "other")})
    assert [outage.runs for outage in found] == [4, 4]


def test_an_exit_status_is_no_common_cause():
    assert not outages(failure(job, 0, "exit status 1") for job in JOBS)


def test_independent_failures_are_rarely_an_outage():
    found = []
    for seed in range(50):
        fails = np.random.default_rng(seed).random((len(JOBS), 1000)) < 0.02
        failures = [
            failure(JOBS[job], at, recovered_us=at + max(1, fails[job, at:].argmin()))
            for job, at in np.argwhere(fails)
        ]
        found += outages(failures, runs=1000)
    assert not found


def test_a_stray_failure_beside_a_broken_job_is_no_outage():
    assert not outages([*(failure("a", at) for at in range(30)), failure("b", 9, recovered_us=10)])
