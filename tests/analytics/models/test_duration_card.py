"""Tests for the duration forecasts that users are shown, from a job's runs to a single interval."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import numpy as np
import pytest

from analytics.models.batch_finish import BatchJob, batch_finish
from analytics.models.failure_risk import RUNS_MAX
from analytics.models.past_forecasts import RUNS_NEEDED, past_durations
from analytics.models.predictions import PointForecast, duration_at
from analytics.models.runs import Runs
from analytics.models.training import duration_card
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, from_datetime, to_datetime
from engine.model.model_card import Verdict

WEEK_US = 7 * DAY_US


def steady(count: int, every_us: int, spread: float = 0.1) -> Runs:
    durations = 60_000 * np.random.default_rng(5).lognormal(0, spread, count)
    return Runs.of_values(np.arange(count) * every_us, durations)


def shown(runs: Runs, now_us: int, fire_us: int) -> PointForecast:
    forecast = duration_at(duration_card("job", runs, now_us), fire_us, runs.timezone)
    assert forecast is not None
    return forecast


def test_model_trained_during_the_day_forecasts_the_rest_of_that_day() -> None:
    runs = steady(30 * 48 + 13, 30 * MINUTE_US)
    runs.duration_ms[runs.at_us // HOUR_US % 24 == 6] *= 5
    now_us = int(runs.at_us[-1]) + 10 * MINUTE_US
    card = duration_card("job", runs, now_us)
    for fire_us in range(now_us + 20 * MINUTE_US, now_us + 2 * DAY_US, 30 * MINUTE_US):
        forecast = duration_at(card, fire_us, "UTC")
        assert forecast is not None
        expected = 300_000 if fire_us // HOUR_US % 24 == 6 else 60_000
        assert forecast.mean == pytest.approx(expected, rel=0.2)


@pytest.mark.slow
def test_interval_widens_after_an_erratic_day_and_then_narrows_again() -> None:
    runs = steady(42 * 24, HOUR_US)
    runs.duration_ms[39 * 24 : 40 * 24 : 6] *= 3
    before, after, later = (
        shown(runs.only(slice(24 * day)), day * DAY_US, day * DAY_US + 3 * HOUR_US).high
        for day in (39, 40, 42)
    )
    assert after > 150_000
    assert max(before, later) < 85_000


def test_interval_of_a_very_steady_job_is_not_lost_in_rounding() -> None:
    forecast = shown(steady(60, DAY_US, spread=0.00003), 60 * DAY_US, 60 * DAY_US)
    assert 59_990 < forecast.low < forecast.mean < forecast.high < 60_010


def test_weekly_job_is_forecast_at_its_current_level() -> None:
    runs = steady(20, WEEK_US)
    runs.duration_ms[-4:] *= 3
    forecast = shown(runs, 19 * WEEK_US + 8 * DAY_US, 22 * WEEK_US)
    assert 120_000 < forecast.low < 180_000 < forecast.high < 260_000
    card = duration_card("job", runs, 20 * WEEK_US)
    assert (card.verdict, card.metrics["tested"]) == (Verdict.BASELINE, 11)
    assert "durations changed from" in card.why


@pytest.mark.parametrize(("count", "now_weeks"), [(0, 1), (9, 9), (20, 22)])
def test_weekly_job_with_few_runs_or_no_recent_one_has_no_forecast(
    count: int, now_weeks: int
) -> None:
    card = duration_card("job", steady(count, WEEK_US), now_weeks * WEEK_US)
    assert card.verdict is Verdict.NOT_ENOUGH_DATA


@pytest.mark.slow
def test_past_forecast_is_the_one_shown_at_the_time_despite_a_later_level_shift() -> None:
    runs = steady(60, DAY_US)
    runs.duration_ms[50:] *= 5
    past = past_durations(runs, 12)
    assert [point.forecast for point in past] == [
        shown(runs.only(slice(day)), day * DAY_US, day * DAY_US) for day in range(48, 60)
    ]
    assert not past[2].is_covered, "the first slow night was a surprise"
    assert past[-1].forecast.mean == pytest.approx(300_000, rel=0.15)


def test_past_forecast_of_a_frequent_job_uses_as_many_runs_as_training_does() -> None:
    runs = steady(RUNS_NEEDED, 3 * MINUTE_US)
    (past, *_) = past_durations(runs, 1)
    midnight_us = past.forecast.at_us
    known = runs.only(runs.at_us < midnight_us).only(slice(-RUNS_MAX, None))
    assert past.forecast == shown(known, midnight_us, midnight_us)


def slow_at_month_end(until: str, days: int, every_us: int) -> Runs:
    """Return runs in New York that take one minute, and four on the last day of a month."""
    runs = steady(days * DAY_US // every_us, every_us)
    at_us = runs.at_us + from_datetime(datetime.fromisoformat(until)) - days * DAY_US
    zone = ZoneInfo("America/New_York")
    following = (to_datetime(at).astimezone(zone) + timedelta(days=1) for at in at_us.tolist())
    runs.duration_ms[[day.day == 1 for day in following]] *= 4
    return replace(runs, at_us=at_us, timezone=zone.key)


def assert_both_forecasts(runs: Runs, fire_us: int, expected_ms: float) -> None:
    """Check the duration and the batch forecast of a run."""
    forecast = shown(runs, int(runs.at_us[-1]) + 1, fire_us)
    assert forecast.mean == pytest.approx(expected_ms, rel=0.2)
    assert expected_ms / 2 < forecast.low < expected_ms < forecast.high < 2 * expected_ms
    finish = batch_finish([BatchJob(job_id="job", fires=[fire_us], count=1, runs=runs)], seed=1)
    assert finish is not None
    assert (finish.p50 - fire_us) / 1000 == pytest.approx(forecast.mean, rel=0.15)


@pytest.mark.slow
@pytest.mark.parametrize("every_us", [DAY_US, HOUR_US])
def test_slow_month_end_is_forecast_as_in_the_batch_forecast(every_us: int) -> None:
    runs = slow_at_month_end("2026-08-30T22:00-04:00", 100, every_us)
    fire_us = int(runs.at_us[-1]) + every_us
    for days_ahead, expected_ms in enumerate((60_000, 240_000, 60_000)):
        assert_both_forecasts(runs, fire_us + days_ahead * DAY_US, expected_ms)


@pytest.mark.slow
def test_month_end_in_progress_is_not_taken_for_a_level_shift() -> None:
    runs = slow_at_month_end("2026-03-31T15:00-04:00", 100, HOUR_US)
    fire_us = int(runs.at_us[-1]) + HOUR_US
    assert_both_forecasts(runs, fire_us, 240_000)
    assert_both_forecasts(runs, fire_us + DAY_US, 60_000)


def test_slow_weekday_of_a_young_job_is_forecast_as_in_the_batch_forecast() -> None:
    runs = steady(28, DAY_US)
    runs.duration_ms[::7] *= 4
    assert_both_forecasts(runs, 28 * DAY_US, 240_000)
    assert_both_forecasts(runs, 29 * DAY_US, 60_000)


def test_weekday_that_became_slow_on_a_month_end_has_a_narrow_interval() -> None:
    runs = steady(130, DAY_US, spread=0.03)
    monday_us = from_datetime(datetime.fromisoformat("2026-12-28T00:00Z"))
    runs.duration_ms[-28::7] *= 3
    runs = replace(runs, at_us=runs.at_us + monday_us - 130 * DAY_US)
    assert_both_forecasts(runs, monday_us, 180_000)


def test_card_without_a_calendar_pattern_has_the_numbers_of_earlier_releases() -> None:
    card = duration_card("job", steady(60, DAY_US), 60 * DAY_US)
    assert set(card.numbers) == {"mean", "low", "high", "slots"}
    forecast = duration_at(card, 60 * DAY_US, "Asia/Tokyo")
    assert forecast is not None
    assert forecast.mean == card.numbers["mean"][1]


@pytest.mark.parametrize(("days", "is_enough"), [(13, False), (14, True)])
def test_runs_must_span_two_weeks(days: int, is_enough: bool) -> None:
    card = duration_card("job", steady(days, DAY_US), days * DAY_US)
    assert ("over 14 days are needed" not in card.why) == is_enough
