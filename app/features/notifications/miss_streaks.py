"""Counts the lost runs that are normal one at a time, and raise an alert only if they go on.

Those are event runs that later events replace, and fire times that `concurrency: forbid` skips.
The state records no loss for them.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from app.features.notifications.run_alerts import is_behind_open_circuit
from engine.core.clock import MINUTE_US
from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.runs.execution import Execution
from engine.state.view import View

LOST_RUNS_MIN: Final = 3
"""The number of skipped or replaced runs that raises an alert."""
BURST_US: Final = 10 * MINUTE_US
"""How long events may keep replacing a job's runs before that raises an alert."""
LONG_RUN_US: Final = 55 * MINUTE_US
"""The skips that a run causes count once it is this old. A frequent job often skips by design.

It is less than an hour, because an hourly job's run starts a little after its fire time.
"""
STREAKS_MAX: Final = 100_000


class _Streak(NamedTuple):
    runs: int
    since_us: Instant
    blocker: ExecutionId = ""


class MissStreaks:
    """For each job, the runs that it has lost since its last success that cost it none."""

    def __init__(self, view: View):
        self._view = view
        self._streaks: dict[JobId, _Streak] = {}

    def end(self, success: Execution) -> None:
        """Forget a job's lost runs, unless the run that has succeeded was in their way."""
        streak = self._streaks.get(success.job_id)
        if streak and streak.blocker != success.id:
            del self._streaks[success.job_id]

    def add_replaced(self, run: Execution, seen_us: Instant) -> bool:
        """Count an event run that was replaced, and return whether it raises an alert."""
        if is_behind_open_circuit(self._view, run):
            return False
        streak = self._extend(run.job_id, seen_us)
        return streak.runs >= LOST_RUNS_MIN and seen_us - streak.since_us >= BURST_US

    def add_overlap(self, job_id: JobId, seen_us: Instant) -> bool:
        """Count a fire time that met an open run, and return whether it raises an alert."""
        for run in self._view.open_executions(job_id):
            is_long = seen_us - (run.started_us or run.scheduled_us) >= LONG_RUN_US
            # A target that is down has an incident already.
            if is_long and not is_behind_open_circuit(self._view, run):
                return self._extend(job_id, seen_us, run.id).runs >= LOST_RUNS_MIN
        return False

    def _extend(self, job_id: JobId, seen_us: Instant, blocker: ExecutionId = "") -> _Streak:
        before = self._streaks.pop(job_id, _Streak(0, seen_us))
        streak = self._streaks[job_id] = _Streak(before.runs + 1, before.since_us, blocker)
        if len(self._streaks) > STREAKS_MAX:
            del self._streaks[next(iter(self._streaks))]
        return streak
