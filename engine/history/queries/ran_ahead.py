"""Queries the history after the cluster's clock was ahead: when it jumped, and what ran early."""

from __future__ import annotations

from collections import defaultdict
from typing import Final, NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.ranges import merge_spans
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.timing.schedule import Span

WAIT_S: Final = 3.0
_NO_ENTRY: Final = 1 << 62


class FutureFireTimes(NamedTuple):
    """What a job's history records about fire times that are future again after a clock reset.

    Attributes:
        open: the first fire time and the run id of each skip that was undone.
        ran: the spans of fire times that already ran, ascending and not overlapping.
    """

    open: tuple[tuple[Instant, ExecutionId], ...]
    ran: tuple[Span, ...]


class TimeResetHistory:
    """The history queries that are needed to set the Raft log's clock back after it ran ahead."""

    def __init__(self, history: Readable):
        self._history = history

    def stamps_around(self, at: Instant) -> tuple[Instant | None, Instant | None]:
        """Return the timestamps of the first log entry after a time and of the entry before it.

        The earlier timestamp comes first.
        """
        parameters = {"at": at, "index": _NO_ENTRY}
        before, after, _ = fetch_all(self._history, sql("stamps_around"), parameters)[0]
        return before, after

    def ran_ahead(
        self, index: int, at: Instant, through: int
    ) -> dict[JobId, FutureFireTimes] | None:
        """Return each job's future fire times that already ran because the clock was ahead.

        The result also has the skipped fire times that the time reset at log entry `index` undid.

        Return None if this history has not reached the log entry `through` yet.
        """
        if not self._history.wait_for(through, WAIT_S):
            return None
        rows = fetch_all(self._history, sql("ran_ahead"), {"index": index, "at": at})
        reopened: dict[JobId, list[tuple[Instant, ExecutionId]]] = defaultdict(list)
        ran: dict[JobId, list[Span]] = defaultdict(list)
        for job_id, open_us, execution_id, first_us, last_us in rows:
            if open_us is not None:
                reopened[job_id].append((open_us, execution_id))
            if first_us is not None:
                ran[job_id].append((first_us, last_us + 1))
        return {
            job_id: FutureFireTimes(tuple(reopened[job_id]), merge_spans(ran[job_id]))
            for job_id in reopened.keys() | ran.keys()
        }
