"""How the values of a series are compared: durations, CPU time, memory or a reported metric."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from analytics.models.runs import Runs
from analytics.stats.arrays import Floats

FIRST_VALUES: Final = 15
"""The values that show a metric's magnitude and sign."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Scale:
    """The logarithmic scale of a series, and the changes on it that matter.

    Attributes:
        difference_min: a smaller difference of one run is never an anomaly, whatever its ratio.
        outlier_fall, outlier_rise: the smallest ratios of an outlier to the usual value.
        level_fall, level_rise: the smallest ratios of a lasting change.
        certain_ratio: the smallest ratio for a metric that hardly varies, such as a model's score.
        is_cost: whether the series is a duration, CPU time or memory. These are noisy on a shared
            machine, so it takes a lasting change and not two runs to show a small difference.
        step: the value below which the scale is linear.
        is_signed: whether negative values are normal, so that zero is a value like any other.
    """

    difference_min: float
    outlier_fall: float = math.inf
    outlier_rise: float = 2.0
    level_fall: float = math.inf
    level_rise: float = 1.25
    certain_ratio: float = 2.0
    is_cost: bool = True
    step: float = 1.0
    is_signed: bool = False

    def to_log(self, values: Floats) -> Floats:
        """Return values on the logarithmic scale."""
        return np.asarray(np.sign(values) * np.log1p(np.abs(values) / self.step))

    def from_log(self, values: Floats) -> Floats:
        """Return values of the logarithmic scale in their own unit."""
        with np.errstate(over="ignore"):  # a job may report the largest number there is
            return np.asarray(np.sign(values) * np.expm1(np.abs(values)) * self.step)


DURATIONS: Final = Scale(difference_min=500, outlier_fall=2.0, level_fall=2.0)
"""Half a second is network jitter. A run that takes under half as long may have no work left."""
RESOURCES: Final = {
    "cpu_ms": Scale(difference_min=5_000),
    "peak_memory_bytes": Scale(difference_min=64 * 2**20),
}
"""Only their growth does harm."""
COUNTS: Final = Scale(
    difference_min=5,
    outlier_fall=1.2,
    outlier_rise=1.2,
    level_fall=1.25,
    certain_ratio=1.1,
    is_cost=False,
)
FRACTIONS: Final = Scale(
    difference_min=0,
    outlier_fall=1.08,
    outlier_rise=1.08,
    level_fall=1.05,
    certain_ratio=1.03,
    is_cost=False,
)


def is_reported(metric: str) -> bool:
    """Return whether a series is one that the job reports, and that Chronos does not measure."""
    return bool(metric) and metric not in RESOURCES


def is_negligible(runs: Runs) -> bool:
    """Return whether a series is CPU time or memory that never reached an amount that matters."""
    scale = RESOURCES.get(runs.metric)
    return scale is not None and float(runs.duration_ms.max(initial=0)) < scale.difference_min


def scale_of(runs: Runs) -> Scale:
    """Return the scale of a series. A metric that is not a count is measured by its own size."""
    if not is_reported(runs.metric):
        return RESOURCES.get(runs.metric, DURATIONS)
    values = runs.duration_ms
    first = values[values != 0][:FIRST_VALUES]
    if not len(first) or ((first > 0).all() and (values == np.round(values)).all()):
        return COUNTS
    size, is_signed = float(np.median(np.abs(first))), bool((first < 0).any())
    # Ratios mean nothing where values cross zero, so the scale is then linear around it.
    return replace(FRACTIONS, step=size if is_signed else size / 1000, is_signed=is_signed)
