"""A scheduler that stood still is one finding, whoever misses runs and whenever that is seen."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from analytics.anomaly_detection import describe_detector, watch
from analytics.gaps import shared_gaps
from analytics.models.runs import Runs
from engine.model.finding import Finding, FindingState
from tests.kit.runs import MINUTE_US, MONDAY_US, noise

NAMES = {f"job_{number}": f"name-{number}" for number in range(12)}
BEGIN, END = MONDAY_US + 9 * 1440 * MINUTE_US, MONDAY_US + (9 * 1440 + 500) * MINUTE_US


def paused(number: int, minutes: int) -> Runs:
    """A job that ran every so many minutes for ten days, but for 500 minutes of the last."""
    size = 10 * 1440 // minutes
    runs = noise(number, size, every_us=minutes * MINUTE_US, fails=0.0)
    return runs.only((runs.at_us < BEGIN) | (runs.at_us >= END))


def told(numbers: range, known: list[Finding]) -> list[Finding]:
    alone = [
        one
        for number in numbers
        for one in watch(f"job_{number}", paused(number, (10, 30, 60)[number % 3]), 0)
        if one.signal == "cadence"
    ]
    assert len(alone) == len(numbers)
    return list(shared_gaps(alone, known, NAMES))


def test_one_gap_of_eleven_jobs_is_one_finding() -> None:
    (one,) = told(range(11), [])
    assert one.detector == "shared_gap"
    assert one.value == 11.0
    assert one.evidence.startswith("11 jobs missed their runs for 8.")
    assert BEGIN - 11 * MINUTE_US <= one.first_us < one.last_us <= END + 11 * MINUTE_US
    assert describe_detector(one.detector)[0] == "Scheduler gap"


def test_jobs_that_are_seen_later_join_it() -> None:
    (alone,) = told(range(1), [])
    assert alone.detector == "cadence"
    alone = replace(alone, state=FindingState.OPEN)
    shared, ended = told(range(1, 4), [alone])
    assert (shared.detector, shared.value) == ("shared_gap", 4.0)
    assert (ended.id, ended.state) == (alone.id, FindingState.RESOLVED)
    grown, *_ = told(range(4, 8), [shared, ended])
    assert (grown.id, grown.job_id) == (shared.id, shared.job_id)


def test_gaps_at_other_times_stay_apart() -> None:
    one, other = paused(1, 60), paused(2, 60)
    other.at_us[:] += 3 * 1440 * MINUTE_US
    alone = [
        finding
        for name, runs in (("job_1", one), ("job_2", other))
        for finding in watch(name, runs, 0)
        if finding.signal == "cadence"
    ]
    assert np.array([one.detector == "cadence" for one in shared_gaps(alone, [], NAMES)]).all()
