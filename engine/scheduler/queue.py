"""What comes due, soonest first: by the second, and what is near in a min-heap.

A job that is not near is no more than its id in the list of the second in which it comes due. When
the second is near, the state says when exactly, and its jobs move into the heap. An item that the
state has moved past stays where it is and is dropped when it comes up; nothing here decides, so a
stale item costs a comparison and never a wrong run.
"""

from __future__ import annotations

import heapq
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator

from engine.core.clock import SECOND_US
from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.execution import EARLIER_RUN, Execution
from engine.model.resource import NAMESPACE
from engine.scheduler.ahead import AHEAD_US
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
from engine.state.view import View

_COMMON = frozenset({AttemptEnded, ExecutionEnded})
FAIR_FROM = 200
"""So many jobs in one second are shared out among namespaces."""


class DueQueue:
    """Fire times of jobs and start times of waiting executions, as instants in microseconds UTC."""

    def __init__(self, view: View) -> None:
        self._view = view
        self._later: dict[Instant, list[JobId]] = {}
        """Jobs by the second in which they come due, in no order."""
        self._seconds: list[Instant] = []
        """A heap of the keys of `_later`."""
        self._near_until: Instant = 0
        """What comes due before this stands in `_fires`."""
        self._fires: list[tuple[Instant, int, JobId, Instant]] = []
        """A heap: when to look, in which turn, the job, its fire time.

        The times differ for what was put off. Of many that are due together the namespaces have
        their first jobs in the first turn, and so on.
        """
        self._starts: list[tuple[Instant, ExecutionId]] = []
        self._at_end: set[JobId] = set()
        """Jobs whose next fire time waits for the end of a run."""
        self._with_queue: set[JobId] = set()
        """Jobs with runs that wait for earlier runs."""

    def rebuild(self) -> None:
        """Start over from the state: on start and on takeover."""
        self._later, self._seconds, self._near_until, self._fires = {}, [], 0, []
        for job, at in self._view.next_fires().items():
            self._push(at, job)
        self._starts = []
        self._with_queue.clear()
        self._ask_again(self._view.open_executions())
        self._at_end.clear()

    def take(self, committed: Committed) -> None:
        """Note what an entry made due."""
        for event in committed.events:
            if type(event) in _COMMON:  # most events by far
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
                if isinstance(event, JobUpdated):  # what it waits for may be another place now
                    self._ask_again(self._view.open_executions(event.job.id))
            elif isinstance(event, ResourceSaved | ResourceDeleted):
                if event.resource.kind == NAMESPACE:
                    self._ask_again(self._view.open_executions())
            elif isinstance(event, CalendarSaved):
                for job, next_us in event.moved:
                    if next_us is not None and job.enabled:
                        self._push(next_us, job.id)
            elif isinstance(event, JobsResumed):
                self.wake_up()
            elif isinstance(event, RetryScheduled | ExecutionAdded | ExecutionQueued):
                if isinstance(event, ExecutionAdded) and event.next_us is not None:
                    self._push(event.next_us, event.execution.job_id)
                self._ask_again([event.execution])
            elif isinstance(event, ClusterStarted):
                for job_id in event.jobs:
                    self._push(event.at, job_id)
            elif isinstance(event, HandoffsChanged):
                for job_id in event.handoffs:
                    if (next_us := self._view.next_us(job_id)) is not None:
                        self._push(next_us, job_id)

    def _ask_again(self, executions: Iterable[Execution]) -> None:
        """Have those begin that wait for their moment, and not for places, workers or a target.

        Those that wait for other jobs do so until then at most.
        """
        for one in executions:
            if one.is_timed or one.after:
                heapq.heappush(self._starts, (one.due_us, one.id))
            if one.waited == EARLIER_RUN:
                self._with_queue.add(one.job_id)

    def _advance_queue(self, job: JobId) -> None:
        """Propose the first run in a job's queue, and the workflow steps that may pass it."""
        if job in self._with_queue:
            runs = self._view.open_executions(job)
            if not runs:
                self._with_queue.remove(job)
            self._ask_again([*runs[:1], *(run for run in runs[1:] if run.part)])

    def look_at_end(self, job: JobId) -> None:
        """Look at a job's next fire time again when a run of it ends."""
        self._at_end.add(job)

    def _job_is_free(self, job: JobId) -> None:
        if job in self._at_end and (at := self._view.next_us(job)) is not None:
            self._at_end.remove(job)
            self._push(at, job)

    def soonest_first(self) -> Iterator[JobId]:
        """The jobs that will fire, by the second; those that did meanwhile are left out."""
        yield from [job for _, _, job, _ in self._fires]
        for second in sorted(self._later):
            yield from self._later.get(second, ())

    def put_off(self, later: Iterable[tuple[Instant, JobId, Instant]]) -> None:
        """Look at fire times again at a later instant than their own."""
        for wake, job, at in later:
            heapq.heappush(self._fires, (wake, 0, job, at))

    def _push(self, at: Instant, job: JobId) -> None:
        if at < self._near_until:
            heapq.heappush(self._fires, (at, 0, job, at))
            return
        second = at - at % SECOND_US
        jobs = self._later.get(second)
        if jobs is None:
            self._later[second] = [job]
            heapq.heappush(self._seconds, second)
        else:
            jobs.append(job)

    def _come_near(self, now: Instant) -> None:
        """Put in order what comes due in the seconds that begin soon."""
        next_us = self._view.next_us
        while self._seconds and self._seconds[0] <= now + AHEAD_US:
            second = heapq.heappop(self._seconds)
            self._near_until = second + SECOND_US
            jobs = dict.fromkeys(self._later.pop(second))
            turn_of = self._turns() if len(jobs) >= FAIR_FROM else lambda _job, _at: 0
            for job in jobs:
                at = next_us(job)
                if at is not None and second <= at < self._near_until:
                    heapq.heappush(self._fires, (at, turn_of(job, at), job, at))

    def _turns(self) -> Callable[[JobId, Instant], int]:
        """Gives out turns: as many a turn to each namespace as its weight says."""
        counts: defaultdict[tuple[str, Instant], int] = defaultdict(int)
        weights: dict[str, float] = {}

        def turn_of(job_id: JobId, at: Instant) -> int:
            job = self._view.job(job_id)
            namespace = job.namespace if job else ""
            if namespace not in weights:
                weights[namespace] = self._view.weight(namespace)
            counts[namespace, at] += 1
            return int((counts[namespace, at] - 1) / weights[namespace])

        return turn_of

    def wake_up(self) -> None:
        """What was put off is looked at as soon as its fire time."""
        self._fires = [(at, turn, job, at) for _, turn, job, at in self._fires]
        heapq.heapify(self._fires)

    def next_fire(self, now: Instant) -> Instant | None:
        """When the soonest fire time is due, stale ones included.

        Of one that is not near at `now`, the second in which it is.
        """
        self._come_near(now)
        soonest = [self._fires[0][0]] if self._fires else []
        return min(soonest + self._seconds[:1], default=None)

    def wait_us(self, now: Instant, log_now: Instant) -> int | None:
        """How long until the soonest item is due, stale ones included; 0 or less: it is.

        Fire times come due by the cluster's time `now`, executions by the log's.
        """
        at = self.next_fire(now)
        waits = [] if at is None else [at - now]
        if self._starts:
            waits.append(self._starts[0][0] - log_now)
        return min(waits, default=None)

    def pop_fires(self, now: Instant, limit: int) -> list[JobId]:
        """Up to `limit` distinct jobs whose next fire time is at or before `now`."""
        self._come_near(now)
        next_us = self._view.next_us
        jobs: dict[JobId, None] = {}
        while self._fires and self._fires[0][0] <= now and len(jobs) < limit:
            _, _, job, at = heapq.heappop(self._fires)
            if next_us(job) == at:
                jobs[job] = None
        return list(jobs)

    def pop_starts(self, now: Instant, limit: int) -> list[ExecutionId]:
        """Up to `limit` executions that may start at or before `now`."""
        executions: dict[ExecutionId, None] = {}
        while self._starts and self._starts[0][0] <= now and len(executions) < limit:
            executions[heapq.heappop(self._starts)[1]] = None
        return list(executions)
