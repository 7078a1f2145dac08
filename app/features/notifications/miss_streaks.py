"""Counts the missed runs for which the state records no loss.

Those are event runs that later events replace.
"""

from __future__ import annotations

from typing import Final

from app.features.notifications.run_alerts import (
    is_behind_open_circuit,
)
from engine.core.ids import Instant, JobId
from engine.model.runs.execution import Trigger
from engine.model.runs.reason import Reason
from engine.state.admission import RARE_US
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.view import View

LOST_RUNS_MIN: Final = 3
"""The number of consecutive skipped or replaced runs that raises an alert."""
BURST_US: Final = 600_000_000
"""How long events may keep replacing a job's runs before that raises an alert."""
STREAKS_MAX: Final = 100_000
_COUNTED: Final = (
    Reason.DEPENDENCY,
    Reason.CAPACITY,
    Reason.QUEUE_FULL,
    Reason.REPLACED,
    Reason.TARGET,
)


class MissStreaks:
    """For each job, the runs missed since its last success, and the time of the first."""

    def __init__(self, view: View):
        self._view = view
        self._streaks: dict[JobId, tuple[int, Instant]] = {}

    def end(self, job_id: JobId) -> None:
        """Forget a job's missed runs, because it has succeeded."""
        self._streaks.pop(job_id, None)

    def add(self, event: ExecutionEnded | FiresSkipped, seen_us: Instant) -> bool:
        """Count a missed run, and return whether it raises an alert."""
        if (reason := event.reason_code) not in _COUNTED:
            return reason is Reason.TOO_LATE
        if isinstance(event, FiresSkipped):
            fire_us, patience_us = event.last_us, 0
        elif is_behind_open_circuit(self._view, run := event.execution):
            return False
        else:
            fire_us, patience_us = run.scheduled_us, BURST_US if run.trigger is Trigger.EVENT else 0
        runs, since_us = self._streaks.pop(event.job.id, (0, seen_us))
        self._streaks[event.job.id] = runs + 1, since_us
        if len(self._streaks) > STREAKS_MAX:
            del self._streaks[next(iter(self._streaks))]
        next_us = self._view.next_us(event.job.id)
        if reason is not Reason.REPLACED and (next_us is None or next_us - fire_us >= RARE_US):
            return True
        return runs + 1 >= LOST_RUNS_MIN and seen_us - since_us >= patience_us
