"""Tests for forecasts of series with seasonality, trends, noise and gaps."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from analytics.models.forecast.back_test import Series, forecast, origins_of
from analytics.models.forecast.duration import duration_forecast, duration_grid, step_of
from analytics.models.forecast.load import HourlySeries, fill_outages, hourly_series, load_forecast
from analytics.models.runs import Runs
from engine.core.clock import DAY_US, HOUR_US
from tests.kit.runs import MONDAY_US

MINUTE_US = 60_000_000


def daily(days: int, seed: int = 1, noise: float = 3.0) -> np.ndarray:
    chance = np.random.default_rng(seed)
    hours = np.arange(24 * days)
    values = 100 + 40 * np.sin(2 * np.pi * hours / 24) + noise * chance.standard_normal(len(hours))
    return np.maximum(0.0, values)


def test_noisy_daily_season_is_forecast_by_the_slot_mean() -> None:
    result = forecast(Series(values=daily(28), periods=(24,)), 48, horizon=24, thorough=False)
    assert result.baseline == "slot_mean", "of pure noise around a season the mean is the best"
    assert result.mase < 1.1 * result.naive_mase
    truth = 100 + 40 * np.sin(2 * np.pi * np.arange(48) / 24)
    assert np.abs(result.mean - truth).mean() < 3.0
    assert 0.8 <= result.coverage <= 1.0
    assert (result.low <= result.mean).all()
    assert (result.mean <= result.high).all()


@pytest.mark.slow
def test_random_walk_is_forecast_as_well_as_by_its_last_value() -> None:
    chance = np.random.default_rng(4)
    walk = 500 + np.cumsum(chance.standard_normal(300))
    result = forecast(Series(values=walk, periods=(1,)), 5, horizon=5)
    assert result.mase > 0.9 * result.naive_mase
    assert result.method == ("blend" if result.beats_naive else "seasonal_naive")


def test_noisy_wandering_level_is_forecast_by_a_blend() -> None:
    chance = np.random.default_rng(3)
    level = 500 + np.cumsum(chance.standard_normal(400))
    values = level + 5 * chance.standard_normal(400)
    result = forecast(Series(values=values, periods=(1, 7)), 7, horizon=7, thorough=False)
    assert (result.method, result.beats_naive) == ("blend", True)
    assert result.mean == pytest.approx(level[-1], abs=5)


def test_median_is_used_when_there_is_no_test_data() -> None:
    values = np.where(np.arange(60) < 25, 100.0, np.nan)
    result = forecast(Series(values=values), 5, horizon=5, thorough=False)
    assert (result.method, result.tested) == ("median", 0)
    assert list(result.mean) == [100.0] * 5


def test_baseline_is_used_when_the_past_repeats_exactly() -> None:
    result = forecast(Series(values=np.tile(np.arange(24.0), 20), periods=(24,)), 24, horizon=24)
    assert (result.method, result.naive_mase, result.beats_naive) == ("seasonal_naive", 0.0, False)
    assert list(result.mean) == list(np.arange(24.0))


def test_backtest_does_not_see_data_after_an_origin() -> None:
    values = daily(28)
    original = forecast(Series(values=values, periods=(24,)), 24, horizon=24, thorough=False)
    spoiled = values.copy()
    spoiled[-24:] = 0.0  # the last origin's day, so only the errors there grow
    altered = forecast(Series(values=spoiled, periods=(24,)), 24, horizon=24, thorough=False)
    assert altered.naive_mase > original.naive_mase
    assert altered.baseline == original.baseline  # chosen by the earlier origins


@given(st.integers(40, 3000), st.integers(1, 200))
def test_origins_leave_enough_training_and_test_data(length: int, horizon: int) -> None:
    ahead = min(horizon, length // 4)
    origins = origins_of(length, ahead)
    assert origins == sorted(set(origins))
    assert origins[0] >= length // 4
    assert origins[-1] == length - ahead


def test_load_forecast_needs_two_weeks_of_data() -> None:
    assert load_forecast(HourlySeries(first=0, values=daily(13)), 24, thorough=False) is None
    assert load_forecast(HourlySeries(first=0, values=daily(14)), 24, thorough=False) is not None


def test_current_hour_is_excluded_and_empty_hours_are_zero() -> None:
    series = hourly_series(np.array([10, 13, 14]), np.array([1.0, 2.0, 9.0]), 14 * HOUR_US + 1)
    assert (series.first, list(series.values)) == (10, [1.0, 0.0, 0.0, 2.0])
    assert (series.since_us, series.until_us) == (10 * HOUR_US, 14 * HOUR_US)


def test_outage_is_filled_in_but_a_quiet_night_is_not() -> None:
    busy = daily(20)
    still = busy.copy()
    still[200:212] = 0.0
    assert list(fill_outages(still)[200:212]) == list(busy[32:44])
    nightly = np.tile([0.0] * 20 + [5.0] * 4, 20)
    assert list(fill_outages(nightly)) == list(nightly)


def runs_at(minutes: list[int], days: int, took_ms: list[float]) -> Runs:
    chance = np.random.default_rng(2)
    times_us = [MONDAY_US + day * DAY_US + m * MINUTE_US for day in range(days) for m in minutes]
    values = np.tile(took_ms, days) * chance.lognormal(0, 0.1, len(times_us))
    return Runs.of_values(np.array(times_us, dtype=np.int64), values)


def test_a_slow_hour_is_expected_to_be_slow_again() -> None:
    slots = duration_grid(runs_at([120, 780], 40, [90_000.0, 30_000.0]))
    assert slots is not None
    assert list(slots.minutes) == [120, 780]
    result = duration_forecast(slots, 7)
    night, noon = result.mean[0], result.mean[1]
    assert night == pytest.approx(90_000, rel=0.15)
    assert noon == pytest.approx(30_000, rel=0.15)
    fire = MONDAY_US + 41 * DAY_US + 780 * MINUTE_US
    assert step_of(slots.minutes, slots.first_day + slots.days - 1, fire) == 5


def test_interval_holds_single_runs_of_a_job_with_many_runs_in_each_slot() -> None:
    runs = runs_at(list(range(0, 1440, 5)), 15, [1000.0] * 288)
    slots = duration_grid(runs.only(slice(14 * 288)))
    assert slots is not None
    result, actual = duration_forecast(slots, 1), runs.duration_ms[-288:].reshape(24, 12).T
    assert 0.85 < ((result.low[24:] <= actual) & (actual <= result.high[24:])).mean() < 0.98


def test_missing_day_is_nan_and_too_few_days_give_no_grid() -> None:
    runs = runs_at([60], 45, [1000.0])
    mask = np.arange(45) != 12
    slots = duration_grid(Runs.of_values(runs.at_us[mask], runs.duration_ms[mask]))
    assert slots is not None
    assert slots.days == 45
    assert list(np.flatnonzero(np.isnan(slots.values))) == [12]
    assert duration_grid(runs_at([60], 39, [1000.0])) is None
    assert duration_grid(runs_at(list(range(0, 1440, 60)), 13, [1000.0] * 24)) is None
    assert duration_grid(Runs.of_values(np.zeros(0, dtype=np.int64), np.zeros(0))) is None


def test_only_days_with_runs_are_scored_and_the_new_level_is_forecast() -> None:
    weekdays = runs_at([60], 100, [1000.0])
    mask = np.arange(100) % 7 < 5
    took = np.where(np.arange(100) < 85, 1.0, 3.0) * weekdays.duration_ms
    slots = duration_grid(Runs.of_values(weekdays.at_us[mask], took[mask]))
    assert slots is not None
    result = duration_forecast(slots, 7)
    assert result.mean == pytest.approx(3000, rel=0.15)
    # Eight later origins of a week each, five days of which had a run.
    assert result.tested == 40


def test_noise_is_forecast_by_its_median_ignoring_failed_runs() -> None:
    runs = runs_at([60], 100, [1000.0])
    runs.failed[::9] = True
    runs.duration_ms[::9] = 0.0
    slots = duration_grid(runs)
    assert slots is not None
    assert np.isfinite(slots.values).sum() == 88
    result = duration_forecast(slots, 7)
    assert result.mean == pytest.approx(1000, rel=0.05)
    assert result.baseline == "median"
