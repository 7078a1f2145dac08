"""What lasts: a new level until it is back or accepted, and an hour at which a job fails."""

from __future__ import annotations

import re
from dataclasses import replace

import numpy as np
import pytest

from analytics.anomaly_detection import watch
from analytics.models.detector import judge
from analytics.models.runs import Runs
from engine.model.finding import Finding, FindingState
from tests.kit.runs import noise

pytestmark = pytest.mark.slow

HOUR_US = 3_600_000_000
DAY_US = 24 * HOUR_US


def hourly(seed: int, days: int = 60, **how: float) -> Runs:
    return noise(seed, 24 * days, every_us=HOUR_US, **how)  # type: ignore[arg-type]


def slower(runs: Runs, since: int, until: int | None = None, factor: float = 1.5) -> Runs:
    durations = runs.duration_ms.copy()
    durations[since:until] *= factor
    return replace(runs, duration_ms=durations)


def changes(runs: Runs, known: list[Finding] | None = None) -> list[Finding]:
    told = watch("job_1", runs, int(runs.at_us[-1]), known=known or ())
    return [one for one in told if one.detector == "lasting_change"]


def head(runs: Runs, size: int) -> Runs:
    return runs.only(slice(0, size))


@pytest.mark.parametrize("seed", range(5))
def test_half_as_long_again_is_told_with_its_day_and_stays_open(seed: int) -> None:
    runs = slower(hourly(seed), 24 * 30)
    (early,) = changes(head(runs, 24 * 33))
    (late,) = changes(runs)
    assert early.state is late.state is FindingState.OPEN
    assert abs(late.first_us - runs.at_us[24 * 30]) < DAY_US
    assert re.match(r"1\.0 to 1\.[456] s, since \d+ (Janu|Febru)ary\Z", late.evidence)
    assert early.first_us <= late.last_us, "so that the machine knows the same episode"
    assert late.first_us <= early.last_us


def test_it_ends_when_the_duration_is_back() -> None:
    runs = slower(hourly(1), 24 * 30, 24 * 56)
    (told,) = changes(head(runs, 24 * 50))
    (over,) = changes(runs, [told])
    assert (over.state, over.by) == (FindingState.RESOLVED, "analyst")
    assert " until " in over.evidence
    assert changes(runs) == [], "what came and went unseen is not told"


def test_a_level_that_somebody_accepted_is_the_usual_one() -> None:
    runs = slower(hourly(2, days=90), 24 * 30)
    (told,) = changes(head(runs, 24 * 50))
    accepted = replace(told, state=FindingState.RESOLVED, by="ada")
    assert changes(runs, [accepted]) == []
    (again,) = changes(slower(runs, 24 * 80), [accepted])
    assert again.first_us > accepted.last_us
    assert re.match(r"1\.[456] to 2\.[1234] s, since \d+ March\Z", again.evidence)


def test_what_began_before_anybody_looks_ends_by_what_was_usual_then() -> None:
    runs = slower(hourly(3, days=90), 24 * 30)
    (told,) = changes(head(runs, 24 * 50))
    later = runs.only(slice(24 * 55, None))
    assert changes(later, [told]) == []
    (over,) = changes(slower(later, 0, factor=1 / 1.5), [told])
    assert (over.id, over.state) == (told.id, FindingState.RESOLVED)


def test_the_durations_of_failed_runs_are_left_out() -> None:
    runs = noise(4, 400, fails=0.0)
    runs.failed[[300, 310, 320]] = True
    runs.duration_ms[[300, 310, 320]] = 0.0
    judged = judge("duration_outlier", runs)
    assert np.isnan(judged.score[[300, 310, 320]]).all()
    assert not judged.flagged.any()
    assert [one for one in watch("job_1", runs, 0) if one.signal != "failures"] == []


def test_a_job_that_fails_at_one_hour_is_a_finding_until_it_does_not() -> None:
    runs = hourly(5, fails=0.005)
    at_three = (runs.at_us // HOUR_US) % 24 == 3
    runs.failed[at_three & (runs.at_us >= runs.at_us[24 * 40])] = True
    (told,) = (one for one in watch("job_1", runs, 0) if one.detector == "failing_hour")
    assert told.state is FindingState.OPEN
    assert told.evidence.startswith("03:00 to 04:00: 20 of 20 runs failed since ")
    cured = runs.failed.copy()
    cured[at_three & (runs.at_us >= runs.at_us[24 * 50])] = False
    (over,) = (
        one
        for one in watch("job_1", replace(runs, failed=cured), 0, known=[told])
        if one.detector == "failing_hour"
    )
    assert over.state is FindingState.RESOLVED


def test_failures_at_any_hour_are_no_habit_of_one() -> None:
    for seed in range(10):
        assert judge("failing_hour", hourly(seed, fails=0.3)).lasting == ()
