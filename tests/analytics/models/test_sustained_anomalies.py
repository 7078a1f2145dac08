"""Tests for sustained anomalies: level shifts, and hours at which a job fails."""

from __future__ import annotations

import re
from dataclasses import replace

import numpy as np
import pytest

from analytics.anomaly_detection import watch
from analytics.demo import facts
from analytics.models.detector import SUSTAINED_DETECTORS, judge
from analytics.models.runs import Runs
from engine.model.finding import Finding, FindingState
from tests.kit.demo import demo_runs
from tests.kit.past import demo_job_runs
from tests.kit.runs import noise

pytestmark = pytest.mark.slow

HOUR_US = 3_600_000_000
DAY_US = 24 * HOUR_US
END = 20_783 * DAY_US  # 2026-11-26T00:00:00Z


def hourly(seed: int, days: int = 60, **options: float) -> Runs:
    return noise(seed, 24 * days, every_us=HOUR_US, **options)  # type: ignore[arg-type]


def slower(runs: Runs, since: int, until: int | None = None, factor: float = 1.5) -> Runs:
    durations = runs.duration_ms.copy()
    durations[since:until] *= factor
    return replace(runs, duration_ms=durations)


def changes(runs: Runs, known: list[Finding] | None = None) -> list[Finding]:
    anomalies = watch("job_1", runs, int(runs.at_us[-1]), known=known or ())
    return [anomaly for anomaly in anomalies if anomaly.detector == "lasting_change"]


def head(runs: Runs, size: int) -> Runs:
    return runs.only(slice(0, size))


@pytest.mark.parametrize("seed", range(5))
def test_slowdown_by_half_is_reported_with_its_date_and_stays_open(seed: int) -> None:
    runs = slower(hourly(seed), 24 * 30)
    (early,) = changes(head(runs, 24 * 33))
    (late,) = changes(runs)
    assert early.state is late.state is FindingState.OPEN
    assert abs(late.first_us - runs.at_us[24 * 30]) < DAY_US
    assert re.match(r"Duration: 1\.0 to 1\.[456] s, since \d+ (Janu|Febru)ary\Z", late.evidence)
    assert early.first_us <= late.last_us, "so that the machine knows the same episode"
    assert late.first_us <= early.last_us


@pytest.mark.parametrize(
    ("day", "factor", "levels"), [(4, 3, "1.0 to 3.0 s"), (6, 1 / 3, "1.0 to 0.3 s")]
)
def test_change_in_the_first_week_has_its_real_levels_and_date(
    day: int, factor: float, levels: str
) -> None:
    runs = slower(hourly(6, days=30, fails=0.0), 24 * day, factor=factor)
    (change,) = changes(runs)
    assert change.first_us == runs.at_us[24 * day]
    assert change.evidence == f"Duration: {levels}, since {5 + day} January"


@pytest.mark.parametrize(
    ("factor", "levels", "day"), [(1.33, "1.0 to 1.6 s", 20), (3, "1.2 to 3.6 s", 32)]
)
def test_an_earlier_step_counts_if_it_is_much_of_the_change(factor, levels, day) -> None:
    runs = hourly(0, days=45, fails=0.0)
    runs = replace(runs, duration_ms=np.random.default_rng(0).normal(1000, 20, len(runs)))
    (change,) = changes(slower(slower(runs, 24 * 20, factor=1.2), 24 * 32, factor=factor))
    assert change.evidence.startswith(f"Duration: {levels}")
    assert abs(change.first_us - runs.at_us[24 * day]) < 5 * DAY_US


def test_slowdown_of_a_weekly_job_is_reported_and_resolved() -> None:
    runs = slower(noise(7, 20, every_us=7 * DAY_US, fails=0.0), 12, 17, factor=4)
    (opened,) = changes(head(runs, 15))
    assert (opened.state, opened.first_us) == (FindingState.OPEN, runs.at_us[12])
    (over,) = changes(runs, [opened])
    assert over.state is FindingState.RESOLVED


def test_level_shift_resolves_when_the_duration_recovers() -> None:
    runs = slower(hourly(1), 24 * 30, 24 * 56)
    (opened,) = changes(head(runs, 24 * 50))
    (over,) = changes(runs, [opened])
    assert (over.state, over.by) == (FindingState.RESOLVED, "analyst")
    assert " until " in over.evidence
    assert changes(runs) == [], "what came and went unseen is not told"


def test_accepted_level_becomes_the_baseline() -> None:
    runs = slower(hourly(2, days=90), 24 * 30)
    (opened,) = changes(head(runs, 24 * 50))
    accepted = replace(opened, state=FindingState.RESOLVED, by="ada")
    assert changes(runs, [accepted]) == []
    (second,) = changes(slower(runs, 24 * 80), [accepted])
    assert second.first_us > accepted.last_us
    assert re.match(r"Duration: 1\.[456] to 2\.[1234] s, since \d+ March\Z", second.evidence)


def test_shift_older_than_the_window_resolves_against_its_original_baseline() -> None:
    runs = slower(hourly(3, days=90), 24 * 30)
    (opened,) = changes(head(runs, 24 * 50))
    later = runs.only(slice(24 * 55, None))
    assert changes(later, [opened]) == []
    (over,) = changes(slower(later, 0, factor=1 / 1.5), [opened])
    assert (over.id, over.state) == (opened.id, FindingState.RESOLVED)


def test_the_durations_of_failed_runs_are_left_out() -> None:
    runs = noise(4, 400, fails=0.0)
    runs.failed[[300, 310, 320]] = True
    runs.duration_ms[[300, 310, 320]] = 0.0
    judged = judge("duration_outlier", runs)
    assert np.isnan(judged.score[[300, 310, 320]]).all()
    assert not judged.flagged.any()
    assert [anomaly for anomaly in watch("job_1", runs, 0) if anomaly.signal != "failures"] == []


def test_failing_hour_is_an_anomaly_until_it_recovers() -> None:
    runs = hourly(5, fails=0.005)
    at_three = (runs.at_us // HOUR_US) % 24 == 3
    runs.failed[at_three & (runs.at_us >= runs.at_us[24 * 40])] = True
    (opened,) = (
        anomaly for anomaly in watch("job_1", runs, 0) if anomaly.detector == "failing_hour"
    )
    assert opened.state is FindingState.OPEN
    assert opened.evidence.startswith("03:00 to 04:00 UTC: 20 of 20 runs failed since ")
    cured = runs.failed.copy()
    cured[at_three & (runs.at_us >= runs.at_us[24 * 50])] = False
    (over,) = (
        anomaly
        for anomaly in watch("job_1", replace(runs, failed=cured), 0, known=[opened])
        if anomaly.detector == "failing_hour"
    )
    assert over.state is FindingState.RESOLVED


def test_two_unusual_hours_every_day_are_not_anomalies() -> None:
    job = facts.BEST_HOUR.name
    runs = demo_runs(job, END)
    anomalies = [anomaly for anomaly in watch(job, runs, END) if anomaly.signal == "duration"]
    assert anomalies == []


def test_demo_weekends_are_not_a_sustained_change() -> None:
    job = facts.WEEKEND.name
    anomalies = [
        anomaly
        for anomaly in watch(job, demo_runs(job, END), END)
        if anomaly.detector in SUSTAINED_DETECTORS
    ]
    assert anomalies == []


def test_demo_drift_is_reported() -> None:
    job = facts.DRIFT.name
    (anomaly,) = watch(job, demo_job_runs(job, END), END)
    assert (anomaly.detector, anomaly.state) == ("lasting_change", "open")
    assert anomaly.evidence == "Duration: 2.0 to 3.1 min, since 4 October"
    began = END - (facts.DAYS - facts.DRIFT_FROM_DAY) * DAY_US
    assert abs(anomaly.first_us - began) < 4 * DAY_US
    assert anomaly.value > anomaly.high, "the latest runs are not as usual"


def test_evenly_spread_failures_are_not_a_failing_hour() -> None:
    for seed in range(10):
        assert judge("failing_hour", hourly(seed, fails=0.3)).lasting == ()
