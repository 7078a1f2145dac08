"""How often a job runs, which decides how much history its detectors wait for."""

from __future__ import annotations

from typing import Final

import numpy as np

from analytics.models.runs import Runs
from engine.core.clock import DAY_US, HOUR_US

INFREQUENT_GAP_US: Final = 12 * HOUR_US
SHORT_HISTORY_RUNS: Final = 7
"""An infrequent job's runs are scored once this many precede them, since 40 would take months."""


def usual_gap_us(runs: Runs) -> float:
    """Return the median time between two runs, or a day if there are fewer than two."""
    return float(np.median(np.diff(runs.at_us))) if len(runs) > 1 else DAY_US


def is_infrequent(runs: Runs) -> bool:
    """Return whether a job usually runs at most twice a day."""
    return usual_gap_us(runs) >= INFREQUENT_GAP_US


def runs_per_day(runs: Runs) -> float:
    """Return how many runs a job usually has in a day, and at least one."""
    return max(1.0, DAY_US / max(1.0, usual_gap_us(runs)))
