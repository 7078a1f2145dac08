"""Fair queue of attempts that wait for a slot, with limits per job and per target.

Attempts are served in turns (scheduling rounds). Each turn has some attempts from every namespace,
according to its weight, and from every job in it. Within a turn, attempts are ordered by fire time.
A burst from one job therefore delays the others by one turn, not by the whole burst.

The limits are enforced here and not by libcurl. A request queued in libcurl uses up its timeout
before it is sent, and is sent later than the check of the leader's lease.
"""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Callable
from heapq import heappop, heappush, heapreplace
from typing import Final, Protocol

import msgspec

from engine.core.ids import ExecutionId, Instant, JobId
from engine.dispatch.dispatcher import Request
from engine.model.jobs.job import Job

ATTEMPTS_PER_TURN: Final = 16
"""Number of attempts that a namespace with weight 1 gets in one turn of the fair queue."""
FREE_SLOT_FACTOR: Final = 4
"""When several targets are active, each may use this many times the number of free slots.

Each additional slow target therefore gets fewer slots, and some remain for fast targets.
"""


class TargetGate(Protocol):
    """Admission control for a target, beyond the queue's fixed concurrency limit."""

    @property
    def bound(self) -> int:
        """Maximum number of concurrent attempts at the target."""
        ...

    def defers(self, request: Request) -> bool:
        """Take over an attempt that has to wait outside the queue; return whether it did."""
        ...

    def allows_send(self) -> bool:
        """Return whether an attempt may be sent now. If not, its target is rechecked later."""
        ...

    def record_send(self, identity: ExecutionId) -> None:
        """Record that an attempt was sent.

        A dequeued attempt may still have to wait before that.
        """
        ...


class TargetQueue:
    """The running count, concurrency limit and queued attempts of one target.

    A burst arrives in order, so most of it is queued in `backlog`, which needs no comparisons.
    """

    __slots__ = ("backlog", "bound", "guard", "lag", "limit", "name", "running", "waiting")

    def __init__(self, name: str, bound: int, guard: TargetGate | None = None):
        self.name = name
        self.limit = bound
        self.bound = bound if guard is None else min(bound, guard.bound)
        self.guard = guard
        self.running = 0
        self.lag = 0
        """Number of turns by which the target is behind because it accepted no attempts."""
        self.waiting: list[QueuedAttempt] = []
        """Heap of the earliest queued attempt, and of those that arrived out of order."""
        self.backlog: deque[QueuedAttempt] = deque()
        """The other queued attempts, in order. None is earlier than the first in `waiting`."""

    def push(self, attempt: QueuedAttempt) -> None:
        """Queue an attempt."""
        if self.waiting and attempt > (self.backlog[-1] if self.backlog else self.waiting[0]):
            self.backlog.append(attempt)
        else:
            heappush(self.waiting, attempt)

    def pop(self) -> None:
        """Remove the earliest queued attempt."""
        if self.backlog:
            heapreplace(self.waiting, self.backlog.popleft())
        else:
            heappop(self.waiting)

    def replace(self, ordered: list[QueuedAttempt]) -> None:
        """Replace all queued attempts with a sorted list."""
        self.waiting, self.backlog = ordered[:1], deque(ordered[1:])


class JobFlow(msgspec.Struct, gc=False):
    """One job's share of the fair queue: its queued count and its virtual finish time.

    `neighbours` has the flows of all jobs in the same namespace, including this one while it has
    queued attempts.
    """

    job_id: JobId
    neighbours: dict[JobId, JobFlow]
    waiting: int = 0
    end: float = 0.0


class TurnScheduler:
    """Assigns attempts to rounds (turns) by weighted fair queueing: by namespace, then by job.

    Each attempt takes an interval of virtual time, which is longer if more jobs of its namespace
    are waiting or its weight is lower. A job's intervals are consecutive, and the end of an
    interval determines the attempt's turn.
    """

    def __init__(self, weight_of: Callable[[str], float]):
        self._weight_of = weight_of
        self._flows: dict[str, dict[JobId, JobFlow]] = {}
        self._now = 0.0
        self.turn = 0
        """The latest round of weighted fair queueing that has been served."""

    def enter(self, job: Job) -> JobFlow:
        """Count another queued attempt of a job, and return the job's fair-queueing flow.

        The flow has the new virtual finish time.
        """
        namespace = job.spec.namespace
        flows = self._flows.get(namespace)
        if flows is None:
            flows = self._flows[namespace] = {}
        flow = flows.get(job.id)
        if flow is None:
            flow = flows[job.id] = JobFlow(job.id, flows)
        flow.waiting += 1
        now = self._now
        start = flow.end if flow.end > now else now
        flow.end = start + len(flows) / self._weight_of(namespace)
        return flow

    def remove_attempt(self, flow: JobFlow, turn: int = 0) -> None:
        """Remove one attempt from a job's fair-queueing flow.

        Virtual time advances to the scheduling round `turn` if that is later.
        """
        if turn > self.turn:
            self.turn, self._now = turn, float(turn * ATTEMPTS_PER_TURN)
        flow.waiting -= 1
        if not flow.waiting:
            del flow.neighbours[flow.job_id]


class QueuedAttempt(msgspec.Struct, order=True, gc=False):
    """A queued or running attempt, ordered by fair-queueing round, then fire time, then arrival.

    The dispatch worker sets its start time, the deadline at which the worker aborts it if its
    protocol has not (monotonic microseconds), and the secrets that were sent with it. It needs no
    garbage collection because it and its target refer to each other only while it is queued.
    """

    turn: int
    scheduled_us: Instant
    order: int
    request: Request
    target: TargetQueue
    flow: JobFlow
    started_us: Instant = 0
    until_us: int = 0
    secrets: tuple[str, ...] = ()


class _JobSlots:
    """The number of running attempts of a job, and those waiting for a job slot, by target."""

    __slots__ = ("running", "waiting")

    def __init__(self) -> None:
        self.running = 0
        self.waiting: dict[str, list[QueuedAttempt]] = {}


class FairQueue:
    """Queue of attempts that tracks how many are running. It is used by a single thread.

    Each target has its own queue, and only the head of a queue whose target has a free slot is
    examined. The cost therefore depends on how many attempts can start, not on how many are
    waiting. An attempt whose job is at its limit then waits for a job slot.

    Args:
        per_job_max: maximum concurrent attempts of one job; 0 means no limit.
        per_target_max: maximum concurrent attempts at one target; 0 means no limit.
        weight_of: returns a namespace's share relative to other namespaces.
        places: maximum concurrent attempts in total; 0 means no limit.

    Attributes:
        guard_of: returns the guard of a target, if it has one.
    """

    def __init__(
        self,
        *,
        per_job_max: int,
        per_target_max: int,
        weight_of: Callable[[str], float] = lambda _: 1.0,
        places: int = 0,
    ):
        self._free = places or 1 << 40
        self.guard_of: Callable[[str], TargetGate | None] = lambda _: None
        self._crowded_targets: list[TargetQueue] = []
        """Targets that must wait until more slots are free."""
        self._per_job_max = per_job_max
        self._per_target_max = per_target_max if per_target_max > 0 else sys.maxsize
        self._per_cluster_max = max(
            self._per_target_max, places * FREE_SLOT_FACTOR // (FREE_SLOT_FACTOR + 1)
        )
        """The limit for a Kubernetes cluster, whose attempts need no connection of their own."""
        self._urgent: deque[QueuedAttempt] = deque()
        self._order = 0
        self._turns = TurnScheduler(weight_of)
        self._live: dict[ExecutionId, QueuedAttempt] = {}
        # Entries exist while attempts run or wait. Jobs are tracked only if they have a limit.
        self._targets: dict[str, TargetQueue] = {}
        self._jobs: dict[str, _JobSlots] = {}
        self._heads: list[tuple[int, QueuedAttempt]] = []
        """Heap of the queue heads of targets that have a free slot, ordered by turn.

        Stale entries are skipped.
        """

    def __len__(self) -> int:
        return len(self._live)

    @property
    def ready(self) -> bool:
        """Whether a queued attempt might be ready for `take` to dequeue."""
        return bool(self._heads or self._urgent)

    def __contains__(self, execution_id: ExecutionId) -> bool:
        return execution_id in self._live

    def request_of(self, execution_id: ExecutionId) -> Request | None:
        """Return a run's request if it is waiting."""
        queued = self._live.get(execution_id)
        return queued.request if queued else None

    def requests(self) -> list[Request]:
        """Return the requests that are waiting."""
        return [queued.request for queued in self._live.values()]

    def since_us(self) -> Instant | None:
        """Return the start time of the attempt that was queued first, of those still waiting."""
        first = next(iter(self._live.values()), None)
        return first.request.execution.attempt_started_us if first else None

    def add(self, request: Request, target: str, *, is_urgent: bool = False) -> None:
        """Queue a request for `target`, replacing any queued attempt of the same run.

        An urgent attempt counts towards its target's and its job's limits, but does not wait.
        """
        execution = request.execution
        if execution.id in self._live:
            self.drop(execution.id)
        self._order += 1
        flow = self._turns.enter(request.job)
        turn, scheduled_us = int(flow.end) // ATTEMPTS_PER_TURN, execution.scheduled_us
        queue = self._targets.get(target) or self._target(target, request)
        attempt = QueuedAttempt(turn, scheduled_us, self._order, request, queue, flow)
        self._live[execution.id] = attempt
        if is_urgent:
            self._urgent.append(attempt)
        else:
            self._queue(attempt)

    def drop(self, execution_id: ExecutionId) -> None:
        """Remove a run from the queue. Its heap entry is skipped when it reaches the top."""
        attempt = self._live.pop(execution_id, None)
        if attempt is not None:
            self._turns.remove_attempt(attempt.flow)

    def clear(self) -> None:
        """Remove all queued attempts. Running attempts still count towards the limits."""
        for execution_id in tuple(self._live):
            self.drop(execution_id)
        self._heads.clear()
        self._crowded_targets.clear()
        for target in self._targets.values():
            target.replace([])
        for job in self._jobs.values():
            job.waiting.clear()
        self._targets = {name: target for name, target in self._targets.items() if target.running}
        self._jobs = {job_id: job for job_id, job in self._jobs.items() if job.running}

    def take(self) -> QueuedAttempt | None:
        """Dequeue the next attempt that the limits allow. It holds its slot until `done`."""
        if self._urgent and (urgent := self._take_urgent()):
            return urgent
        while self._heads:
            turn, attempt = heappop(self._heads)
            target = attempt.target
            queue = target.waiting
            if not queue or queue[0] is not attempt or target.running >= target.bound:
                continue
            if target.running > FREE_SLOT_FACTOR * self._free and len(self._targets) > 1:
                self._crowded_targets.append(target)
                continue
            execution = attempt.request.execution
            waits = self._live.get(execution.id) is attempt
            if waits and target.guard is not None:
                if target.guard.defers(attempt.request):
                    self.drop(execution.id)
                    waits = False
                elif not target.guard.allows_send():
                    continue
            target.pop()
            runs = waits and (self._per_job_max <= 0 or self._acquire_job_slot(attempt))
            if runs:
                del self._live[execution.id]
                self._turns.remove_attempt(attempt.flow, turn)
                target.running += 1
                self._free -= 1
            if target.running < target.bound:
                self._offer(target)
            if self._per_job_max > 0 and (runs or not waits):
                self._requeue_for_job(
                    execution.job_id
                )  # the job may have a slot for its next attempt
            if runs:
                return attempt
        return None

    def _take_urgent(self) -> QueuedAttempt | None:
        while self._urgent:
            attempt = self._urgent.popleft()
            execution = attempt.request.execution
            if self._live.get(execution.id) is attempt:
                self.drop(execution.id)
                attempt.target = self._target(attempt.target.name, attempt.request)
                attempt.target.running += 1
                self._free -= 1
                if self._per_job_max > 0:
                    self._jobs.setdefault(execution.job_id, _JobSlots()).running += 1
                return attempt
        return None

    def done(self, taken: QueuedAttempt) -> None:
        """Release the slots of an attempt that has finished."""
        target = taken.target
        was_full = target.running >= target.bound
        target.running -= 1
        self._free += 1
        if self._crowded_targets:
            crowding, self._crowded_targets = self._crowded_targets, []
            for crowded in crowding:
                if crowded.waiting:
                    self._push_head(crowded)
        if was_full or not target.running:
            self._offer(target)
        if self._per_job_max > 0:
            job_id = taken.request.execution.job_id
            self._jobs[job_id].running -= 1
            self._requeue_for_job(job_id)

    def _target(self, name: str, request: Request) -> TargetQueue:
        target = self._targets.get(name)
        if target is None:
            is_cluster = request.job.spec.protocol == "kubernetes"
            limit = self._per_cluster_max if is_cluster else self._per_target_max
            target = self._targets[name] = TargetQueue(name, limit, self.guard_of(name))
        return target

    # ---- for target guards -----------------------------------------------------------------------

    def targets(self) -> list[str]:
        """Return the names of the targets that have running or queued attempts."""
        return list(self._targets)

    def has(self, name: str) -> bool:
        """Return whether a target has running or queued attempts."""
        return name in self._targets

    def count(self, name: str) -> int:
        """Return the approximate number of attempts that are queued for a target."""
        target = self._targets.get(name)
        return len(target.waiting) + len(target.backlog) if target else 0

    def guard(self, name: str, guard: TargetGate | None) -> None:
        """Set a target's admission control (its guard), or remove it if `guard` is None."""
        target = self._targets.get(name)
        if target is not None:
            target.guard = guard
            most = target.limit
            target.bound = most if guard is None else min(most, guard.bound)
            self.offer(name)

    def offer(self, name: str) -> None:
        """Make the first queued attempt of a target eligible for `take` again."""
        target = self._targets.get(name)
        if target is not None and target.waiting and target.running < target.bound:
            self._push_head(target)

    def remove_queued(
        self, name: str, most: int, matches: Callable[[Request], bool] = lambda _: True
    ) -> list[Request]:
        """Remove and return a target's matching queued attempts, except the first `most`."""
        target = self._targets.get(name)
        if target is None or self.count(name) <= most:
            return []
        live = self._live.get
        queue = sorted(
            attempt
            for attempt in (*target.waiting, *target.backlog)
            if live(attempt.request.execution.id) is attempt
        )
        removed = [taken.request for taken in queue if matches(taken.request)][most:]
        for request in removed:
            self.drop(request.execution.id)
        target.replace([taken for taken in queue if taken.request.execution.id in self._live])
        self._offer(target)
        return removed

    def _queue(self, attempt: QueuedAttempt) -> None:
        target = attempt.target
        target.push(attempt)
        if target.waiting[0] is attempt and target.running < target.bound:
            self._push_head(target)

    def _push_head(self, target: TargetQueue) -> None:
        """Offer a target's first attempt, in the current round or a later one.

        Attempts that waited for their target keep their spacing, and do not overtake all others.
        """
        first, now = target.waiting[0], self._turns.turn
        target.lag = max(target.lag, now - first.turn) if first.turn < now else 0
        heappush(self._heads, (first.turn + target.lag, first))

    def _offer(self, target: TargetQueue) -> None:
        """Make a target's first attempt eligible to be dequeued, if the target has a free slot.

        An idle target is removed from the queue.
        """
        if target.waiting:
            self._push_head(target)
        elif not target.running:
            del self._targets[target.name]

    def _acquire_job_slot(self, attempt: QueuedAttempt) -> bool:
        """Acquire one of a job's concurrency slots, or queue the attempt and return False."""
        job_id = attempt.request.execution.job_id
        job = self._jobs.get(job_id)
        if job is None:
            job = self._jobs[job_id] = _JobSlots()
        if job.running < self._per_job_max:
            job.running += 1
            return True
        heappush(job.waiting.setdefault(attempt.target.name, []), attempt)
        return False

    def _requeue_for_job(self, job_id: str) -> None:
        """If a job has a free slot, requeue its first waiting attempt at each target."""
        job = self._jobs.get(job_id)
        if job is None or job.running >= self._per_job_max:
            return
        for name, waiting in tuple(job.waiting.items()):
            while waiting:
                attempt = heappop(waiting)
                if self._live.get(attempt.request.execution.id) is attempt:
                    # Its old entry may have been deleted.
                    attempt.target = self._target(name, attempt.request)
                    self._queue(attempt)
                    break
            if not waiting:
                del job.waiting[name]
        if not job.running and not job.waiting:
            del self._jobs[job_id]
