"""The scoring of the Numenta Anomaly Benchmark (Lavin and Ahmad, ICMLA 2015).

Under `CHRONOS_TEST_DATA`, it reads `anomaly/series.jsonl.gz`: the 17 CloudWatch and 11 artificial
series of that benchmark (MIT), one on each line, with the fields `name`, `timestamp`, `value` and
`anomaly_windows`.
"""

from __future__ import annotations

import gzip
import json
import math
import os
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

ROOT = Path(__file__).parents[2]
DATA = Path(os.environ.get("CHRONOS_TEST_DATA") or ROOT / "data/var/test-data")
PROBATION = 0.15
PROBATION_MAX = 750
THRESHOLDS = 200


@dataclass(frozen=True, slots=True)
class Profile:
    """Scoring weights of a hit, a false alarm and a miss."""

    hit: float
    false_alarm: float
    miss: float


PROFILES = {
    "standard": Profile(1.0, 0.11, 1.0),
    "reward low FP": Profile(1.0, 0.22, 1.0),
    "reward low FN": Profile(1.0, 0.11, 2.0),
}


@dataclass(frozen=True, slots=True, eq=False)
class LabelledSeries:
    """A series with its anomaly windows, each given by its first and last index."""

    name: str
    at_us: NDArray[np.int64]
    value: NDArray[np.float64]
    windows: list[tuple[int, int]]

    @property
    def probation(self) -> int:
        """Number of initial values that are used for learning and not scored."""
        return int(min(PROBATION * len(self.value), PROBATION * 5000))


def load() -> list[LabelledSeries]:
    """Load the 28 labelled series."""
    series = []
    with gzip.open(DATA / "anomaly" / "series.jsonl.gz", "rt") as lines:
        for line in map(json.loads, lines):
            times_us = np.array(line["timestamp"], dtype="datetime64[us]").astype(np.int64)
            windows = [
                tuple(int(np.datetime64(end, "us").astype(np.int64)) for end in window)
                for window in line["anomaly_windows"]
            ]
            index_ranges = [
                (
                    int(np.searchsorted(times_us, low)),
                    int(np.searchsorted(times_us, high, side="right")) - 1,
                )
                for low, high in windows
            ]
            series.append(
                LabelledSeries(
                    line["name"], times_us, np.array(line["value"], dtype=float), index_ranges
                )
            )
    return series


def score(
    series: Sequence[LabelledSeries], scores: Sequence[NDArray[np.float64]], profile: Profile
) -> tuple[float, float]:
    """Return the best normalized score (100 is perfect) and the threshold that gives it."""
    windows = sum(len(labelled.windows) for labelled in series)
    pooled = np.concatenate(
        [np.nan_to_num(s)[labelled.probation :] for labelled, s in zip(series, scores, strict=True)]
    )
    tried = np.unique(np.quantile(pooled, 1 - np.geomspace(1e-5, 0.2, THRESHOLDS)))
    null, perfect = -profile.miss * windows, profile.hit * windows
    best = max(
        (
            sum(
                _raw(labelled, np.nan_to_num(s) >= threshold, profile)
                for labelled, s in zip(series, scores, strict=True)
            ),
            threshold,
        )
        for threshold in tried
        if threshold > 0
    )
    return max(0.0, 100 * (best[0] - null) / (perfect - null)), float(best[1])


def _raw(series: LabelledSeries, detected: NDArray[np.bool_], profile: Profile) -> float:
    detected = detected.copy()
    detected[: series.probation] = False
    total = 0.0
    inside = np.zeros(len(detected), dtype=bool)
    for low, high in series.windows:
        inside[low : high + 1] = True
        hits = np.flatnonzero(detected[low : high + 1])
        if len(hits):
            position = -(high - (low + hits[0]) + 1) / (high - low + 1)
            total += profile.hit * _sigmoid(position) / _sigmoid(-1.0)
        else:
            total -= profile.miss
    ends = [(high, high - low + 1) for low, high in series.windows]
    for index in np.flatnonzero(detected & ~inside):
        earlier = [(high, width) for high, width in ends if high < index]
        if earlier:
            high, width = earlier[-1]
            total += profile.false_alarm * _sigmoid((index - high) / max(1, width - 1))
        else:
            total -= profile.false_alarm
    return total


def _sigmoid(position: float) -> float:
    return -1.0 if position > 3 else 2 / (1 + math.exp(5 * position)) - 1
