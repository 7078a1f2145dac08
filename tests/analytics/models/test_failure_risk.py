"""Tests that failure risk is calibrated, finds planted patterns and ignores noise."""

from __future__ import annotations

import json
from dataclasses import replace

import numpy as np
import pytest

from analytics.models.failure_risk import Weights, fit, numbers_of, risk_factors, train_and_validate
from analytics.models.risk_features import (
    COLUMNS,
    RiskOutcome,
    describe_feature,
    features_of_next_run,
    features_of_runs,
)
from analytics.models.runs import Runs
from analytics.stats.hours import hours_of_week
from tests.kit.runs import MINUTE_US, noise

pytestmark = pytest.mark.slow

HOUR_US = 60 * MINUTE_US


def bad_hour(seed: int = 3, share: float = 0.6) -> Runs:
    """An hourly job that fails at 14:00 more often than not."""
    runs = noise(seed, 2000, every_us=HOUR_US, fails=0.01)
    chance = np.random.default_rng(seed)
    in_bad_hour = hours_of_week(runs.at_us) % 24 == 14
    return replace(runs, failed=runs.failed | (in_bad_hour & (chance.random(len(runs)) < share)))


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("share", [0.02, 0.1, 0.3])
def test_model_does_not_beat_the_base_rate_on_noise(seed: int, share: float) -> None:
    for outcome in RiskOutcome:
        features = features_of_runs(noise(seed, 1000, fails=share), outcome)
        tested = train_and_validate(features.table, features.labels)
        assert tested is None or not tested.beats_base


def test_bad_hour_is_predicted_and_explained() -> None:
    runs = bad_hour()
    features = features_of_runs(runs, RiskOutcome.FAILS)
    tested = train_and_validate(features.table, features.labels)
    assert tested is not None
    assert tested.beats_base
    assert tested.brier < 0.8 * tested.base_brier
    last_day = int(runs.at_us[-1]) // (24 * HOUR_US) * 24 * HOUR_US
    bad, good = (last_day + hour * HOUR_US + 24 * HOUR_US for hour in (14, 5))
    rows = [features_of_next_run(runs, features.time_effects, time_us) for time_us in (bad, good)]
    probabilities = tested.weights.probabilities(np.stack(rows))
    assert probabilities[0] > 0.35
    assert probabilities[1] < 0.05
    first = risk_factors(tested.weights, rows[0], 14)[0]
    assert first.weight > 0
    assert first.text == "it happens more often from 14:00 to 15:00"


def test_probabilities_are_calibrated() -> None:
    features = features_of_runs(bad_hour(5), RiskOutcome.FAILS)
    tested = train_and_validate(features.table, features.labels)
    assert tested is not None
    assert sum(tested.counts) == tested.runs
    error = sum(
        count * abs(predicted - observed)
        for predicted, observed, count in zip(
            tested.predicted, tested.observed, tested.counts, strict=True
        )
    )
    assert error / tested.runs < 0.03


def test_consecutive_failures_are_predicted_from_the_previous_run() -> None:
    runs = noise(9, 2000, fails=0.0)
    failed = np.zeros(2000, dtype=bool)
    for begin in range(60, 2000, 100):
        failed[begin : begin + 12] = True
    features = features_of_runs(replace(runs, failed=failed), RiskOutcome.FAILS)
    tested = train_and_validate(features.table, features.labels)
    assert tested is not None
    assert tested.beats_base
    assert tested.brier < 0.4 * tested.base_brier


def test_features_do_not_use_the_current_or_later_runs() -> None:
    runs = bad_hour()
    features = features_of_runs(runs, RiskOutcome.FAILS)
    changed = replace(
        runs,
        failed=np.concatenate((runs.failed[:1500], ~runs.failed[1500:])),
        duration_ms=np.concatenate((runs.duration_ms[:1500], 9 * runs.duration_ms[1500:])),
    )
    changed_features = features_of_runs(changed, RiskOutcome.FAILS)
    assert np.array_equal(features.table[:1501], changed_features.table[:1501])


def test_next_run_features_match_training_features() -> None:
    runs = bad_hour()
    cut = 1400
    before = replace(
        runs,
        **{
            name: getattr(runs, name)[:cut]
            for name in (
                *("ids", "at_us", "duration_ms", "lateness_ms", "failed", "attempts", "version"),
            )
        },
    )
    row = features_of_next_run(
        before, features_of_runs(before, RiskOutcome.FAILS).time_effects, int(runs.at_us[cut])
    )
    assert np.allclose(row, features_of_runs(runs, RiskOutcome.FAILS).table[cut])


def test_no_model_is_trained_on_too_little_data() -> None:
    for runs in (noise(1, 50, fails=0.5), noise(1, 1000, fails=0.0)):
        features = features_of_runs(runs, RiskOutcome.FAILS)
        assert train_and_validate(features.table, features.labels) is None
    none = features_of_runs(noise(1, 300, fails=0.0), RiskOutcome.FAILS)
    assert fit(none.table, none.labels) is None


def test_model_round_trips_through_json() -> None:
    features = features_of_runs(bad_hour(), RiskOutcome.FAILS)
    tested = train_and_validate(features.table, features.labels)
    assert tested is not None
    numbers = json.loads(json.dumps(numbers_of(tested)))
    restored = Weights.of_numbers(numbers).probabilities(features.table)
    assert np.allclose(restored, tested.weights.probabilities(features.table), atol=1e-3)


def test_every_feature_has_a_description() -> None:
    for column in COLUMNS:
        assert describe_feature(column, 1.0, 30)
        assert describe_feature(column, 0.0, 30)
