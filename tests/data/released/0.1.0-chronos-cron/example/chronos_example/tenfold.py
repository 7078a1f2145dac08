"""Runs that took ten times as long as usual."""

from __future__ import annotations

from dataclasses import replace
from typing import ClassVar

import numpy as np

from analytics.models.detector import Judgement, Signal, banded
from analytics.models.runs import Runs


class Tenfold:
    """Compares each run with the median of those before it."""

    signal: ClassVar[Signal] = Signal.DURATION
    title: ClassVar[str] = "Tenfold duration"
    explanation: ClassVar[str] = "The run took ten times as long as the median of all before it."
    least: ClassVar[int] = 10
    runs: ClassVar[int] = 200

    def judge(self, runs: Runs) -> Judgement:
        """Judge each run by those before it, in milliseconds."""
        took = runs.duration_ms
        usual = np.full(len(runs), np.nan)
        for place in range(self.least, len(runs)):
            usual[place] = np.nanmedian(took[:place])
        judged = banded(took, usual, 9 * usual, "ms")
        return replace(judged, low=np.zeros(len(runs)))
