"""An anomaly detector for runs that took ten times as long as usual."""

from __future__ import annotations

from dataclasses import replace
from typing import ClassVar

import numpy as np

from chronos_cron.plugin import DetectorResult, Runs, Signal, result_with_band


class Tenfold:
    """Compares each run with the median of those before it."""

    signal: ClassVar[Signal] = Signal.DURATION
    title: ClassVar[str] = "Tenfold duration"
    explanation: ClassVar[str] = "The run took ten times as long as the median of all before it."
    least: ClassVar[int] = 10
    runs: ClassVar[int] = 200

    def judge(self, runs: Runs) -> DetectorResult:
        """Return the expected range of each run's duration, in milliseconds."""
        took = runs.duration_ms
        usual = np.full(len(runs), np.nan)
        for index in range(self.least, len(runs)):
            usual[index] = np.nanmedian(took[:index])
        judged = result_with_band(took, usual, 9 * usual, "ms")
        return replace(judged, low=np.zeros(len(runs)))
