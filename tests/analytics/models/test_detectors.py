"""Tests that anomaly detectors find planted anomalies and ignore noise."""

from __future__ import annotations

import numpy as np
import pytest

from analytics.models.detector import detectors
from analytics.models.runs import Runs
from analytics.stats.hours import hours_of_week
from analytics.stats.windows import evaluation_points
from tests.kit.runs import noise

pytestmark = pytest.mark.slow

HOUR_US = 3_600_000_000


def flagged(name: str, runs: Runs) -> list[int]:
    return [int(index) for index in np.flatnonzero(detectors.get(name)().judge(runs).flagged)]


def test_a_run_five_times_as_long_is_found() -> None:
    runs = noise(1, 400)
    runs.duration_ms[300] *= 5
    assert 300 in flagged("duration_outlier", runs)


@pytest.mark.parametrize("name", ["duration_outlier", "failure_spike", "cadence"])
def test_normal_job_is_rarely_flagged(name: str) -> None:
    count = sum(len(flagged(name, noise(seed, 2000))) for seed in range(10))
    assert count <= 2, "of 20,000 runs"


def test_an_outlier_does_not_hide_the_next_one() -> None:
    runs = noise(2, 400)
    runs.duration_ms[200:230:3] *= 40
    runs.duration_ms[300] *= 5
    assert 300 in flagged("duration_outlier", runs)


def test_always_slow_hour_is_normal() -> None:
    runs = noise(3, 4 * 672)
    hours = (runs.at_us // HOUR_US) % 24
    runs.duration_ms[hours == 2] *= 8
    last_week = range(3 * 672, 4 * 672)
    assert [k for k in flagged("duration_outlier", runs) if k in last_week] == []
    runs.duration_ms[3 * 672 + 40] *= 8  # ten in the morning
    assert 3 * 672 + 40 in flagged("duration_outlier", runs)


def test_seven_failures_of_twenty_are_too_many_and_six_are_not() -> None:
    runs = noise(4, 100, fails=0)
    runs.failed[50:56] = True
    assert flagged("failure_spike", runs) == []
    runs.failed[56] = True
    assert flagged("failure_spike", runs) == list(range(56, 70))


def test_recurring_weekend_pattern_is_not_flagged() -> None:
    runs = noise(14, 24 * 7 * 6, every_us=HOUR_US)
    weekend = hours_of_week(runs.at_us) >= 120
    runs.duration_ms[weekend] /= 3
    indexes = [index for index in flagged("duration_outlier", runs) if index >= 24 * 21]
    assert indexes == []


def test_evaluation_points_do_not_depend_on_the_window_start() -> None:
    at_us = noise(15, 600).at_us
    all_points = set(at_us[evaluation_points(at_us, 10) - 1])
    assert {*at_us[137:][evaluation_points(at_us[137:], 10) - 1]} <= all_points | {at_us[136]}


def test_cadence_flags_gaps_and_bursts_but_only_the_first_nightly_pause() -> None:
    runs = noise(7, 2000)
    day = (runs.at_us // HOUR_US) % 24
    keep = (day >= 8) & (day < 20)  # pauses each night
    keep[1000:1060] = False
    paused = runs.only(keep)
    assert flagged("cadence", paused) == [48, 488]
    paused.at_us[900:] -= 14 * 60_000_000
    assert 900 in flagged("cadence", paused)
