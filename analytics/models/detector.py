"""The anomaly detector interface and registry.

A detector computes an expected value for each of a job's runs, using only the runs before it.
Analyzing a month of history afterwards therefore gives the same result as monitoring that month
live.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import ClassVar, Final, Protocol

import numpy as np
from numpy.typing import NDArray

from analytics.models.runs import Runs
from engine.core.ids import Instant
from engine.core.registry import Registry
from engine.model.jobs.job import Sensitivity

DEFAULT_LOOKBACK_RUNS: Final = 500
"""Number of recent runs from which most detectors learn what is normal."""
RANGE_FACTORS: Final = {Sensitivity.LOW: 1.5, Sensitivity.HIGH: 0.7}
"""The factor on the width of the expected range, for the sensitivities that change it."""
SUSTAINED_DETECTORS: Final = ("lasting_change", "failing_hour")
"""The detectors of persistent anomalies, which examine one value for each hour."""
OUTLIER_DETECTOR: Final = "duration_outlier"
METRIC_DETECTORS: Final = ("lasting_change", OUTLIER_DETECTOR)
"""The detectors of durations that also examine metrics, CPU time and peak memory."""
REPLACED_DETECTORS: Final = {
    "duration_seasonal": "duration_outlier",
    "duration_spike": "duration_outlier",
    "isolation": "duration_outlier",
    "surprise": "duration_outlier",
    "drift": "lasting_change",
    "level_shift": "lasting_change",
    "pattern_change": "lasting_change",
}
"""The former detectors that stored anomalies and settings name, and their replacements."""


class Signal(StrEnum):
    """The aspect of a job's runs that an anomaly detector examines."""

    DURATION = "duration"
    FAILURES = "failures"
    CADENCE = "cadence"
    MIXED = "mixed"
    METRIC = "metric"


@dataclass(frozen=True, slots=True, kw_only=True)
class SustainedAnomaly:
    """A persistent anomaly whose start and end are tracked by the detector itself.

    Attributes:
        first, last: the indexes of the runs at which it was detected and last seen.
        since_us: when it began, in microseconds UTC. This is often before it was detected.
        is_over: whether the job has returned to normal.
        summary: a description of what changed and when.
        example: the index of the run to show as an example. Defaults to `last`.
    """

    first: int
    last: int
    since_us: Instant
    is_over: bool
    summary: str
    example: int | None = None


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class DetectorResult:
    """A detector's expected value and anomaly score for each run.

    The arrays have one element per run, which is NaN if there was too little history. `value` and
    the expected range `low`..`high` are in the unit `unit`. `score` is 0 for a run that is as
    expected and 1 at the edge of the range, from which point the run is `flagged`.

    Detectors of persistent anomalies report their episodes in `lasting`. For the others, episodes
    are built from the flagged runs, and `onsets` may give the index of the run at which each run's
    change began.
    """

    unit: str
    value: NDArray[np.float64]
    expected: NDArray[np.float64]
    low: NDArray[np.float64]
    high: NDArray[np.float64]
    score: NDArray[np.float64]
    lasting: tuple[SustainedAnomaly, ...] | None = None
    onsets: NDArray[np.int64] | None = None

    @property
    def flagged(self) -> NDArray[np.bool_]:
        """Mask of the runs that are outside the expected range."""
        return np.nan_to_num(self.score) >= 1.0

    def widened(self, factor: float) -> DetectorResult:
        """Return the result with an expected range that is `factor` times as wide."""
        columns = np.array([self.expected, self.low, self.high])
        is_log = self.unit == "ms"  # durations are compared on a log scale
        expected, *edges = np.log1p(np.maximum(0.0, columns)) if is_log else columns
        scaled = expected + (np.array(edges) - expected) * factor
        low, high = np.maximum(0.0, np.expm1(scaled) if is_log else scaled)
        return replace(self, low=low, high=high, score=self.score / factor)

    def only(self, stretch: slice) -> DetectorResult:
        """Return the anomaly scores for a slice of the runs, without the persistent anomalies."""
        return self._with(lambda column: column[stretch], None)

    def spread(self, places: NDArray[np.intp], size: int) -> DetectorResult:
        """Expand anomaly scores for the runs at indexes `places` to `size` runs, filling in NaN."""

        def among(column: NDArray[np.float64]) -> NDArray[np.float64]:
            expanded = np.full(size, np.nan)
            expanded[places] = column
            return expanded

        lasting = self.lasting and tuple(
            replace(
                anomaly,
                first=int(places[anomaly.first]),
                last=int(places[anomaly.last]),
                example=None if anomaly.example is None else int(places[anomaly.example]),
            )
            for anomaly in self.lasting
        )
        return self._with(among, lasting)

    def _with(
        self,
        change: Callable[[NDArray[np.float64]], NDArray[np.float64]],
        lasting: tuple[SustainedAnomaly, ...] | None,
    ) -> DetectorResult:
        return DetectorResult(
            unit=self.unit,
            value=change(self.value),
            expected=change(self.expected),
            low=change(self.low),
            high=change(self.high),
            score=change(self.score),
            lasting=lasting,
        )


class Detector(Protocol):
    """Detects one kind of anomaly, as a pure function of the runs with seeded randomness."""

    signal: ClassVar[Signal]
    title: ClassVar[str]
    """Short name of the detector, used as a chart title."""
    explanation: ClassVar[str]
    """One sentence that explains when the detector reports an anomaly."""
    least: ClassVar[int]
    """Minimum number of runs that the detector needs."""
    runs: ClassVar[int]
    """Number of recent runs that the detector examines. Older runs have little effect."""

    def judge(self, runs: Runs) -> DetectorResult:
        """Compute an anomaly score for each run against the runs before it."""


def current_name(name: str) -> str:
    """Return the name of the detector that replaced the named one, or else the name itself."""
    return REPLACED_DETECTORS.get(name, name)


class _DetectorRegistry(Registry[type[Detector]]):
    def get(self, name: str) -> type[Detector]:
        return super().get(current_name(name))


detectors: Registry[type[Detector]] = _DetectorRegistry(
    "detector",
    package="analytics.models.detectors",
    group="chronos.detectors",
    has=("signal", "title", "explanation", "least", "judge"),
)
"""Registry of all anomaly detectors, by name."""


def examined_series(name: str, runs: Runs) -> list[Runs]:
    """Return the series that the named detector judges: all for failures, or else the main one."""
    signal, series = detectors.get(name).signal, runs.series()
    if signal is Signal.DURATION:
        return [series[0].longest_at_each_time()]
    return series if signal is Signal.FAILURES else series[:1]


def judge(name: str, runs: Runs) -> DetectorResult:
    """Run the named detector on one of its `examined_series`, with the sensitivity of the job.

    The sensitivity does not apply to missed runs, or to detectors that track their own episodes.
    """
    detector = detectors.get(name)
    result = _run(detector, runs)
    factor = RANGE_FACTORS.get(runs.sensitivity)
    if factor is None or result.lasting is not None or detector.signal is Signal.CADENCE:
        return result
    return result if name == OUTLIER_DETECTOR else result.widened(factor)  # it applies its own


def _run(detector: type[Detector], runs: Runs) -> DetectorResult:
    """Run a detector. Durations are those of successful runs, and a cadence needs a schedule."""
    is_examined = {
        Signal.DURATION: runs.succeeded,
        Signal.CADENCE: runs.is_scheduled,
    }.get(detector.signal)
    if is_examined is None or is_examined.all():
        return detector().judge(runs)
    indexes = np.flatnonzero(is_examined)
    return detector().judge(runs.only(indexes)).spread(indexes, len(runs))


def lookback_runs(name: str) -> int:
    """Return how many recent runs the named detector examines."""
    return int(
        getattr(detectors.get(name), "runs", DEFAULT_LOOKBACK_RUNS)
    )  # third-party detectors may not set it


def result_with_band(
    value: NDArray[np.float64],
    expected: NDArray[np.float64],
    half: NDArray[np.float64],
    unit: str,
) -> DetectorResult:
    """Score values against an expected range of `expected` plus or minus `half`."""
    with np.errstate(invalid="ignore", divide="ignore"):
        distance = np.abs(value - expected)
        score = np.where(distance == 0, 0.0, distance / half)
    score = np.where(np.isnan(half) | np.isnan(value), np.nan, score)
    return DetectorResult(
        unit=unit,
        value=value,
        expected=expected,
        low=expected - half,
        high=expected + half,
        score=score,
    )
