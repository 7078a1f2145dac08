"""Detects runs whose duration or metric is far from what the job usually has."""

from __future__ import annotations

from typing import ClassVar

from analytics.models.change import judge_values
from analytics.models.detector import DetectorResult, Signal, detectors
from analytics.models.frequency import SHORT_HISTORY_RUNS
from analytics.models.runs import Runs


@detectors.register("duration_outlier")
class DurationOutlier:
    """Compares a duration with the job's current level and calendar pattern, on a log scale."""

    signal: ClassVar[Signal] = Signal.DURATION
    title: ClassVar[str] = "Duration outlier"
    explanation: ClassVar[str] = (
        "The run took at least twice or at most half as long as recent runs, which is beyond "
        "their usual variation and does not repeat a calendar pattern."
    )
    least: ClassVar[int] = SHORT_HISTORY_RUNS + 1
    runs: ClassVar[int] = 3_500  # more than two days of a job that runs every minute

    def judge(self, runs: Runs) -> DetectorResult:
        """Compute an anomaly score for each run's duration in milliseconds, or for its metric."""
        return judge_values(runs)
