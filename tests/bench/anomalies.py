"""The detectors on the labelled series of the Numenta Anomaly Benchmark, by its own scoring.

Each value is judged as the analyst would: by so many of the latest as the detector looks at.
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
"""So many values are judged at a time, by what lies before their end."""
SCORED = ("surprise", "duration_spike", "duration_outlier", "level_shift", "isolation")


def anomalies() -> Iterator[Row]:
    """The series are metrics, not runs: each value is taken for a duration."""
    series = nab.load()
    for name in SCORED:
        # Durations are never negative; one series is.
        scores = [
            _scores(name, Runs.of_values(one.at_us, one.value - min(0.0, one.value.min())))
            for one in series
        ]
        figures = (nab.score(series, scores, profile)[0] for profile in nab.PROFILES.values())
        figure = " / ".join(f"{figure:.1f}" for figure in figures)
        profiles = ", ".join(nab.PROFILES)
        yield Row(f"{name} on 28 labelled series, NAB score ({profiles})", figure)


def _scores(name: str, runs: Runs) -> NDArray[np.float64]:
    judge, scores = detectors.get(name)().judge, np.full(len(runs), np.nan)
    for start in range(0, len(runs), STRIDE):
        end = min(len(runs), start + STRIDE)
        seen = judge(runs.only(slice(max(0, end - lookback_runs(name)), end)))
        scores[start:end] = seen.score[start - end :]
    return scores
