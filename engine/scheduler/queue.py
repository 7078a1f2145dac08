"""The queue of due work: distant fire times in one-second buckets, and near ones in a min-heap.

A job that is not due soon is only an ID in the bucket for its second. When that second is near, the
exact times are read from the state and its jobs move to the heap. Outdated items stay in the queue
and are dropped when they come up. The queue makes no decisions, so a stale item costs one
comparison and never causes a wrong run.
"""

from __future__ import annotations

import heapq
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator

from engine.core.clock import SECOND_US
from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.resource import NAMESPACE
from engine.model.runs.execution import Execution
from engine.model.runs.reason import Reason
from engine.scheduler.advance_plans import AHEAD_US
from engine.state.messages import Committed
from engine.state.messages.calendars import CalendarSaved
from engine.state.messages.cluster import ClusterStarted
from engine.state.messages.executions import (
    AttemptBegun,
    AttemptEnded,
    ExecutionAdded,
    ExecutionEnded,
    ExecutionQueued,
    FiresSkipped,
    RetryScheduled,
)
from engine.state.messages.jobs import JobCreated, JobSwitched, JobUpdated
from engine.state.messages.pauses import JobsResumed
from engine.state.messages.regions import HandoffsChanged
from engine.state.messages.resources import ResourceDeleted, ResourceSaved
from engine.state.messages.workers import MachineBooted
from engine.state.view import View

_COMMON = frozenset({AttemptEnded, ExecutionEnded})
FAIR_ORDER_JOBS_MIN = 200
"""The number of jobs in one second from which they are ordered fairly across namespaces."""


class DueQueue:
    """Orders the fire times of jobs and the start times of waiting runs, in microseconds UTC."""

    def __init__(self, view: View) -> None:
        self._view = view
        self._later: dict[Instant, list[JobId]] = {}
        """Jobs by the second in which they come due, unordered within each second."""
        self._seconds: list[Instant] = []
        """A heap of the keys of `_later`."""
        self._near_until: Instant = 0
        """The time before which all fire times are in the heap `_fires`."""
        self._fires: list[tuple[Instant, int, JobId, Instant]] = []
        """A heap of (check time, turn, job, fire time).

        The two times differ for postponed items. When many jobs are due together, each namespace's
        first jobs get the first turn, and so on.
        """
        self._starts: list[tuple[Instant, ExecutionId]] = []
        self._at_end: set[JobId] = set()
        """Jobs whose next fire time waits for the end of a run."""
        self._with_queue: set[JobId] = set()
        """Jobs with runs that wait for earlier runs."""
        self.unprepared: dict[str, dict[ExecutionId, None]] = {}
        """The runs whose inputs and request must be evaluated, by namespace."""

    def rebuild(self) -> None:
        """Rebuild the queue from the state, at startup and on becoming leader."""
        self._later, self._seconds, self._near_until, self._fires = {}, [], 0, []
        for job, fire_us in self._view.next_fires().items():
            self._push(fire_us, job)
        self._starts = []
        self._with_queue.clear()
        self._schedule_starts(self._view.open_executions())
        self._at_end.clear()

    def on_committed(self, committed: Committed) -> None:
        """Queue whatever a committed log entry made due."""
        if committed.event_types <= _COMMON and not (self._at_end or self._with_queue):
            return
        for event in committed.events:
            if type(event) in _COMMON:  # by far the most common events
                if self._at_end and isinstance(event, ExecutionEnded):
                    self._job_is_free(event.execution.job_id)
                if self._with_queue and isinstance(event, ExecutionEnded):
                    self._advance_queue(event.execution.job_id)
                continue
            if isinstance(event, AttemptBegun):
                if event.claimed and event.next_us is not None:
                    self._push(event.next_us, event.execution.job_id)
            elif isinstance(event, JobCreated | JobUpdated | JobSwitched | FiresSkipped):
                if event.next_us is not None:
                    self._push(event.next_us, event.job.id)
                if isinstance(event, JobUpdated):  # its runs may now wait for another slot
                    self._schedule_starts(self._view.open_executions(event.job.id))
            elif isinstance(event, ResourceSaved | ResourceDeleted):
                if event.resource.kind == NAMESPACE:
                    self._schedule_starts(self._view.open_executions())
            elif isinstance(event, CalendarSaved):
                for job, next_us in event.moved:
                    if next_us is not None and job.enabled:
                        self._push(next_us, job.id)
            elif isinstance(event, JobsResumed):
                self.wake_up()
            elif isinstance(event, RetryScheduled | ExecutionAdded | ExecutionQueued):
                if isinstance(event, ExecutionAdded) and event.next_us is not None:
                    self._push(event.next_us, event.execution.job_id)
                self._schedule_starts([event.execution])
            elif isinstance(event, ClusterStarted | MachineBooted):
                for job_id in event.jobs:
                    self._push(event.at, job_id)
            elif isinstance(event, HandoffsChanged):
                for job_id in event.handoffs:
                    if (next_us := self._view.next_us(job_id)) is not None:
                        self._push(next_us, job_id)

    def _schedule_starts(self, executions: Iterable[Execution]) -> None:
        """Queue the runs that wait only for their due time, not for slots, workers or a target.

        Runs that wait for other jobs are queued too, because their due time ends that wait.
        """
        for run in executions:
            if run.starts_at_due_time or run.after:
                heapq.heappush(self._starts, (run.due_us, run.id))
            else:
                self._watch(run, run.due_us)
            if run.is_queued:
                self._with_queue.add(run.job_id)

    def _watch(self, run: Execution, now: Instant) -> None:
        """Check a run again at the next whole second, if time alone can end its wait."""
        if run.hold is Reason.PREPARATION and (version := self._view.job_of(run)):
            self.unprepared.setdefault(version.namespace, {})[run.id] = None
        job = self._view.job(run.job_id) and self._view.job_of(run) if run.wants else None
        if run.hold or (job and (job.spec.as_cron or self._view.wait_limit_us(job, run))):
            heapq.heappush(self._starts, (now - now % SECOND_US + SECOND_US, run.id))

    def _advance_queue(self, job: JobId) -> None:
        """Schedule a job's first queued run, and the runs that may overtake it."""
        if job in self._with_queue:
            runs = self._view.open_executions(job)
            if not runs:
                self._with_queue.remove(job)
            can_overtake = any(run.after for run in runs)
            others = (run for run in runs[1:] if run.part or (can_overtake and run.is_queued))
            self._schedule_starts([*runs[:1], *others])

    def recheck_after_run(self, job: JobId) -> None:
        """Check a job's next fire time again when one of its runs ends."""
        self._at_end.add(job)

    def _job_is_free(self, job: JobId) -> None:
        if job in self._at_end and (fire_us := self._view.next_us(job)) is not None:
            self._at_end.remove(job)
            self._push(fire_us, job)

    def soonest_first(self) -> Iterator[JobId]:
        """Yield the jobs that will fire, soonest second first, omitting any that fire meanwhile."""
        yield from [job for _, _, job, _ in self._fires]
        for second in sorted(self._later):
            yield from self._later.get(second, ())

    def postpone(self, later: Iterable[tuple[Instant, JobId, Instant]]) -> None:
        """Postpone checking some fire times, given as (wake-up time, job, fire time)."""
        for wake, job, fire_us in later:
            heapq.heappush(self._fires, (wake, 0, job, fire_us))

    def _push(self, fire_us: Instant, job: JobId) -> None:
        if fire_us < self._near_until:
            heapq.heappush(self._fires, (fire_us, 0, job, fire_us))
            return
        second = fire_us - fire_us % SECOND_US
        jobs = self._later.get(second)
        if jobs is None:
            self._later[second] = [job]
            heapq.heappush(self._seconds, second)
        else:
            jobs.append(job)

    def _promote_near_seconds(self, now: Instant) -> None:
        """Move the jobs that are due in the next moments from their buckets into the heap."""
        next_us = self._view.next_us
        while self._seconds and self._seconds[0] <= now + AHEAD_US:
            second = heapq.heappop(self._seconds)
            self._near_until = second + SECOND_US
            jobs = dict.fromkeys(self._later.pop(second))
            turn_of = self._fair_ranker() if len(jobs) >= FAIR_ORDER_JOBS_MIN else None
            for job in jobs:
                fire_us = next_us(job)
                if fire_us is not None and second <= fire_us < self._near_until:
                    turn = turn_of(job, fire_us) if turn_of else 0
                    heapq.heappush(self._fires, (fire_us, turn, job, fire_us))

    def _fair_ranker(self) -> Callable[[JobId, Instant], int]:
        """Return a function that gives each namespace as many jobs per round as its weight."""
        counts: defaultdict[tuple[str, Instant], int] = defaultdict(int)
        weights: dict[str, float] = {}

        def turn_of(job_id: JobId, fire_us: Instant) -> int:
            job = self._view.job(job_id)
            namespace = job.spec.namespace if job else ""
            if namespace not in weights:
                weights[namespace] = self._view.weight(namespace)
            earlier = counts[namespace, fire_us]
            counts[namespace, fire_us] = earlier + 1
            return int(earlier / weights[namespace])

        return turn_of

    def wake_up(self) -> None:
        """Cancel all postponed checks, so that each job is checked at its fire time."""
        self._fires = [(fire_us, turn, job, fire_us) for _, turn, job, fire_us in self._fires]
        heapq.heapify(self._fires)

    def next_fire(self, now: Instant) -> Instant | None:
        """Return when the earliest fire time is due, including stale ones.

        If it is not near `now`, return the start of its second.
        """
        self._promote_near_seconds(now)
        soonest = [self._fires[0][0]] if self._fires else []
        return min(soonest + self._seconds[:1], default=None)

    def wait_us(self, now: Instant, log_now: Instant) -> int | None:
        """Return the microseconds until the earliest item, even a stale one, is due.

        A result of 0 or less means that it is due. Fire times are compared with the cluster time
        `now`, and runs with the log time.
        """
        fire_us = self.next_fire(now)
        waits = [] if fire_us is None else [fire_us - now]
        if self._starts:
            waits.append(self._starts[0][0] - log_now)
        return min(waits, default=None)

    def pop_fires(self, now: Instant, limit: int) -> list[JobId]:
        """Remove and return up to `limit` distinct jobs whose next fire time is due at `now`."""
        self._promote_near_seconds(now)
        next_us = self._view.next_us
        jobs: dict[JobId, None] = {}
        while self._fires and self._fires[0][0] <= now and len(jobs) < limit:
            _, _, job, fire_us = heapq.heappop(self._fires)
            if next_us(job) == fire_us:
                jobs[job] = None
        return list(jobs)

    def pop_starts(self, now: Instant, limit: int) -> list[ExecutionId]:
        """Remove and return up to `limit` runs that may start at or before `now`."""
        executions: dict[ExecutionId, None] = {}
        while self._starts and self._starts[0][0] <= now and len(executions) < limit:
            executions[heapq.heappop(self._starts)[1]] = None
        for run in filter(None, map(self._view.execution, executions)):
            self._watch(run, now)
        return list(executions)
