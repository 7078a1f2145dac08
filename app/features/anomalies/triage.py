"""Decides from the log whether a finished run is worth starting anomaly detection for at once.

It only affects how soon a run is examined: the detectors see every run eventually.
"""

from __future__ import annotations

from collections import deque
from typing import Final

from engine.core.ids import JobId

RECENT_RUNS: Final = 20
DURATION_FACTOR: Final = 1.5
DURATION_MARGIN_US: Final = 500_000
"""`duration_outlier` reports no run that is closer than this to the job's usual duration."""
JOBS_MAX: Final = 1_000
"""Number of jobs whose recent runs are remembered. Deleted jobs count until it is reached."""


class RunTriage:
    """Compares each run with the recent runs of its job."""

    def __init__(self) -> None:
        self._durations: dict[JobId, deque[int | None]] = {}

    def is_unusual(self, job: JobId, duration_us: int | None) -> bool:
        """Record a run, and return whether it stands out. A run that failed has no duration.

        >>> triage = RunTriage()
        >>> [triage.is_unusual("job", us) for us in (900_000, 1_200_000, 5_000_000, None, 100_000)]
        [False, False, True, True, True]
        """
        if job not in self._durations and len(self._durations) >= JOBS_MAX:
            self._durations.clear()
        recent = self._durations.setdefault(job, deque(maxlen=RECENT_RUNS))
        successes = [us for us in recent if us is not None]
        keeps_failing = len(recent) == RECENT_RUNS and not successes
        recent.append(duration_us)
        if duration_us is None:
            return not keeps_failing
        if not successes:
            return keeps_failing
        shortest, longest = min(successes), max(successes)
        low = min(shortest / DURATION_FACTOR, longest - DURATION_MARGIN_US)
        high = max(longest * DURATION_FACTOR, shortest + DURATION_MARGIN_US)
        return not low <= duration_us <= high
