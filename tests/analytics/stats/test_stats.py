"""Tests of the statistics against their definitions and mathematical properties."""

from __future__ import annotations

import subprocess
import sys
from random import Random

import numpy as np
import pytest
import scipy
from hypothesis import given
from hypothesis import strategies as st

from analytics.stats.hours import hours_of_week
from analytics.stats.moments import Moments
from analytics.stats.trend import trend
from analytics.stats.windows import rolling_deviation, rolling_median
from tests.kit.moments import moments_from_values


@given(st.lists(st.floats(-1e6, 1e6), min_size=2, max_size=60))
def test_incremental_moments_match_numpy(given_values: list[float]) -> None:
    moments = moments_from_values(given_values)
    assert moments.mean == pytest.approx(np.mean(given_values), abs=1e-6)
    assert moments.deviation == pytest.approx(np.std(given_values, ddof=1), rel=1e-6, abs=1e-5)


@given(st.lists(st.lists(st.floats(-1e6, 1e6), max_size=20), max_size=6), st.randoms())
def test_merged_moments_equal_the_moments_of_all_values(
    parts: list[list[float]], chance: Random
) -> None:
    joined = Moments()
    for part in chance.sample(parts, len(parts)):
        joined = joined.merge(moments_from_values(part))
    expected = moments_from_values(value for part in parts for value in part)
    assert joined.count == expected.count
    assert joined.mean == pytest.approx(expected.mean, abs=1e-6)
    assert joined.deviation == pytest.approx(expected.deviation, rel=1e-6, abs=1e-5)


def test_variance_is_accurate_with_a_large_mean() -> None:
    assert moments_from_values([1e9 + 1, 1e9 + 2, 1e9 + 3]).variance == pytest.approx(1.0)


def test_hour_of_week_uses_the_job_time_zone() -> None:
    summer = np.array([1_783_000_000_000_000])  # 2026-07-02T13:46:40Z, a Thursday
    assert hours_of_week(summer)[0] == 3 * 24 + 13
    assert hours_of_week(summer, "Asia/Tokyo")[0] == 3 * 24 + 22


def test_noisy_trend_is_significant_and_pure_noise_is_not() -> None:
    chance = np.random.default_rng(1)
    x = np.arange(100.0)
    up = trend(x, 0.1 * x + chance.normal(0, 1, 100))
    flat = trend(x, chance.normal(0, 1, 100))
    assert up is not None
    assert flat is not None
    assert up.is_significant
    assert up.low < 0.1 < up.high
    assert not flat.is_significant
    assert trend(x[:7], x[:7]) is None


def test_outliers_do_not_change_the_slope() -> None:
    x = np.arange(100.0)
    y = 0.1 * x
    y[::10] = 1e6
    result = trend(x, y)
    assert result is not None
    assert result.slope == pytest.approx(0.1, rel=0.05)


def test_rolling_windows_use_only_earlier_values() -> None:
    values = np.array([1.0, 2.0, 3.0, 100.0])
    median = rolling_median(values, 3, 2)
    assert np.isnan(median[:2]).all()
    assert list(median[2:]) == [1.5, 2.0]
    assert np.isnan(rolling_deviation(values, median, 3, 2)[:3]).all()


@pytest.mark.parametrize("seed", range(20))
def test_trend_matches_scipy(seed: int) -> None:
    chance = np.random.default_rng(seed)
    x = np.sort(chance.normal(0, 100, int(chance.integers(8, 200))))
    y = x * chance.normal(0, 0.1) + chance.normal(0, 5, len(x))
    if seed % 2:
        x, y = np.round(x / 20), np.round(y)  # produces ties
    result = trend(x, y)
    assert result is not None
    line = scipy.stats.theilslopes(y, x)
    assert (result.slope, result.intercept, result.low, result.high) == pytest.approx(tuple(line))
    tau = scipy.stats.kendalltau(x, y, method="asymptotic")
    assert result.p_value == pytest.approx(tau.pvalue)


@pytest.mark.slow
def test_job_statistics_do_not_import_pandas_or_scipy_stats() -> None:
    rows = (
        "SELECT i AS at_us, 1.5 * i AS duration_ms, if(i % 2 = 0, NULL, 2.5) AS lateness_ms, "
        "1 AS attempts, 1 AS job_version, 'x' AS id, false AS failed FROM range(40) t(i)"
    )
    program = f"""
import duckdb, sys
from analytics.models.runs import Runs
from analytics.stats.job import job_statistics
runs = Runs.of_table(duckdb.sql("{rows}").to_arrow_table().slice(3, 20), "UTC")
job_statistics([], runs)
print(len(runs), runs.lateness_ms[:2], {{"pandas", "scipy.stats"}} & set(sys.modules))
"""
    run = [sys.executable, "-c", program]
    process = subprocess.run(run, capture_output=True, text=True, check=True)
    assert process.stdout == "20 [2.5 nan] set()\n"
