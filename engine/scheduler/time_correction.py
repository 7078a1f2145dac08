"""Sets the log time back after it ran ahead, and reschedules all jobs for the correct time.

Log time follows the latest entry. If a clock is an hour ahead for a few seconds, log time stays
there, and no job would fire for that hour. The leader detects this when the cluster time is behind
the log time.

A clock that is briefly behind looks the same. The time is therefore set back immediately only if it
returns into a gap that the log recently jumped over, and otherwise only once the difference has
persisted.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, Protocol

import structlog

from engine.core.clock import SECOND_US, Clock
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import Instant, JobId, execution_id
from engine.core.ranges import merge_spans
from engine.core.version import BUILT_US
from engine.core.waiting import wait_for_next_poll
from engine.history.queries.ran_ahead import FutureFireTimes
from engine.history.storage.amend import LEAP_US
from engine.model.jobs.job import Job
from engine.model.runs.execution import Trigger
from engine.raft.store import Store, accepted
from engine.state.messages.time import AimJobs, NextFireTime, SetTimeBack, TimeSetBack
from engine.state.view import View
from engine.timing.schedule import Span, excluding_spans

log = structlog.get_logger(__name__)

TIME_CHECK_INTERVAL_S: Final = 0.5
BEHIND_US: Final = 2 * SECOND_US
"""The lead of log time that is tolerated; normal clock differences and pacing cause less."""
WRONG_US_MAX: Final = 3600 * SECOND_US
"""The longest that log time may have been wrong and still be set back immediately."""
CONFIRMATION_US: Final = 60 * SECOND_US
"""How long the cluster time must stay behind before it is trusted in any case."""
BATCH_MAX: Final = 1000
HISTORY_WAIT_US_MAX: Final = 60 * SECOND_US
"""How long to wait for the history before rescheduling jobs without its data."""


class TimeHistory(Protocol):
    """The queries on this node's history that correcting the log time needs."""

    def stamps_around(self, at: Instant) -> tuple[Instant | None, Instant | None]:
        """Return the timestamps of the log entries just before and just after `at`."""
        ...

    def ran_ahead(
        self, index: int, at: Instant, through: int
    ) -> Mapping[JobId, FutureFireTimes] | None:
        """Return, by job, the fire times after `at` that ran or were undone by a clock correction.

        `index` is the entry that set the time back to `at`. Return None until the history has
        reached entry `through`.
        """
        ...


class LogTimeCorrector:
    """Leader task that detects a wrong log time, sets it back and reschedules the jobs.

    Args:
        node: this node's ID, used as the actor of its proposals.
        clock: the cluster time.
    """

    def __init__(self, node: str, store: Store, clock: Clock, past: TimeHistory):
        self._node = node
        self._store = store
        self._clock = clock
        self._past = past
        self._behind_since: int | None = None
        self._is_gap = False
        self._unanswered_since = 0

    async def run(self, epoch: int) -> None:
        """Check the log time periodically during `epoch`, until cancelled."""
        self._behind_since = None
        while True:
            try:
                await self.correct_time(epoch)
            except ChronosError as error:
                log.warning("log time could not be corrected; retrying", error=str(error))
            await wait_for_next_poll(TIME_CHECK_INTERVAL_S)

    async def correct_time(self, epoch: int) -> None:
        """Finish rescheduling jobs after a time correction, or else correct a wrong log time."""
        view = self._store.view
        if view.jobs_to_reschedule(0)[0]:
            await self._reschedule_jobs(epoch)
        elif await self._is_wrong():
            now = self._clock.now_us()
            ahead_s = (view.now_us - now) / 1e6
            log.error("log time is wrong; setting it back", seconds=ahead_s)
            await self._store.propose(SetTimeBack(epoch=epoch, to_us=now), actor=self._node)
            self._behind_since = None
            if view.jobs_to_reschedule(0)[0]:
                await self._reschedule_jobs(epoch)

    async def _is_wrong(self) -> bool:
        now, monotonic_us = self._clock.now_us(), self._clock.monotonic_us()
        reached = self._store.view.now_us
        if reached - now <= BEHIND_US or now < BUILT_US:  # a clock before the build date is wrong
            self._behind_since = None
            return False
        if self._behind_since is None:
            self._is_gap = await asyncio.to_thread(self._in_a_gap, now, reached)
            self._behind_since = monotonic_us
        return self._is_gap or monotonic_us - self._behind_since >= CONFIRMATION_US

    def _in_a_gap(self, now: Instant, reached: Instant) -> bool:
        """Return whether the Raft log's timestamps recently jumped forward over `now`.

        How recently is measured by the log's own time.
        """
        before, after = self._past.stamps_around(now)
        if before is None:  # the log starts later, so either clock may be the wrong one
            return False
        after = after or reached
        return after - before > LEAP_US and reached - after <= WRONG_US_MAX

    async def _reschedule_jobs(self, epoch: int) -> None:
        """Reschedule, in batches, the jobs that are waiting after a time correction."""
        view = self._store.view
        set_back = view.set_back
        assert set_back is not None, "jobs need rescheduling only after the time was set back"
        under_way = _open_fire_times(
            view, set_back.to_us
        )  # first, so runs ending now are in the history
        past = await asyncio.to_thread(self._query_history, set_back, view.applied_index)
        if past is None:
            now_us = self._clock.monotonic_us()
            self._unanswered_since = self._unanswered_since or now_us
            if now_us - self._unanswered_since < HISTORY_WAIT_US_MAX:
                return
            log.error("the history did not report what ran at the wrong time; some runs may repeat")
            past = {}
        self._unanswered_since = 0
        while (waiting := view.jobs_to_reschedule(BATCH_MAX))[0]:
            remaining, jobs = waiting
            aims = await asyncio.to_thread(
                _new_fire_times, view, jobs, set_back.to_us, past, under_way
            )
            command = AimJobs(
                epoch=epoch, left=remaining, done=min(remaining, BATCH_MAX), aims=aims
            )
            if not accepted(await self._store.propose(command, actor=self._node)):
                return

    def _query_history(
        self, set_back: TimeSetBack, through: int
    ) -> Mapping[JobId, FutureFireTimes] | None:
        """Query the history for fire times that ran early because the clock was ahead.

        Return None if the history does not know yet, or the query fails.
        """
        try:
            return self._past.ran_ahead(set_back.index, set_back.to_us, through)
        except Exception:  # jobs must continue even if its file is damaged
            log.exception("history query for runs at the wrong time failed")
            return None


def _new_fire_times(
    view: View,
    jobs: Iterable[Job],
    at: Instant,
    past: Mapping[JobId, FutureFireTimes],
    under_way: Mapping[JobId, Sequence[Span]],
) -> tuple[NextFireTime, ...]:
    """Compute next fire times for the jobs affected by setting the time back to `at`."""
    aims = []
    for job in jobs:
        ahead = past.get(job.id, FutureFireTimes((), ()))
        ran = merge_spans([*ahead.ran, *under_way.get(job.id, ())])
        next_us = None
        try:
            if job.enabled:
                following = excluding_spans(view.fires(job), ran).next_after(at)
                next_us = min([*_reopened(job, ahead), *_as_list(following)], default=None)
        except Exception as error:
            report_item_failure("job", job.id, error)
            continue
        if ran or next_us != view.next_us(job.id):
            aims.append(NextFireTime(job.id, next_us, ran))
    return tuple(aims)


def _as_list(instant: Instant | None) -> list[Instant]:
    return [] if instant is None else [instant]


def _reopened(job: Job, ahead: FutureFireTimes) -> Iterator[Instant]:
    """Yield the first fire time of each skip that a clock correction undid.

    Only those that belong to the job's current schedule count.
    """
    for fire_us, identity in ahead.open:
        if identity == execution_id(job.id, job.generation, fire_us):
            yield fire_us


def _open_fire_times(view: View, at: Instant) -> dict[JobId, list[Span]]:
    """Return, by job, the fire times after `at` whose runs are unfinished."""
    spans: dict[JobId, list[Span]] = {}
    for run in view.open_executions():
        if run.trigger is Trigger.SCHEDULE and run.scheduled_us > at:
            spans.setdefault(run.job_id, []).append((run.scheduled_us, run.scheduled_us + 1))
    return spans
