"""Tests that the detector chosen for a job does not flag its regular pattern."""

from __future__ import annotations

import numpy as np
import pytest

from analytics.anomaly_detection import seed_of, watch
from analytics.demo import facts
from analytics.models.selection import SUSTAINED_DETECTORS, best_detector, regularity
from engine.core.clock import DAY_US
from tests.kit.demo import demo_runs
from tests.kit.past import demo_job_runs
from tests.kit.runs import noise

END = 20_783 * DAY_US  # 2026-11-26T00:00:00Z
HOUR_US = 3_600_000_000


@pytest.mark.slow
def test_two_unusual_hours_every_day_are_not_anomalies() -> None:
    job = facts.BEST_HOUR.name
    runs = demo_runs(job, END)
    assert best_detector(runs, seed_of(job)) == "duration_seasonal"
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
    assert anomaly.evidence == "2.0 to 3.1 min, since 4 October"
    began = END - (facts.DAYS - facts.DRIFT_FROM_DAY) * DAY_US
    assert abs(anomaly.first_us - began) < 4 * DAY_US
    assert anomaly.value > anomaly.high, "the latest runs are not as usual"


def test_flags_at_one_hour_every_day_are_regular_and_scattered_ones_are_not() -> None:
    runs = noise(1, 960)
    hours = (runs.at_us // HOUR_US) % 24
    assert regularity(runs, hours == 14) == 1.0
    assert regularity(runs, np.arange(960) % 97 == 5) == 0.0
    assert regularity(runs, np.zeros(960, dtype=np.bool_)) == 0.0


def test_permanent_change_is_not_a_regular_pattern() -> None:
    runs = noise(2, 960)
    assert regularity(runs, np.arange(960) >= 600) == 0.0
