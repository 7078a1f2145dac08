"""Per-target guards that combine a circuit breaker, a retry budget and a rate limit."""

from __future__ import annotations

import threading
from collections.abc import Callable, Container, Mapping, Sequence
from functools import partial
from itertools import islice
from typing import Final, NamedTuple

from engine.core.clock import SECOND_US, Clock, rfc3339
from engine.core.durations import format_duration
from engine.core.ids import ExecutionId, JobId
from engine.dispatch.dispatcher import Request, TargetRejection
from engine.dispatch.fair_queue import FairQueue, QueuedAttempt
from engine.dispatch.guards.breaker import Breaker
from engine.dispatch.guards.budget import RateLimiter, RetryBudget
from engine.dispatch.guards.limits import DEFAULT, TargetLimits, TargetLimitTable
from engine.dispatch.reactor import Reactor
from engine.dispatch.target_names import uses_shared_server
from engine.model.circuit import Circuit, State
from engine.model.runs.execution import AttemptOutcome, AttemptResult

ALL: Final = 1 << 30
IDLE_EXPIRY_US: Final = 120 * SECOND_US
"""A target's guard is removed after the target has been healthy for this long."""
MEMORY_QUEUE_US: Final = 5 * SECOND_US
"""Attempts that the rate limit allows within this time wait in memory; others in the log."""
RAMP_UP_INITIAL_RUNS: Final = 20
RAMP_UP_S: Final = 10
"""Runs released in the first second after a target recovers. This doubles each second."""
QUEUE_SCAN_PER_S: Final = 2_000
"""How many queued attempts per second, on average, are checked against an open breaker."""
_OVERLOAD_STATUSES: Final = frozenset({429, 502, 503, 504})
"""HTTP statuses that indicate an overloaded or broken target, not an error in one job."""


class TargetStatus(NamedTuple):
    """A snapshot of a target's circuit breaker and limits, to record in the Raft log.

    Attributes:
        state: the state of the target's circuit breaker.
        reason: why the breaker is not closed.
        free_slots: how many waiting runs may start now.
        retries: how many of those may be retries.
        failed_jobs: the jobs that the breaker holds back. Empty while it is closed. This is the
            breaker's own collection, because a copy could be large.
        exempt_slots: how many runs of other jobs may start now although it is not closed.
    """

    state: State
    reason: str
    free_slots: int
    retries: int
    failed_jobs: Container[JobId]
    exempt_slots: int


class DeferredAttempt(NamedTuple):
    """An attempt deferred by a circuit breaker, retry budget or rate limit, and the reason."""

    request: Request
    target: str
    waited: str
    wait_us: int


def target_error_of(result: AttemptResult, slow_us: int = 0) -> str:
    """Describe the target error that an attempt shows, or return "" if there is none.

    Failures that are specific to the job do not count against the target.
    """
    if slow_us and result.finished_us - result.started_us > slow_us:
        return f"an answer only after {format_duration(slow_us)}"
    if isinstance(result, TargetRejection):
        return ""
    if result.outcome is AttemptOutcome.TIMEOUT:
        return "a time-out"
    if result.outcome is not AttemptOutcome.FAILED or result.retry_after_us is None:
        return ""
    if result.status_code in _OVERLOAD_STATUSES:
        return f"status {result.status_code}"
    return "" if result.status_code else "no answer"


class Guard:
    """The circuit breaker, retry budget and rate limit of one target.

    Use it only in the dispatch thread.
    """

    __slots__ = (
        *("_clock", "_defer", "_pace", "_reactor", "_wake", "breaker", "budget"),
        *("limits", "name", "next_scan_us", "order", "seen_us"),
    )

    def __init__(
        self,
        name: str,
        limits: TargetLimits,
        clock: Clock,
        reactor: Reactor,
        *,
        wake: Callable[[], None],
        defer: Callable[[Guard, Request, str], None],
    ):
        self.name = name
        self._clock = clock
        self._reactor = reactor
        self._wake = wake
        self._defer = defer
        self.seen_us = now = clock.monotonic_us()
        """When the guard was last needed, in monotonic microseconds."""
        self.next_scan_us = now
        """When the target's queue may next be checked against the open breaker."""
        self.order: Circuit | None = None
        """A user's manual override of the circuit breaker, if there is one."""
        self.breaker = Breaker(limits.probes, limits.errors, now)
        self.budget = RetryBudget(limits.retries)
        self.set_limits(limits)

    def set_limits(self, limits: TargetLimits) -> None:
        """Apply new limits to the target."""
        self.limits = limits
        self.breaker.probes, self.breaker.errors = limits.probes, limits.errors
        self.budget.share = limits.retries
        if not limits.has_breaker and self.breaker.state is not State.CLOSED:
            self.breaker.close(self._clock.monotonic_us())
        self._pace = RateLimiter(limits.rate, self._clock.monotonic_us()) if limits.rate else None

    @property
    def bound(self) -> int:
        """The maximum number of concurrent attempts at the target."""
        return self.limits.concurrency or ALL

    def has_failed(self, request: Request) -> bool:
        """Return whether this is a new attempt of a job whose last one failed at this target."""
        execution = request.execution
        return execution.job_id in self.breaker.failed_jobs and execution.lease is None

    def defers(self, request: Request) -> bool:
        """Make an attempt that the circuit breaker holds back wait in the Raft log.

        It then blocks no other attempts in the in-memory queue.
        """
        if self.breaker.allows_attempt or not self.has_failed(request):
            return False
        self._defer(self, request, self.breaker_reason)
        return True

    def allows_send(self) -> bool:
        """Return whether an attempt may be sent now. If not, it is offered again when it may."""
        if self.order is not None and self.order.is_open:
            return False
        now = self._clock.monotonic_us()
        if self.limits is not DEFAULT:
            self.seen_us = now
        if self._pace is not None and (wait_us := self._pace.take(now)):
            self._reactor.call_after(wait_us, self._wake)
            return False
        return True

    def record_send(self, identity: ExecutionId) -> None:
        """Record that an attempt was sent to the target."""
        now = self._clock.monotonic_us()
        if self.order is None:
            self.breaker.record_send(identity, now)
        self.budget.record_call(now)

    def record_result(self, request: Request, fault: str) -> None:
        """Record the result of an attempt at the target."""
        now = self._clock.monotonic_us()
        if fault:
            self.seen_us = now
        elif request.execution.failures:
            self.budget.record_success()
        if self.order is None and self.limits.has_breaker:
            self.breaker.record_result(request.execution.id, request.execution.job_id, fault, now)

    def queue_capacity(self) -> int:
        """Return how many attempts may wait in memory. The others wait in the Raft log."""
        if self.order is not None and self.order.is_open:
            return 0
        return self._pace.allowance(MEMORY_QUEUE_US) if self._pace else ALL

    def is_idle(self, now: int) -> bool:
        """Return whether the target has been healthy long enough to discard its circuit breaker."""
        rate = self.limits.rate
        kept_us = max(IDLE_EXPIRY_US, rate.window_s * SECOND_US if rate else 0)
        is_well = self.breaker.state is State.CLOSED and self.order is None
        return is_well and now - self.seen_us > kept_us

    def status(self, waiting: int) -> TargetStatus:
        """Return the target's status, given the number of attempts waiting in memory."""
        now, breaker = self._clock.monotonic_us(), self.breaker
        capacity = self.queue_capacity()
        if breaker.state is not State.CLOSED:
            probes = max(0, breaker.probes_left - waiting)
            exempt_room = max(0, capacity - waiting)
            return TargetStatus(
                breaker.state, breaker.reason, probes, probes, breaker.failed_jobs, exempt_room
            )
        if breaker.closed_us is not None:
            seconds = (now - breaker.closed_us) // SECOND_US
            capacity = min(
                capacity, RAMP_UP_INITIAL_RUNS << seconds if seconds < RAMP_UP_S else ALL
            )
        return TargetStatus(
            State.CLOSED,
            "",
            max(0, capacity - waiting),
            self.budget.retries_allowed(now),
            frozenset(),
            0,
        )

    @property
    def breaker_reason(self) -> str:
        """The wait reason of a run that the breaker holds back."""
        return f"{self.name} to recover: {self.breaker.reason}"

    @property
    def waited(self) -> str:
        """The wait reason of a run that a manual override or the rate limit holds back."""
        if self.order is not None and self.order.is_open:
            until = rfc3339(self.order.until_us // SECOND_US * SECOND_US)
            reason = f": {self.order.reason}" if self.order.reason else ""
            return f"{self.name}, which {self.order.by} opened until {until}{reason}"
        return f"its turn at {self.name}, which has a rate limit"


class Guards:
    """The guards (circuit breaker, retry budget, rate limit) of all targets that need one.

    They are inactive until `apply_state` is called.

    Args:
        waiting: the queue of attempts that wait for a slot.
        reactor: the reactor of the dispatch thread. All methods except `apply_state`, `holds` and
            `oldest_deferred` must be called in that thread.
        clock: the machine's clock.
    """

    def __init__(self, waiting: FairQueue, reactor: Reactor, clock: Clock):
        self._waiting = waiting
        self._reactor = reactor
        self._clock = clock
        self._guards: dict[str, Guard] = {}
        self._limit_table = TargetLimitTable()
        self._is_on = False
        self.statuses: Mapping[str, TargetStatus] | None = None
        """The status of each guarded target, updated every second. None while guards are off."""
        self.deferred: dict[tuple[ExecutionId, int], DeferredAttempt] = {}
        """Deferred attempts that have not yet been recorded as waiting in the Raft log."""
        self._deferred_lock = threading.Lock()
        """Keeps the dispatch thread from changing `deferred` while another one iterates over it."""
        waiting.guard_of = self.for_target

    # ---- from any thread ------------------------------------------------------------------------

    def apply_state(
        self,
        circuits: Sequence[Circuit],
        book: TargetLimitTable,
        failed: Sequence[tuple[str, JobId]],
    ) -> None:
        """Apply the circuit breaker states from the Raft log, and the targets' limits.

        `failed` pairs targets with their failing jobs. Only a new leader needs it.
        """
        self._reactor.order(partial(self._apply_state, tuple(circuits), book, failed))

    def holds(self, attempt: tuple[ExecutionId, int]) -> bool:
        """Return whether an attempt was deferred and is not yet recorded in the Raft log."""
        return attempt in self.deferred

    def oldest_deferred(self, most: int) -> list[tuple[tuple[ExecutionId, int], DeferredAttempt]]:
        """Return the first `most` items of `deferred`."""
        with self._deferred_lock:
            return list(islice(self.deferred.items(), most))

    # ---- in the dispatch thread -----------------------------------------------------------------

    def _apply_state(
        self,
        circuits: Sequence[Circuit],
        book: TargetLimitTable,
        failed: Sequence[tuple[str, JobId]],
    ) -> None:
        now, is_new = self._clock.monotonic_us(), not self._is_on
        self._is_on = True
        if book is not self._limit_table:
            self._limit_table = book
            for name, guard in self._guards.items():
                guard.set_limits(book.find(name) or DEFAULT)
            for name in self._waiting.targets():
                self._waiting.guard(name, self.for_target(name))
        orders = {circuit.target: circuit for circuit in circuits if circuit.by}
        for circuit in circuits:
            if circuit.by or is_new:  # continue from the previous leader's breaker state
                guard = self._guards.get(circuit.target) or self._create_guard(circuit.target)
                if not circuit.by and guard.limits.has_breaker:
                    guard.breaker.open(circuit.reason, now)
        for name, job in failed if is_new else ():
            if name in self._guards:
                self._guards[name].breaker.record_failure(job, now)
        for name, guard in self._guards.items():
            order = orders.get(name)
            if guard.order != order:
                guard.order = order
                guard.breaker.close(now)
                self._waiting.offer(name)

    def forget(self) -> list[Request]:
        """Discard all circuit breakers, retry budgets and rate limiters after losing leadership.

        The next leader restores them from the log. Returns the requests that were deferred.
        """
        self._is_on, self.statuses = False, None
        with self._deferred_lock:
            unsent = [deferred.request for deferred in self.deferred.values()]
            self.deferred.clear()
        for name in self._guards:
            self._waiting.guard(name, None)
        self._guards.clear()
        return unsent

    def for_target(self, name: str) -> Guard | None:
        """Return a target's circuit breaker and limits, or None if it needs none (most do not)."""
        guard = self._guards.get(name)
        if guard is None and self._limit_table and self._is_on and self._limit_table.find(name):
            return self._create_guard(name)
        return guard

    def _create_guard(self, name: str) -> Guard:
        limits = self._limit_table.find(name) or DEFAULT
        wake = partial(self._waiting.offer, name)
        guard = Guard(
            name, limits, self._clock, self._reactor, wake=wake, defer=self._defer_attempt
        )
        self._guards[name] = guard
        self._waiting.guard(name, guard)
        return guard

    def defers_retry(self, name: str, request: Request) -> bool:
        """Defer a retry if its target's retry budget is used up, and return whether it was."""
        if not self._is_on or not uses_shared_server(request.job.spec.protocol):
            return False
        guard = self._guards.get(name) or self._create_guard(name)
        guard.seen_us = now = self._clock.monotonic_us()
        if guard.order or guard.breaker.state is not State.CLOSED or guard.budget.take(now):
            return False
        most = f"{guard.limits.retries:.0%} of what is sent there"
        self._defer_attempt(guard, request, f"its turn at {name}: retries are at most {most}")
        return True

    def _defer_attempt(self, guard: Guard, request: Request, waited: str) -> None:
        attempt = request.execution.id, request.execution.attempt
        deferred = DeferredAttempt(request, guard.name, waited, guard.limits.wait_us)
        with self._deferred_lock:
            self.deferred[attempt] = deferred

    def record_result(self, in_flight: QueuedAttempt, result: AttemptResult) -> None:
        """Record the result of an attempt that failed or whose target has a circuit breaker."""
        name, request = in_flight.target.name, in_flight.request
        if not self._is_on or not uses_shared_server(request.job.spec.protocol):
            return
        guard = self._guards.get(name)
        error = target_error_of(result, guard.limits.slow_us if guard else 0)
        if guard is None and error:
            guard = self._create_guard(name)
        if guard is not None:
            guard.record_result(request, error)

    def update(self) -> None:
        """Update the circuit breakers, and move attempts that must wait to the Raft log.

        Call it every second.
        """
        if not self._is_on:
            return
        now, statuses = self._clock.monotonic_us(), {}
        for name, guard in tuple(self._guards.items()):
            guard.breaker.tick(now)
            # the queue of a saturated target would not move otherwise
            if guard.breaker.state is not State.CLOSED and now >= guard.next_scan_us:
                for request in self._waiting.remove_queued(
                    name, guard.breaker.probes_left, guard.has_failed
                ):
                    self._defer_attempt(guard, request, guard.breaker_reason)
                # The attempts of healthy jobs stay, so a long queue of them is scanned less often.
                guard.next_scan_us = now + self._waiting.count(name) // QUEUE_SCAN_PER_S * SECOND_US
            if (most := guard.queue_capacity()) < ALL:
                for request in self._waiting.remove_queued(name, most):
                    self._defer_attempt(guard, request, guard.waited)
            self._waiting.offer(name)
            statuses[name] = guard.status(self._waiting.count(name))
            if guard.is_idle(now) and not (
                self._limit_table.find(name) and self._waiting.has(name)
            ):
                del self._guards[name]
                self._waiting.guard(name, None)
        self.statuses = statuses
