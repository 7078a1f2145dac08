"""Forecasting methods: simple baselines, level plus season, and statsmodels' methods.

Each method is fitted only to the history that it is given. Values may be missing (NaN), except for
the statsmodels methods.
"""

from __future__ import annotations

import warnings
from dataclasses import dataclass, field
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from analytics.stats.arrays import Floats
from analytics.stats.seasonality import group_medians

# statsmodels takes seconds to import, and a node that only displays forecasts never fits a model.
# It is therefore imported inside the functions that need it.


TREND_POINTS_MAX: Final = 400
"""Longest series for which a damped trend is fitted. Longer ones would take seconds."""

SEASONS_MIN: Final = 3
"""Minimum number of complete seasons of history needed to fit a seasonal model."""

JUMP_SHARE: Final = 10
"""STL smooths at intervals of a tenth of its window and interpolates linearly in between."""


MEDIAN_WINDOW: Final = 200
"""Number of recent values whose median is the baseline forecast."""
SEASONS_MAX: Final = 28
"""Number of recent days from which a daily season is learned. A weekly one uses eight weeks."""
WEEKS_MAX: Final = 8
PRIOR: Final = 1.0
"""Shrinkage of seasonal effects: an effect that was observed only once counts half."""
SEASON_LEVELS: Final = (7, 28)
LEVELS: Final = (3, 7, 28)
"""Window sizes for the median level. Different sizes suit series of different volatility."""


@dataclass(slots=True)
class SeasonalNaive:
    """Forecast that repeats the last season (Hyndman and Athanasopoulos, FPP3, section 5.2)."""

    period: int
    name: str = "seasonal_naive"

    def forecast(self, past: Floats, steps: int) -> Floats:
        """Forecast `steps` values, filling gaps in the last season from earlier seasons."""
        seasons = past[len(past) % self.period :].reshape(-1, self.period)
        last = np.full(self.period, _median_of(past))
        for season in seasons[-SEASONS_MAX:]:
            last = np.where(np.isnan(season), last, season)
        return np.resize(last, steps)


@dataclass(slots=True)
class Median:
    """Forecast that is the median of the last 200 values."""

    period: int = 1
    name: str = "median"

    def forecast(self, past: Floats, steps: int) -> Floats:
        """Forecast the `steps` values that follow `past`."""
        return np.full(steps, _median_of(past))


@dataclass(slots=True)
class SlotMean:
    """Forecast that is the mean of each position in the season, such as each hour of the day."""

    period: int
    name: str = "slot_mean"

    def forecast(self, past: Floats, steps: int) -> Floats:
        """Forecast the `steps` values that follow `past`."""
        seasons = past[len(past) % self.period :].reshape(-1, self.period)[-SEASONS_MAX:]
        counts = np.isfinite(seasons).sum(axis=0)
        means = np.nansum(seasons, axis=0) / np.maximum(1, counts)
        return np.resize(np.where(counts > 0, means, _median_of(past)), steps)


@dataclass(slots=True)
class LevelSeason:
    """Forecast that adds a seasonal effect to the current level.

    Both are medians on a log scale, so outliers have no effect. The level is computed from the last
    `latest` values.
    """

    period: int
    latest: int
    name: str = "level_season"

    def forecast(self, past: Floats, steps: int) -> Floats:
        """Forecast the `steps` values that follow `past`."""
        indexes = np.flatnonzero(np.isfinite(past))
        values = past[indexes]
        scaled = float(values.min(initial=0.0)) > -1.0
        values = np.log1p(values) if scaled else values
        season = self._season(values, indexes % self.period)
        deseasonalized = values - season[indexes % self.period]
        ahead = (
            np.median(deseasonalized[-self.latest :])
            + season[(len(past) + np.arange(steps)) % self.period]
        )
        return np.asarray(np.expm1(np.minimum(ahead, 700.0)) if scaled else ahead)

    def _season(self, values: Floats, positions: NDArray[np.int64]) -> Floats:
        """Return the effect of each position in the season, shrunk toward 0 if rarely observed."""
        added = np.zeros(self.period)
        if self.period == 1 or not len(values):
            return added
        usual = np.median(values[-MEDIAN_WINDOW:])
        most = WEEKS_MAX if self.period % 7 == 0 else SEASONS_MAX
        order = np.argsort(positions, kind="stable")
        ends = np.cumsum(np.bincount(positions))[positions[order]]
        recent = order[ends - np.arange(len(order)) <= most]  # the last values of each position
        present, medians, counts, *_ = group_medians(values[recent] - usual, positions[recent])
        added[present] = medians * counts / (counts + PRIOR)
        return added


def _median_of(past: Floats) -> float:
    observed = past[np.isfinite(past)][-MEDIAN_WINDOW:]
    return float(np.median(observed)) if len(observed) else 0.0


@dataclass(slots=True)
class HoltWinters:
    """Exponential smoothing with an additive season and, for short series, a damped trend.

    See C. C. Holt, ONR 52 (1957), and P. R. Winters, Management Science 6 (1960). The smoothing
    parameters are fitted on the first call and reused in later calls.
    """

    period: int
    name: str = "holt_winters"
    _parameters: dict[str, float] = field(default_factory=dict)

    def forecast(self, past: Floats, steps: int) -> Floats:
        """Forecast the `steps` values that follow `past`."""
        from statsmodels.tsa.holtwinters import ExponentialSmoothing

        is_seasonal = self.period > 1 and len(past) >= 2 * self.period
        has_trend = len(past) <= TREND_POINTS_MAX
        model = ExponentialSmoothing(
            past,
            trend="add" if has_trend else None,
            damped_trend=has_trend,
            seasonal="add" if is_seasonal else None,
            seasonal_periods=self.period if is_seasonal else None,
            initialization_method="heuristic" if len(past) >= 10 else "estimated",
        )
        with warnings.catch_warnings():
            # Ignore convergence warnings: the backtest scores these parameters like any others.
            warnings.simplefilter("ignore")
            if self._parameters and bool(self._parameters.get("_trend")) == has_trend:
                parameters = {
                    name: value for name, value in self._parameters.items() if name != "_trend"
                }
                fitted = model.fit(optimized=False, **parameters)
            else:
                fitted = model.fit(use_brute=False)
                self._parameters = _smoothing_parameters(fitted.params, has_trend, is_seasonal)
        return np.asarray(fitted.forecast(steps), dtype=np.float64)


def _smoothing_parameters(
    params: dict[str, Any], has_trend: bool, is_seasonal: bool
) -> dict[str, float]:
    parameters = {"smoothing_level": float(params["smoothing_level"]), "_trend": float(has_trend)}
    if has_trend:
        parameters["smoothing_trend"] = float(params["smoothing_trend"])
        parameters["damping_trend"] = float(params["damping_trend"])
    if is_seasonal:
        parameters["smoothing_seasonal"] = float(params["smoothing_seasonal"])
    return parameters


@dataclass(slots=True)
class StlSmoothing:
    """Forecast that removes the season with STL, smooths the rest and adds the season back.

    See R. B. Cleveland et al., Journal of Official Statistics 6 (1990).
    """

    period: int
    name: str = "stl_smoothing"
    _remainder_model: HoltWinters = field(default_factory=lambda: HoltWinters(1))

    def forecast(self, past: Floats, steps: int) -> Floats:
        """Forecast the `steps` values that follow `past`."""
        from statsmodels.tsa.seasonal import STL

        jump = max(1, self.period // JUMP_SHARE)
        parts = STL(
            past, period=self.period, seasonal_jump=2, trend_jump=jump, low_pass_jump=jump
        ).fit()
        season = np.asarray(parts.seasonal, dtype=np.float64)
        remainder = self._remainder_model.forecast(past - season, steps)
        return remainder + np.resize(season[-self.period :], steps)


Method = SeasonalNaive | Median | SlotMean | LevelSeason | HoltWinters | StlSmoothing


def baseline_methods(length: int, periods: tuple[int, ...]) -> list[Method]:
    """Return the baseline methods that a forecast must beat, given the history's length.

    They are the median of recent values (the default), the seasonal naive forecast, and the mean by
    position in the season.
    """
    fitting = [period for period in periods if length >= 2 * period] or [1]
    means = [SlotMean(period) for period in fitting[:1] if period > 1]
    return [Median(), *(SeasonalNaive(period) for period in fitting), *means]


def models(length: int, periods: tuple[int, ...], *, thorough: bool) -> list[Method]:
    """Return the non-baseline methods to blend, given the history's length.

    The statsmodels methods take seconds, so they are only included if `thorough` is set.
    """
    seasons = [period for period in periods if period > 1 and length >= SEASONS_MIN * period]
    methods: list[Method] = [LevelSeason(1, latest) for latest in LEVELS]
    methods += [LevelSeason(period, latest) for period in seasons for latest in SEASON_LEVELS]
    if thorough:
        methods += [HoltWinters(period) for period in seasons or [1]]
        methods += [StlSmoothing(period) for period in seasons]
    return methods
