"""Tests that nightly and weekly jobs get their anomalies without months of history."""

from __future__ import annotations

import numpy as np
import pytest

from analytics.anomaly_detection import watch
from analytics.models.detector import judge
from analytics.models.runs import Runs
from engine.core.clock import DAY_US
from engine.model.finding import Finding
from tests.kit.runs import noise

WEEK_US = 7 * DAY_US


def latest(runs: Runs, end: int | None = None) -> list[Finding]:
    runs = runs.only(slice(end))
    return watch("job", runs, int(runs.at_us[-1]))


def test_failed_nights_are_one_anomaly_from_the_second_night() -> None:
    runs = noise(1, 97, every_us=DAY_US, fails=0)
    runs.failed[85:] = True
    assert latest(runs, 86) == []
    [second], [fifth], [twelfth] = latest(runs, 87), latest(runs, 90), latest(runs)
    assert second.id == fifth.id == twelfth.id
    assert fifth.evidence == "5 consecutive failures; 0 of the 85 runs before failed"
    assert twelfth.evidence.startswith("12 consecutive failures")


@pytest.mark.parametrize(("fails_every", "needed"), [(1000, 2), (20, 3), (8, 4)])
def test_a_job_that_fails_more_often_needs_a_longer_streak(fails_every: int, needed: int) -> None:
    runs = noise(1, 206, every_us=DAY_US, fails=0)
    runs.failed[1:195:fails_every] = runs.failed[200:] = True
    assert np.argmax(judge("failure_spike", runs).flagged) == 199 + needed


def test_a_streak_is_normal_for_a_job_that_fails_half_the_time() -> None:
    runs = noise(1, 105, every_us=DAY_US, fails=0)
    runs.failed[:80:2] = runs.failed[100:] = True
    assert not judge("failure_spike", runs).flagged[100:].any()


def steady_nights(count: int) -> Runs:
    runs = noise(1, count, every_us=DAY_US, fails=0)
    runs.duration_ms[:] = 600_000 * (runs.duration_ms / 1000) ** 0.25  # within about 5 %
    return runs


def test_an_outlier_ends_when_it_turns_out_to_be_a_slowdown() -> None:
    runs = steady_nights(66)
    runs.duration_ms[60:] *= 3
    [outlier] = latest(runs, 61)
    slowdown, ended = watch("job", runs, int(runs.at_us[-1]), known=[outlier])
    assert (slowdown.detector, slowdown.state) == ("lasting_change", "open")
    assert (ended.id, ended.state) == (outlier.id, "resolved")
    assert ended.note == "part of a lasting change"


@pytest.mark.parametrize("weekdays", [[0], [5, 6]])
def test_a_weekly_pattern_is_normal_from_its_third_week(weekdays: list[int]) -> None:
    runs = steady_nights(92)
    runs.duration_ms[np.isin(np.arange(92) % 7, weekdays)] *= 4
    assert latest(runs) == []
    runs.duration_ms[86] *= 4  # a Wednesday
    runs.duration_ms[91] = 6_000_000  # a Monday that is far slower than the others
    [outlier] = latest(runs)
    assert (outlier.first_us, outlier.last_us) == (*runs.at_us[[86, 91]],)
    assert outlier.runs == 2


def test_a_slow_week_is_not_a_weekly_pattern() -> None:
    runs = steady_nights(92)
    runs.duration_ms[[*range(72, 79), 91]] *= 4
    assert [outlier.first_us for outlier in latest(runs)] == [runs.at_us[91]]


def test_a_weekly_job_gets_a_failure_streak_in_the_third_week() -> None:
    runs = noise(1, 13, every_us=WEEK_US, fails=0)
    runs.failed[10:] = True
    [anomaly] = latest(runs)
    assert anomaly.evidence.startswith("3 consecutive failures")


def test_a_weekly_job_gets_a_large_slowdown_at_once() -> None:
    runs = noise(1, 11, every_us=WEEK_US, fails=0)
    runs.duration_ms[:] = 600_000 * (runs.duration_ms / 1000) ** 0.25  # within about 5 %
    runs.duration_ms[-1] *= 3
    assert [anomaly.detector for anomaly in latest(runs)] == ["duration_outlier"]


def test_a_weekly_job_gets_a_single_missed_run() -> None:
    runs = noise(1, 12, every_us=WEEK_US, fails=0)
    assert [anomaly.detector for anomaly in latest(runs.only(np.arange(12) != 10))] == ["cadence"]


@pytest.mark.parametrize("first_day", range(5))
def test_weekends_are_not_missed_runs(first_day: int) -> None:
    runs, days = noise(1, 40, every_us=DAY_US, fails=0), np.arange(40)
    assert not judge("cadence", runs.only((days % 7 < 5) & (days >= first_day))).flagged.any()


@pytest.mark.slow
def test_noise_in_short_histories_gives_under_one_anomaly_per_thousand_runs() -> None:
    jobs = [noise(seed, 40, every_us=(DAY_US, WEEK_US)[seed % 2]) for seed in range(200)]
    assert sum(len(watch("job", runs, 0)) for runs in jobs) < 8
