"""Benchmark of the detectors on the Numenta Anomaly Benchmark, using its scoring.

As in production, each value is scored using only the detector's lookback window.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np
from numpy.typing import NDArray

from analytics.models.detector import detectors, lookback_runs
from analytics.models.runs import Runs
from tests.bench import nab
from tests.bench.table import Row

STRIDE = 100
"""Number of values scored at a time, using the data up to the last of them."""
SCORED = ("surprise", "duration_spike", "duration_outlier", "level_shift", "isolation")


def anomalies() -> Iterator[Row]:
    """Score each detector, treating the metric values as run durations."""
    series = nab.load()
    for name in SCORED:
        # One series has negative values, which durations cannot have.
        scores = [
            _scores(
                name,
                Runs.of_values(labelled.at_us, labelled.value - min(0.0, labelled.value.min())),
            )
            for labelled in series
        ]
        figures = (nab.score(series, scores, profile)[0] for profile in nab.PROFILES.values())
        figure = " / ".join(f"{figure:.1f}" for figure in figures)
        profiles = ", ".join(nab.PROFILES)
        yield Row(f"{name} on 28 labelled series, NAB score ({profiles})", figure)


def _scores(name: str, runs: Runs) -> NDArray[np.float64]:
    judge, scores = detectors.get(name)().judge, np.full(len(runs), np.nan)
    for start in range(0, len(runs), STRIDE):
        end = min(len(runs), start + STRIDE)
        result = judge(runs.only(slice(max(0, end - lookback_runs(name)), end)))
        scores[start:end] = result.score[start - end :]
    return scores
