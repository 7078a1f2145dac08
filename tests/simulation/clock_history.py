"""Reference implementation of the history queries used to correct a wrong clock.

The product runs them in DuckDB (`engine/history/queries/ran_ahead.py`). Here they are computed
directly from the log's events.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.queries.ran_ahead import FutureFireTimes
from engine.history.storage.rows import estimate_row_count
from engine.model.runs.execution import Trigger
from engine.state.messages import Committed
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.messages.time import TimeSetBack

if TYPE_CHECKING:
    from tests.simulation.node import SimNode


def is_open_again(skip: FiresSkipped, at: Instant) -> bool:
    """Return whether setting the time back to `at` undoes this skip."""
    was_due = skip.first_us <= at and skip.reason.startswith("superseded:")
    return skip.last_us > at and not was_due


def open_again(facts: list[Committed], at: Instant) -> dict[JobId, dict[ExecutionId, Instant]]:
    """Return the id and first fire time of the skips undone by a reset to `at`, by job."""
    by_job: dict[JobId, dict[ExecutionId, FiresSkipped]] = defaultdict(dict)
    for committed in facts:
        for event in committed.events:
            if isinstance(event, TimeSetBack):  # an earlier reset already undid these
                for skips in by_job.values():
                    for skip in [*skips.values()]:
                        if is_open_again(skip, event.to_us):
                            del skips[skip.id]
            elif isinstance(event, FiresSkipped):
                by_job[event.job.id][event.id] = event
    return {
        job: {skip.id: skip.first_us for skip in skips.values() if is_open_again(skip, at)}
        for job, skips in by_job.items()
    }


class SimPast:
    """The history queries of one simulated node."""

    def __init__(self, node: SimNode):
        self._node = node

    def _facts(self) -> list[Committed]:
        return self._node.referee.facts[: self._node.rows.watermark]

    def stamps_around(self, at: Instant) -> tuple[Instant | None, Instant | None]:
        before = None
        for committed in self._facts():
            if estimate_row_count(committed):
                if committed.at > at:
                    return before, committed.at
                before = committed.at
        return before, None

    def ran_ahead(
        self, index: int, at: Instant, through: int
    ) -> dict[JobId, FutureFireTimes] | None:
        if self._node.rows.watermark < through:
            return None
        facts = self._facts()
        ran: dict[JobId, set[Instant]] = defaultdict(set)
        for event in (event for committed in facts for event in committed.events):
            if isinstance(event, ExecutionEnded) and event.execution.trigger is Trigger.SCHEDULE:
                ran[event.job.id].add(event.execution.scheduled_us)
        skips = open_again(facts[: index - 1], at)
        return {
            job: FutureFireTimes(
                tuple((first, identity) for identity, first in skips.get(job, {}).items()),
                tuple(
                    (fire, fire + 1)
                    for fire in sorted(ran[job])
                    if fire > min([at, *skips.get(job, {}).values()])
                ),
            )
            for job in ran.keys() | skips.keys()
        }
