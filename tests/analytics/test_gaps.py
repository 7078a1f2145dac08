"""Tests that a scheduler outage is one anomaly, however many jobs missed runs."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from analytics.anomaly_detection import describe_detector, watch
from analytics.gaps import shared_gaps
from analytics.models.runs import Runs
from engine.model.finding import Finding, FindingState
from tests.kit.runs import MINUTE_US, MONDAY_US, noise

NAMES = {f"job_{number}": f"name-{number}" for number in range(12)}
SCOPES = dict.fromkeys(NAMES, "default")
BEGIN, END = MONDAY_US + 9 * 1440 * MINUTE_US, MONDAY_US + (9 * 1440 + 500) * MINUTE_US


def paused(number: int, minutes: int) -> Runs:
    """Return ten days of runs `minutes` apart, with a 500-minute gap on the last day."""
    size = 10 * 1440 // minutes
    runs = noise(number, size, every_us=minutes * MINUTE_US, fails=0.0)
    return runs.only((runs.at_us < BEGIN) | (runs.at_us >= END))


def detect_shared_gaps(numbers: range, known: list[Finding]) -> list[Finding]:
    alone = [
        anomaly
        for number in numbers
        for anomaly in watch(f"job_{number}", paused(number, (10, 30, 60)[number % 3]), 0)
        if anomaly.signal == "cadence"
    ]
    assert len(alone) == len(numbers)
    return list(shared_gaps(alone, known, NAMES, SCOPES))


def test_gap_shared_by_eleven_jobs_is_one_anomaly() -> None:
    (anomaly,) = detect_shared_gaps(range(11), [])
    assert anomaly.detector == "shared_gap"
    assert anomaly.value == 11.0
    assert anomaly.evidence.startswith("11 jobs missed their runs for 8.")
    assert BEGIN - 11 * MINUTE_US <= anomaly.first_us < anomaly.last_us <= END + 11 * MINUTE_US
    assert describe_detector(anomaly.detector)[0] == "Scheduler gap"


@pytest.mark.slow
def test_jobs_analyzed_later_join_the_shared_gap() -> None:
    (alone,) = detect_shared_gaps(range(1), [])
    assert alone.detector == "cadence"
    alone = replace(alone, state=FindingState.OPEN)
    shared, ended = detect_shared_gaps(range(1, 4), [alone])
    assert (shared.detector, shared.value) == ("shared_gap", 4.0)
    assert (ended.id, ended.state) == (alone.id, FindingState.RESOLVED)
    grown, *_ = detect_shared_gaps(range(4, 8), [shared, ended])
    assert (grown.id, grown.job_id) == (shared.id, shared.job_id)


def test_gaps_at_different_times_are_not_merged() -> None:
    first, second = paused(1, 60), paused(2, 60)
    second.at_us[:] += 3 * 1440 * MINUTE_US
    alone = [
        finding
        for name, runs in (("job_1", first), ("job_2", second))
        for finding in watch(name, runs, 0)
        if finding.signal == "cadence"
    ]
    assert np.array(
        [anomaly.detector == "cadence" for anomaly in shared_gaps(alone, [], NAMES, SCOPES)]
    ).all()


def test_each_namespace_gets_its_own_shared_gap() -> None:
    scopes = {"job_0": "red", "job_1": "red", "job_2": "blue", "job_3": "blue", "job_4": "green"}
    [gap] = [finding for finding in watch("job", paused(1, 60), 0) if finding.signal == "cadence"]
    gaps = [replace(gap, id=job, job_id=job) for job in scopes]
    red, blue, green = shared_gaps(gaps, [], NAMES, scopes)
    assert red.evidence.endswith(": name-0, name-1")
    assert blue.evidence.endswith(": name-2, name-3")
    assert red.id != blue.id
    assert green == gaps[4]
    assert list(shared_gaps(gaps[:1], [red], NAMES, scopes)) == [], "it is already reported"
