"""Trains the forecast and risk models, turning run history into model cards.

The functions are pure: the app reads the history and proposes the cards. Each card explains why its
model is used, why the baseline is used instead, or why there is no prediction.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.models.baseline import find_baseline
from analytics.models.duration_model import fit_duration_model
from analytics.models.failure_risk import ALGORITHM, EVENTS_MIN, numbers_of, train_and_validate
from analytics.models.failure_risk import RUNS_MIN as RISK_RUNS_MIN
from analytics.models.forecast.back_test import POINTS_MIN, Forecast
from analytics.models.forecast.duration import (
    DAYS_MIN,
    DurationGrid,
    duration_forecast,
    duration_grid,
)
from analytics.models.forecast.infrequent import RUNS_MIN, typical_duration
from analytics.models.forecast.load import DAY, HOURS_MIN, WEEK, HourlySeries, load_forecast
from analytics.models.risk_features import RiskOutcome, features_of_runs
from analytics.models.runs import Runs
from analytics.models.withdrawal import recent_risk_loss
from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId, model_id
from engine.model.model_card import ModelCard, ModelKind, Verdict

STEPS_CLUSTER: Final = 14 * DAY
STEPS_JOB: Final = WEEK
POINTS_MAX: Final = 336
DAYS_AHEAD: Final = 14
STALE_US: Final = 7 * DAY_US
"""No forecast is made if nothing has run for this long."""
STALE_GAPS: Final = 2
"""An infrequent job's durations are forecast until it has not run for this many usual intervals."""
DIGITS: Final = 4
DURATION_DIGITS: Final = 6
"""Significant digits of a forecast duration. A steady job varies by less than a thousandth."""
BASELINE_NAMES: Final = {
    "seasonal_naive": "a repeat of the previous season",
    "median": "the median of the last 200 values",
    "slot_mean": "the mean for each hour",
}


def cluster_cards(runs: HourlySeries, busy: HourlySeries, now_us: Instant) -> Iterator[ModelCard]:
    """Train the cluster's hourly load models, one for run counts and one for busy seconds."""
    yield _load_card(ModelKind.LOAD_RUNS, "", runs, now_us)
    yield _load_card(ModelKind.LOAD_BUSY, "", busy, now_us)


def job_cards(
    job_id: JobId, busy: HourlySeries, runs: Runs, now_us: Instant
) -> Iterator[ModelCard]:
    """Train one job's models: load, duration, failure risk and slow-run risk."""
    yield _load_card(ModelKind.LOAD_BUSY, job_id, busy, now_us)
    yield duration_card(job_id, runs, now_us)
    scaled = find_baseline(runs).at_current_level(runs)
    for kind, outcome in ((ModelKind.FAILS, RiskOutcome.FAILS), (ModelKind.SLOW, RiskOutcome.SLOW)):
        yield _risk_card(kind, outcome, job_id, scaled, now_us)


def _load_card(kind: ModelKind, job_id: JobId, hours: HourlySeries, now_us: Instant) -> ModelCard:
    size = len(hours.values)
    since_us, until_us = (hours.since_us, hours.until_us) if size else (0, 0)
    steps = STEPS_JOB if job_id else STEPS_CLUSTER
    prediction = None
    reason = f"not enough data: {size} hours of history, {HOURS_MIN} are needed"
    if size and until_us < now_us - STALE_US:
        reason = "not enough data: nothing has run for a week"
    else:
        prediction = load_forecast(hours, steps, thorough=not job_id)
    return ModelCard(
        id=model_id(job_id, kind.value, now_us),
        kind=kind,
        job_id=job_id,
        trained_at=now_us,
        since_us=since_us,
        until_us=until_us,
        rows=size,
        algorithm=prediction.method if prediction else "",
        verdict=_verdict(prediction),
        why=_explain_forecast(prediction) if prediction else reason,
        metrics=_metrics(prediction) if prediction else {},
        numbers=_forecast_numbers(prediction) if prediction else {},
    )


def duration_card(job_id: JobId, runs: Runs, now_us: Instant) -> ModelCard:
    """Train a job's duration forecast, on its successful runs converted to ordinary ones.

    The forecast begins with the UTC day of the card's `until_us`. Its values are ordinary
    durations, and `duration_at` applies the calendar pattern that is stored with them.
    """
    model = fit_duration_model(runs)
    scaled, pattern = model.as_ordinary(runs).only(runs.succeeded), model.pattern
    card = ModelCard(
        id=model_id(job_id, ModelKind.DURATION.value, now_us),
        kind=ModelKind.DURATION,
        job_id=job_id,
        trained_at=now_us,
        since_us=0,
        until_us=0,
        rows=len(runs),
        algorithm="",
        verdict=Verdict.NOT_ENOUGH_DATA,
        why=f"not enough data: {RUNS_MIN} successful runs over {DAYS_MIN} days are needed",
    )
    days = scaled.at_us // DAY_US
    if len(scaled) < RUNS_MIN or days[-1] - days[0] + 1 < DAYS_MIN:
        return card
    usual_gap_us = float(np.median(np.diff(np.unique(days)))) * DAY_US
    if now_us - int(runs.at_us[-1]) > max(STALE_US, STALE_GAPS * usual_gap_us):
        return replace(card, why="not enough data: the job has not run for a week or more")
    card = replace(card, since_us=int(scaled.at_us[0]), until_us=int(scaled.at_us[-1]))
    slots = duration_grid(scaled)
    card = _with_slot_forecast(card, slots) if slots else _with_typical_duration(card, scaled)
    card = replace(card, numbers=card.numbers | pattern.numbers())
    if (ratio := pattern.by_week.max() / pattern.by_week.min()) > 1:
        effect = f"it is adjusted for hours or weekdays on which runs take up to {ratio:.2f} times"
        card = replace(card, why=f"{card.why}; {effect} as long as on others")
    if pattern.month_end != 1:
        effect = f"runs take {pattern.month_end:.2f} times as long on the last day of a month"
        card = replace(card, why=f"{card.why}; {effect}")
    if shift := model.baseline.describe_shift():
        return replace(
            card, why=f"{card.why}; {shift}, so earlier runs were scaled to the new level"
        )
    return card


def _with_slot_forecast(card: ModelCard, slots: DurationGrid) -> ModelCard:
    prediction = duration_forecast(slots, min(DAYS_AHEAD, POINTS_MAX // len(slots.minutes)))
    return replace(
        card,
        since_us=slots.first_day * DAY_US,
        rows=int(np.isfinite(slots.values).sum()),
        algorithm=prediction.method,
        verdict=_verdict(prediction),
        why=_explain_forecast(prediction),
        metrics=_metrics(prediction),
        numbers=_forecast_numbers(prediction, DURATION_DIGITS)
        | {"slots": _json_numbers(slots.minutes)},
    )


def _with_typical_duration(card: ModelCard, runs: Runs) -> ModelCard:
    typical = typical_duration(runs.duration_ms)
    days = min(POINTS_MAX, 1 + max(0, card.trained_at - card.until_us) // DAY_US + DAYS_AHEAD)
    values = {"mean": typical.median, "low": typical.low, "high": typical.high}
    return replace(
        card,
        rows=len(runs),
        algorithm="median",
        verdict=Verdict.BASELINE,
        why=(
            f"the forecast is the median of recent runs, because a model needs {POINTS_MIN} runs "
            "and runs on most days"
        ),
        metrics={"coverage": round(typical.coverage, 4), "tested": float(typical.tested)},
        numbers={
            name: _json_numbers(np.full(days, value), DURATION_DIGITS)
            for name, value in values.items()
        }
        | {"slots": [0.0]},
    )


def _risk_card(
    kind: ModelKind, outcome: RiskOutcome, job_id: JobId, runs: Runs, now_us: Instant
) -> ModelCard:
    features = features_of_runs(runs, outcome)
    tested = train_and_validate(features.table, features.labels)
    events = int(features.labels.sum())
    outcome_text = "failed" if outcome is RiskOutcome.FAILS else "were slow or late"
    verdict, metrics, numbers = Verdict.NOT_ENOUGH_DATA, dict[str, float](), {}
    reason = (
        f"not enough data: {events} of {len(runs)} runs {outcome_text}; the model needs "
        f"{RISK_RUNS_MIN} runs, including {EVENTS_MIN} with this outcome and {EVENTS_MIN} "
        "without"
    )
    if tested:
        verdict = Verdict.SHOWN if tested.beats_base else Verdict.NOT_SHOWN
        beats = "beats" if tested.beats_base else "does not clearly beat"
        reason = (
            f"the model's Brier score of {tested.brier:.4f} {beats} the base rate's "
            f"{tested.base_brier:.4f}, on {tested.runs} runs that came after its training "
            "data"
        )
        if tested.beats_base and (loss := recent_risk_loss(features.table, features.labels)):
            verdict, reason = Verdict.NOT_SHOWN, loss
        metrics = {
            "brier": round(tested.brier, 6),
            "base_brier": round(tested.base_brier, 6),
            "base_rate": round(tested.base_rate, 6),
            "tested": float(tested.runs),
        }
        habits = {
            "hours": _json_numbers(features.time_effects.hours),
            "weekdays": _json_numbers(features.time_effects.weekdays),
        }
        numbers = numbers_of(tested) | habits
    return ModelCard(
        id=model_id(job_id, kind.value, now_us),
        kind=kind,
        job_id=job_id,
        trained_at=now_us,
        since_us=int(runs.at_us[0]) if len(runs) else 0,
        until_us=int(runs.at_us[-1]) if len(runs) else 0,
        rows=len(runs),
        algorithm=ALGORITHM if tested else "",
        verdict=verdict,
        why=reason,
        metrics=metrics,
        numbers=numbers,
    )


def _verdict(prediction: Forecast | None) -> Verdict:
    if prediction is None:
        return Verdict.NOT_ENOUGH_DATA
    return Verdict.SHOWN if prediction.beats_naive else Verdict.BASELINE


def _explain_forecast(prediction: Forecast) -> str:
    if prediction.naive_mase == 0.0:
        return "the history repeats exactly, so the forecast repeats the previous season"
    floor = BASELINE_NAMES[prediction.baseline]
    scores = f"MASE {prediction.mase:.2f} against {prediction.naive_mase:.2f}"
    if prediction.beats_naive:
        return f"the weighted mean of all methods beats the best baseline, {floor}: {scores}"
    return (
        f"the forecast uses the best baseline, {floor}, because no blend of methods beat it: "
        f"{scores}"
    )


def _metrics(prediction: Forecast) -> dict[str, float]:
    return {
        "mase": round(prediction.mase, 4),
        "naive_mase": round(prediction.naive_mase, 4),
        "coverage": round(prediction.coverage, 4),
        "tested": float(prediction.tested),
        "period": float(prediction.period),
    }


def _forecast_numbers(prediction: Forecast, digits: int = DIGITS) -> dict[str, list[float]]:
    return {
        "mean": _json_numbers(prediction.mean, digits),
        "low": _json_numbers(prediction.low, digits),
        "high": _json_numbers(prediction.high, digits),
    }


def _json_numbers(
    values: NDArray[np.float64] | NDArray[np.int64], digits: int = DIGITS
) -> list[float]:
    """Round values to significant digits for JSON, replacing NaN and infinity with 0."""
    return [float(f"{value:.{digits}g}") if np.isfinite(value) else 0.0 for value in values]
