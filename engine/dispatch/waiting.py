"""Attempts that wait for a place: in fair turns, within bounds a job and a target.

A turn has some attempts of each namespace, as its weight says, and of each job within it; those of
one turn go by their fire time. So a burst of one keeps the others waiting for a turn, not for all
of it.

The bounds are kept here and not by libcurl: what libcurl queues runs down its deadline unsent, and
leaves later than the moment at which the lease was asked about.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from heapq import heappop, heappush
from typing import Final, Protocol

import msgspec

from engine.core.ids import ExecutionId, Instant, JobId
from engine.dispatch.dispatcher import Request
from engine.model.job import Job

TURN: Final = 16
"""So many attempts a namespace of weight 1 has in a turn."""
CROWD: Final = 4
"""A target that is not alone may have as many times the places that are free: each further one that
is slow takes less, and some are left for those that are not."""


class Gate(Protocol):
    """What says more of a target than how many attempts may be there."""

    @property
    def bound(self) -> int:
        """So many may be there at once."""
        ...

    def defers(self, request: Request) -> bool:
        """Take over an attempt that has to wait outside the queue; return whether it did."""
        ...

    def lets(self) -> bool:
        """Whether one may leave now; else the target is offered again when it may."""
        ...

    def begun(self, identity: ExecutionId) -> None:
        """Hear that one has left; what was taken may still have to wait for something else."""
        ...


class Target:
    """How many attempts are at a target, less than its bound while it is free, and which wait."""

    __slots__ = ("bound", "guard", "lag", "name", "running", "waiting")

    def __init__(self, name: str, bound: int, guard: Gate | None = None):
        self.name = name
        self.bound = bound if guard is None else min(bound, guard.bound)
        self.guard = guard
        self.running = 0
        self.lag = 0
        """By so many turns it is behind, since it took nobody for a while."""
        self.waiting: list[Taken] = []
        """A heap: the soonest comes first."""

    def turn_at(self, now: int) -> int:
        """The turn of the first that waits: none that has gone by.

        What waited for its target keeps its distances, and has no claim to go before all others.
        """
        turn = self.waiting[0].turn
        self.lag = max(self.lag, now - turn) if turn < now else 0
        return turn + self.lag


class Flow:
    """The attempts of one job that wait: how many, and how far their stretches go."""

    __slots__ = ("end", "job_id", "neighbours", "waiting")

    def __init__(self, job_id: JobId, neighbours: dict[JobId, Flow]):
        self.job_id = job_id
        self.neighbours = neighbours
        """Those of the same namespace, this one among them."""
        self.waiting = 0
        self.end = 0.0


class Turns:
    """Who goes in which turn: weighted fair queueing, by namespace and then by job.

    Each attempt takes a stretch of time, the longer the more jobs of its namespace wait and the
    less its weight is. The stretches of a job follow each other, and the end of one says its turn.
    """

    def __init__(self, weight_of: Callable[[str], float]):
        self._weight_of = weight_of
        self._flows: dict[str, dict[JobId, Flow]] = {}
        self._now = 0.0

    def enter(self, job: Job) -> Flow:
        """The flow of a job of which one attempt more waits, up to the end of its stretch."""
        namespace = job.spec.namespace
        flows = self._flows.get(namespace)
        if flows is None:
            flows = self._flows[namespace] = {}
        flow = flows.get(job.id)
        if flow is None:
            flow = flows[job.id] = Flow(job.id, flows)
        flow.waiting += 1
        now = self._now
        start = flow.end if flow.end > now else now
        flow.end = start + len(flows) / self._weight_of(namespace)
        return flow

    @property
    def turn(self) -> int:
        """The latest that was had."""
        return int(self._now) // TURN

    def leave(self, flow: Flow, turn: int = 0) -> None:
        """One waits no more; the time is that of the latest turn that was had."""
        if turn * TURN > self._now:
            self._now = float(turn * TURN)
        flow.waiting -= 1
        if not flow.waiting:
            del flow.neighbours[flow.job_id]


class Taken(msgspec.Struct, order=True, gc=False):
    """A request on its way, ordered by its turn, by fire time and then by arrival.

    When it began, when the worker ends it if its protocol did not (monotonic microseconds), and
    which secrets were sent with it, is the worker's to say. No collection of garbage need look at
    it: it and its target hold each other only while it waits.
    """

    turn: int
    scheduled_us: Instant
    order: int
    request: Request
    target: Target
    flow: Flow
    started_us: Instant = 0
    until_us: int = 0
    secrets: tuple[str, ...] = ()


class _Job:
    """How many attempts of a job run, and which wait for that, by their targets."""

    __slots__ = ("running", "waiting")

    def __init__(self) -> None:
        self.running = 0
        self.waiting: dict[str, list[Taken]] = {}


class Waiting:
    """What waits, and how many of what was taken still run; used by one thread.

    Each target has a queue, and only the first of a queue whose target is free is looked at: a turn
    costs what can be begun and not what waits. What then meets a full job waits for that.

    Args:
        per_job_max: attempts of one job that run at once; 0 means no bound.
        per_target_max: attempts at one target at once; 0 means no bound.
        weight_of: the share of a namespace beside others.
        places: how many attempts of all may run at once; 0 means no bound.

    Attributes:
        guard_of: gives the guard of a target, where it has one.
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
        self.guard_of: Callable[[str], Gate | None] = lambda _: None
        self._crowding: list[Target] = []
        """Those that wait until more places are free."""
        self._per_job_max = per_job_max
        self._per_target_max = per_target_max if per_target_max > 0 else sys.maxsize
        self._order = 0
        self._turns = Turns(weight_of)
        self._live: dict[ExecutionId, Taken] = {}
        # Both are known while anything runs or waits there, and jobs only where they have a bound.
        self._targets: dict[str, Target] = {}
        self._jobs: dict[str, _Job] = {}
        self._first: list[tuple[int, Taken]] = []
        """The first of each queue whose target is free, by their turns; what is none any more is
        passed over."""

    def __len__(self) -> int:
        return len(self._live)

    @property
    def ready(self) -> bool:
        """Whether `take` is worth asking."""
        return bool(self._first)

    def __contains__(self, execution_id: ExecutionId) -> bool:
        return execution_id in self._live

    def since_us(self) -> Instant | None:
        """When the attempt began that waits longest; it looks at everything that waits."""
        waiting = self._live.values()
        return min((one.request.execution.attempt_started_us for one in waiting), default=None)

    def add(self, request: Request, target: str) -> None:
        """Let a request to `target` wait; an earlier attempt of its execution waits no longer."""
        execution = request.execution
        if execution.id in self._live:
            self.drop(execution.id)
        self._order += 1
        flow = self._turns.enter(request.job)
        turn, at = int(flow.end) // TURN, execution.scheduled_us
        one = Taken(turn, at, self._order, request, self._target(target), flow)
        self._live[execution.id] = one
        self._queue(one)

    def drop(self, execution_id: ExecutionId) -> None:
        """Forget one execution; its item is passed over when it turns up."""
        one = self._live.pop(execution_id, None)
        if one is not None:
            self._turns.leave(one.flow)

    def clear(self) -> None:
        """Forget all that waits; what runs still counts."""
        for execution_id in tuple(self._live):
            self.drop(execution_id)
        self._first.clear()
        self._crowding.clear()
        for target in self._targets.values():
            target.waiting.clear()
        for job in self._jobs.values():
            job.waiting.clear()
        self._targets = {name: one for name, one in self._targets.items() if one.running}
        self._jobs = {job_id: one for job_id, one in self._jobs.items() if one.running}

    def take(self) -> Taken | None:
        """The next request that the bounds allow; it runs until `done`."""
        while self._first:
            turn, one = heappop(self._first)
            target = one.target
            queue = target.waiting
            if not queue or queue[0] is not one or target.running >= target.bound:
                continue
            if target.running > CROWD * self._free and len(self._targets) > 1:
                self._crowding.append(target)
                continue
            execution = one.request.execution
            waits = self._live.get(execution.id) is one
            if waits and target.guard is not None:
                if target.guard.defers(one.request):
                    self.drop(execution.id)
                    waits = False
                elif not target.guard.lets():
                    continue
            heappop(queue)
            runs = waits and (self._per_job_max <= 0 or self._enters_job(one))
            if runs:
                del self._live[execution.id]
                self._turns.leave(one.flow, turn)
                target.running += 1
                self._free -= 1
            if target.running < target.bound:
                self._offer(target)
            if self._per_job_max > 0 and (runs or not waits):
                self._call_back(execution.job_id)  # there may be place for the next one
            if runs:
                return one
        return None

    def done(self, taken: Taken) -> None:
        """What was taken has ended."""
        target = taken.target
        was_full = target.running >= target.bound
        target.running -= 1
        self._free += 1
        if self._crowding:
            crowding, self._crowding = self._crowding, []
            for one in crowding:
                if one.waiting:
                    self._line_up(one)
        if was_full or not target.running:
            self._offer(target)
        if self._per_job_max > 0:
            job_id = taken.request.execution.job_id
            self._jobs[job_id].running -= 1
            self._call_back(job_id)

    def _target(self, name: str) -> Target:
        target = self._targets.get(name)
        if target is None:
            guard = self.guard_of(name)
            target = self._targets[name] = Target(name, self._per_target_max, guard)
        return target

    # ---- for those who guard targets ------------------------------------------------------------

    def targets(self) -> list[str]:
        """The targets at which something runs or waits."""
        return list(self._targets)

    def has(self, name: str) -> bool:
        """Whether something runs or waits at a target."""
        return name in self._targets

    def count(self, name: str) -> int:
        """About how many attempts wait for a target."""
        target = self._targets.get(name)
        return len(target.waiting) if target else 0

    def guard(self, name: str, guard: Gate | None) -> None:
        """Have a target guarded from now on, or no more."""
        target = self._targets.get(name)
        if target is not None:
            target.guard = guard
            most = self._per_target_max
            target.bound = most if guard is None else min(most, guard.bound)
            self.offer(name)

    def offer(self, name: str) -> None:
        """Have the first that waits for a target looked at again."""
        target = self._targets.get(name)
        if target is not None and target.waiting and target.running < target.bound:
            self._line_up(target)

    def leave(
        self, name: str, most: int, matches: Callable[[Request], bool] = lambda _: True
    ) -> list[Request]:
        """Remove and return the matching attempts that wait for a target, but the first `most`."""
        target = self._targets.get(name)
        if target is None or len(target.waiting) <= most:
            return []
        live = self._live.get
        queue = sorted(one for one in target.waiting if live(one.request.execution.id) is one)
        removed = [taken.request for taken in queue if matches(taken.request)][most:]
        for request in removed:
            self.drop(request.execution.id)
        target.waiting = [taken for taken in queue if taken.request.execution.id in self._live]
        self._offer(target)
        return removed

    def _queue(self, one: Taken) -> None:
        target = one.target
        heappush(target.waiting, one)
        if target.waiting[0] is one and target.running < target.bound:
            self._line_up(target)

    def _line_up(self, target: Target) -> None:
        heappush(self._first, (target.turn_at(self._turns.turn), target.waiting[0]))

    def _offer(self, target: Target) -> None:
        """Have the first for a free target looked at; forget a target where nothing is left."""
        if target.waiting:
            self._line_up(target)
        elif not target.running:
            del self._targets[target.name]

    def _enters_job(self, one: Taken) -> bool:
        """Take a place of its job; where there is none, it waits for one."""
        job_id = one.request.execution.job_id
        job = self._jobs.get(job_id)
        if job is None:
            job = self._jobs[job_id] = _Job()
        if job.running < self._per_job_max:
            job.running += 1
            return True
        heappush(job.waiting.setdefault(one.target.name, []), one)
        return False

    def _call_back(self, job_id: str) -> None:
        """If a job has a place, let the first that waits for it try again at each target."""
        job = self._jobs.get(job_id)
        if job is None or job.running >= self._per_job_max:
            return
        for name, waiting in tuple(job.waiting.items()):
            while waiting:
                one = heappop(waiting)
                if self._live.get(one.request.execution.id) is one:
                    one.target = self._target(name)  # the one of then may have been forgotten
                    self._queue(one)
                    break
            if not waiting:
                del job.waiting[name]
        if not job.running and not job.waiting:
            del self._jobs[job_id]
