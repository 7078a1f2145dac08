"""Forecasts a time series with a blend of methods, validated by a rolling-origin backtest.

The history is cut at several origins. At each one, every method forecasts from the earlier values
and is compared with the actual values. The final forecast is a weighted mean of the methods on the
model scale, because the single best method often wins by luck. The earlier origins determine the
weights. The later origins, which played no part in that choice, measure the accuracy (MASE against
a baseline) and the coverage of intervals that are derived from the errors known at each of them.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from analytics.models.forecast.intervals import interval_offsets
from analytics.models.forecast.methods import baseline_methods, models
from analytics.stats.arrays import Floats

ORIGINS: Final = 16
PAST_SHARE_MIN: Final = 0.5
"""Approximate minimum fraction of the series that lies before the first backtest origin."""
POINTS_MIN: Final = 40
"""Minimum series length that leaves enough history before the first backtest origin."""
BASELINE_SWITCH_RATIO: Final = 0.9
"""Another baseline replaces the median only if its error is below this fraction of the median's."""
BLEND: Final = "blend"
WEIGHT_DECAY: Final = 10.0
"""Decay of blend weights: an error 10% above the best gives about a third of the best's weight."""
WEIGHT_MIN: Final = 0.01
ERROR_MAX: Final = 1e100
"""Error assigned when a method gives no forecast or there are no actual values."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Series:
    """A time series with evenly spaced values, oldest first.

    Attributes:
        values: the measurements, non-negative if `is_positive`. Missing values are NaN and are
            ignored when methods are selected and scored.
        periods: the possible season lengths in steps, or (1,) for no seasonality.
        in_log: whether the series is modeled as log(1 + value), as durations are.
        is_positive: whether negative values are impossible.
        samples: if each value summarizes several measurements, one of those for each value. The
            intervals then describe single measurements, which vary more than their summaries.
        is_bursty: whether unusual values come in bursts. See `interval_offsets`.
    """

    values: Floats
    periods: tuple[int, ...] = (1,)
    in_log: bool = False
    is_positive: bool = True
    samples: Floats | None = None
    is_bursty: bool = False

    def to_model_scale(self, values: Floats) -> Floats:
        """Convert values from their original unit to the scale on which they are modeled."""
        return np.log1p(values) if self.in_log else values

    def from_model_scale(self, values: Floats) -> Floats:
        """Convert values from the model scale back to their original unit."""
        original = np.expm1(np.minimum(values, 700.0)) if self.in_log else values
        return np.maximum(0.0, original) if self.is_positive else original


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Forecast:
    """Forecast values with prediction intervals and backtest results.

    Attributes:
        method: `BLEND`, or the name of the baseline if that is used instead.
        period: the season length, in steps, of the method with the highest weight.
        beats_naive: whether the blend beat the baseline on the later origins. If not, the baseline
            is used.
        baseline: the baseline that the blend had to beat: the median, unless another is clearly
            better.
        mase: the blend's mean absolute scaled error on the later origins. 1 equals the in-sample
            error of the naive forecast.
        naive_mase: the same measure for the baseline.
        coverage: the fraction of actual values at the later origins that fell inside the 90%
            intervals.
        tested: the number of values on which `coverage` is based.
    """

    method: str
    period: int
    beats_naive: bool
    baseline: str
    mase: float
    naive_mase: float
    coverage: float
    tested: int
    mean: Floats
    low: Floats
    high: Floats


def origins_of(length: int, horizon: int) -> list[int]:
    """Return a backtest's cutoff points, earliest first and one forecast horizon apart if possible.

    >>> origins_of(1344, 24)[:2], origins_of(1344, 24)[-1], origins_of(100, 4)[0]
    ([960, 984], 1320, 51)
    """
    spare_steps = int(length * (1 - PAST_SHARE_MIN)) - horizon
    apart = min(max(1, spare_steps // (ORIGINS - 1)), horizon)
    return [length - horizon - apart * back for back in range(ORIGINS - 1, -1, -1)]


def forecast(series: Series, steps: int, *, horizon: int, thorough: bool = True) -> Forecast:
    """Forecast a series, weighting each method by its accuracy in a backtest.

    Args:
        series: at least `POINTS_MIN` values. The caller reports if there are too few.
        steps: the number of values to forecast.
        horizon: how many steps ahead the backtest forecasts, if the history is long enough.
        thorough: whether to also try the slow methods.
    """
    values = series.to_model_scale(series.values)
    ahead = min(horizon, len(values) // 4)
    origins = origins_of(len(values), ahead)
    actual = np.stack([values[origin : origin + ahead] for origin in origins])
    first = origins[0]

    rules = baseline_methods(first, series.periods)
    methods = [*rules, *models(first, series.periods, thorough=thorough)]
    predicted = np.array(
        [[method.forecast(values[:origin], ahead) for origin in origins] for method in methods]
    )
    choosing, measuring = slice(0, ORIGINS // 2), slice(ORIGINS // 2, None)
    errors = _errors(series, predicted[:, choosing], actual[choosing])
    baseline = _best_baseline(errors[: len(rules)])
    both = np.stack([np.tensordot(_weights(errors), predicted, axes=1), predicted[baseline]])
    scale = _mase_scale(series.values[:first], series.periods[0])
    mase, naive_mase = (
        _mase(float(error), scale)
        for error in _errors(series, both[:, measuring], actual[measuring])
    )
    beats = mase < naive_mase
    weights = (
        _weights(_errors(series, predicted, actual)) if beats else np.eye(len(methods))[baseline]
    )
    selected = both[0 if beats else 1]
    if series.samples is not None:
        samples = series.to_model_scale(series.samples)
        actual = np.stack([samples[origin : origin + ahead] for origin in origins])
    residuals = actual - selected
    ends = np.array(origins) + ahead
    offsets = [
        interval_offsets(residuals[ends <= origin], ahead, is_bursty=series.is_bursty)
        for origin in origins[measuring]
    ]
    low, high = selected[measuring] + np.stack(offsets, axis=1)
    later = np.isfinite(actual[measuring])
    inside = ((actual[measuring] >= low - 1e-9) & (actual[measuring] <= high + 1e-9))[later]
    mean = np.zeros(steps)
    for index in np.flatnonzero(weights):
        mean += weights[index] * methods[index].forecast(values, steps)
    below, above = interval_offsets(residuals, steps, is_bursty=series.is_bursty)
    return Forecast(
        method=BLEND if beats else methods[baseline].name,
        period=methods[int(np.argmax(weights))].period,
        beats_naive=beats,
        baseline=methods[baseline].name,
        mase=mase,
        naive_mase=naive_mase,
        coverage=float(inside.mean()) if inside.size else 0.0,
        tested=int(inside.size),
        mean=series.from_model_scale(mean),
        low=series.from_model_scale(mean + below),
        high=series.from_model_scale(mean + above),
    )


def _errors(series: Series, predicted: Floats, actual: Floats) -> Floats:
    """Return each forecasting method's mean absolute error, ignoring missing actual values."""
    has_actual = np.isfinite(actual)
    if not has_actual.any():
        return np.full(len(predicted), ERROR_MAX)
    apart = np.abs(series.from_model_scale(predicted) - series.from_model_scale(actual))[
        :, has_actual
    ]
    return np.asarray(np.fmin(apart.mean(axis=1), ERROR_MAX))


def _best_baseline(errors: Floats) -> int:
    """Return the index of the best baseline forecast, or 0 unless it clearly beats the first."""
    best = int(np.argmin(errors))
    return best if errors[best] < BASELINE_SWITCH_RATIO * errors[0] else 0


def _weights(errors: Floats) -> Floats:
    """Return blend weights that sum to 1 and decrease with each method's relative error.

    The first method, the median, starts with as much weight as all others together, so that noise
    is not mistaken for a pattern.
    """
    weights = np.exp(-WEIGHT_DECAY * (errors / max(float(errors.min()), 1e-9) - 1))
    weights[0] *= len(errors) - 1
    weights[weights < WEIGHT_MIN * weights.sum()] = 0.0
    return np.asarray(weights / weights.sum())


def _mase_scale(past: Floats, period: int) -> float:
    """Return the in-sample error of the seasonal naive forecast (Hyndman and Koehler, 2006)."""
    apart = np.abs(past[period:] - past[:-period])
    differences = apart[np.isfinite(apart)]
    return float(differences.mean()) if len(differences) else 0.0


def _mase(error: float, scale: float) -> float:
    """Return the mean absolute scaled error.

    If the history repeats exactly, the result is 0 for a perfect forecast and 1e6 otherwise.
    """
    if scale > 0:
        return min(error / scale, 1e6)
    return 0.0 if error == 0 else 1e6
