"""Dispatch worker, which runs attempts on its own thread using each job's protocol.

Requests come from the tick thread, and results are reported in batches. Other threads queue their
calls on the reactor. While the leader's lease is uncertain, requests wait. Either the lease is
renewed, or leadership is lost and `forget` returns them, so that the next leader sends them.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType

import structlog

from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.ids import ExecutionId, Instant
from engine.core.supervisor import supervised_thread
from engine.dispatch.dispatcher import (
    Dispatcher,
    MakeDispatcher,
    Request,
    Unsendable,
    WorkerLimits,
    dispatchers,
)
from engine.dispatch.fair_queue import FairQueue
from engine.dispatch.fault_injection import Fault, FaultInjector
from engine.dispatch.guards.guard import Guards
from engine.dispatch.hooks import DispatchHooks, NoHooks
from engine.dispatch.intake import AttemptIntake
from engine.dispatch.protocol_loader import Dispatchers, ProtocolLoader
from engine.dispatch.reactor import Reactor
from engine.dispatch.result_buffer import AttemptKey, ResultBuffer
from engine.dispatch.running import RunningAttempts
from engine.dispatch.secrets.redactor import log_protocol_failure
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import SecretPending
from engine.model.jobs.job import Job
from engine.model.runs.execution import AttemptResult, Execution

log = structlog.get_logger(__name__)

IDLE_S = 1.0
LEASE_S = 0.02
STARTS_PER_TURN = 64
"""Maximum number of attempts started before the sockets are polled again."""
FIRST_STARTS = 8
"""Number of attempts started in the first loop turn of a burst. It doubles with each turn.

This lets the first request go out before connections are opened for many others.
"""
PREPARED_JOBS_PER_TURN = 20
"""Number of upcoming jobs prepared per loop turn, while no attempt is waiting to be sent."""

RESULTS_PER_TURN = 500
"""Maximum number of results built before the sockets are polled again."""

OVERDUE_CHECK_INTERVAL_US = 1_000_000
OVERRUN_US = 5_000_000
"""Time past a job's timeout after which the worker aborts an attempt itself."""

ABORT_S = 5.0


class Worker:
    """Sends attempts to their targets on a dedicated thread, within concurrency limits.

    Every public method may be called from any thread.

    Args:
        limits: concurrency limits. Attempts that exceed them wait in a fair queue.
        clock: provides the wall time for attempts.
        may_send: returns whether this node is certain to be the leader. It is called before each
            send.
        on_results: receives the results of one loop turn, in the worker's thread.
        own: dispatcher factories for protocols that need more than the registry provides.
        resolver: resolves what jobs refer to by name, such as secrets.
        weight_of: returns a namespace's relative share when slots are scarce.
        between: hooks that modify requests and evaluate responses.
        on_held: notified of each attempt that a chaos experiment holds, in the worker's thread.
        on_unsent: receives the attempts that `forget` drops, in the worker's thread.
        is_leased: returns whether this node may finish an attempt although it does not lead.
    """

    def __init__(
        self,
        *,
        limits: WorkerLimits,
        clock: Clock,
        may_send: Callable[[], bool],
        on_results: Callable[[list[AttemptResult]], None],
        own: Mapping[str, MakeDispatcher] = MappingProxyType({}),
        resolver: Resolver | None = None,
        weight_of: Callable[[str], float] = lambda _: 1.0,
        between: DispatchHooks | None = None,
        on_held: Callable[[AttemptResult], None] = lambda _: None,
        on_unsent: Callable[[list[Execution]], None] = lambda _: None,
        is_leased: Callable[[AttemptKey], bool] = lambda _: False,
    ):
        self._limits = limits
        self._clock = clock
        self._may_send = may_send
        self._on_unsent = on_unsent
        self._is_leased = is_leased
        self._own = own
        self._resolver = resolver or Resolver()
        self._waiting = FairQueue(
            per_job_max=limits.per_job_max,
            per_target_max=limits.per_target_max,
            weight_of=weight_of,
            places=limits.in_flight_max,
        )
        self._starts = FIRST_STARTS
        self._next_check_us = 0
        self._since_us: Instant | None = None
        self._expected: deque[Job] = deque()
        self._reactor = Reactor(clock)
        self.guards = Guards(self._waiting, self._reactor, clock)
        self._reports = ResultBuffer(clock, self._resolver, self.guards, on_results)
        self._fault_injector = FaultInjector(self._reactor, clock, on_held)
        self._dispatchers = Dispatchers(self._create_dispatcher)
        self._loader = ProtocolLoader(self._reactor)
        hooks = between or NoHooks()
        self._running = RunningAttempts(
            reactor=self._reactor,
            waiting=self._waiting,
            dispatchers=self._dispatchers,
            guards=self.guards,
            reports=self._reports,
            fault_injector=self._fault_injector,
            hooks=hooks,
            limits=limits,
        )
        self._intake = AttemptIntake(
            reactor=self._reactor,
            waiting=self._waiting,
            running=self._running,
            dispatchers=self._dispatchers,
            loader=self._loader,
            guards=self.guards,
            reports=self._reports,
            hooks=hooks,
            on_results=on_results,
        )
        self._stopping = threading.Event()
        self._aborting = threading.Event()
        self._thread = supervised_thread("dispatch", self._run, is_stopped=self._stopping.is_set)
        self.iterations = 0
        """Loop counter that increases at least once per `IDLE_S` while the thread is healthy."""

    @property
    def in_flight(self) -> int:
        """Number of attempts that have been sent and have not finished."""
        return len(self._running.attempts)

    @property
    def unreported(self) -> int:
        """Number of finished attempts whose results have not been handed over yet."""
        return len(self._reports)

    @property
    def queued(self) -> int:
        """Number of attempts that are waiting for a slot, the leader's lease or a secret."""
        return len(self._waiting) + len(self._intake.awaiting)

    def is_queued(self, execution_id: ExecutionId) -> bool:
        """Return whether a run's attempt is waiting for a slot. Any thread may call this."""
        return execution_id in self._waiting

    @property
    def is_behind(self) -> bool:
        """Whether attempts are waiting for a slot or the leader lease, rather than for a vault."""
        return len(self._waiting) > 0

    @property
    def is_sending(self) -> bool:
        """Whether attempts can be sent now, or may be in calls queued for the dispatch thread."""
        return self._reactor.has_pending_calls or (self._waiting.ready and self._free_slots() > 0)

    @property
    def waiting_since_us(self) -> Instant | None:
        """Start time of the longest-waiting attempt, updated once per second."""
        return self._since_us

    def holds(self, attempt: AttemptKey) -> bool:
        """Return whether the dispatch thread has an attempt, or may have it in a queued call.

        Once its result has been handed over, the receiver is responsible for the attempt.
        """
        return (
            attempt in self._running.attempts
            or attempt in self._reports
            or attempt[0] in self._waiting
            or attempt[0] in self._intake.awaiting
            or self.guards.holds(attempt)
            or self._reactor.has_pending_calls
        )

    def start(self) -> None:
        """Start the dispatch thread."""
        self._thread.start()

    def stop(self, grace_us: int) -> None:
        """Stop sending, wait `grace_us` microseconds for running attempts, then abort them.

        Aborted and queued attempts are not reported, because the next leader retries them. Later
        calls have no effect.
        """
        self._stopping.set()
        self._reactor.wake()
        if self._thread.ident is not None:
            self._thread.join(grace_us / 1e6)
            self._aborting.set()
            self._reactor.wake()
            self._thread.join(ABORT_S)
        if self._thread.is_alive():
            log.error("dispatch thread did not stop; abandoning it")
        else:
            self._reactor.close()

    def submit(self, requests: Sequence[Request]) -> None:
        """Queue attempts to be sent. This never blocks."""
        self._reactor.order(lambda: self._intake.accept(requests))

    def fail(self, request: Request, error: Exception) -> None:
        """Fail an attempt whose request could not be built. This never blocks."""
        self._reactor.order(lambda: self._intake.fail(request, error))

    def expect(self, jobs: Sequence[Job]) -> None:
        """Prepare for jobs that are about to fire. This never blocks."""
        self._reactor.order(lambda: self._expected.extend(jobs))

    def cancel(self, execution_id: ExecutionId) -> None:
        """Abort or dequeue a run's attempt without reporting a result for it."""
        self._reactor.order(lambda: self._cancel(execution_id))

    def inject_faults(self, faults: Sequence[Fault]) -> None:
        """Replace the set of injected faults. They expire unless this is called again."""
        self._reactor.order(lambda: self._fault_injector.set_faults(faults))

    def has_affected(self, experiment: str, begun_us: Instant) -> bool:
        """Return whether the chaos experiment begun at `begun_us` has affected an attempt."""
        return self._fault_injector.affected.get(experiment) == begun_us

    def forget(self) -> None:
        """Leave queued attempts and remote work to the next leader. Others are still reported."""
        self._reactor.order(self._return_unsent)
        self._reactor.order(self._running.hand_over_remote_work)
        self.inject_faults(())

    # ---- the worker's thread --------------------------------------------------------------------

    def _run(self) -> None:
        while not self._aborting.is_set():
            try:
                self._run_once()
            except Exception as error:  # no backoff: it would delay the attempts of all jobs
                report_item_failure("dispatch turn", type(error).__name__, error)
            if self._stopping.is_set() and not self._running.attempts:
                break
        self._reports.hand_over([], len(self._reports))
        for dispatcher in self._dispatchers.values():
            dispatcher.close()
        self._running.close()

    def _run_once(self) -> None:
        self.iterations += 1
        self._reactor.run_pending_calls()
        if self._running.cancelled:
            self._running.abort_cancelled()
        refused = self._abort_overdue()
        awaits_lease = self._begin(refused)
        # Preparing can be slow, so it must not come between a lease check and its send.
        if self._expected and not (self._waiting.ready or self._reactor.has_calls_before_wait):
            self._prepare_expected_jobs()
        self._reactor.wait(0.0 if refused else self._wait_s(awaits_lease))
        self._running.collect()
        is_time = self._reports.are_due(self._reactor.woke_us) or not self._can_begin(awaits_lease)
        self._reports.hand_over(refused, RESULTS_PER_TURN if is_time else 0)

    def _wait_s(self, awaits_lease: bool) -> float:
        """Return how many seconds the loop may sleep. It is always finite; -1 would be forever."""
        if (
            self._reactor.has_pending_calls
            or self._expected
            or self._reports
            or self._can_begin(awaits_lease)
        ):
            return 0.0
        return LEASE_S if awaits_lease else IDLE_S

    def _can_begin(self, awaits_lease: bool) -> bool:
        return self._waiting.ready and not awaits_lease and self._free_slots() > 0

    def _free_slots(self) -> int:
        return self._limits.in_flight_max - len(self._running.attempts)

    def _return_unsent(self) -> None:
        unsent = [*self._waiting.requests(), *self._intake.awaiting.values()]
        self._expected.clear()
        self._waiting.clear()
        self._intake.awaiting.clear()
        self._on_unsent([request.execution for request in unsent + self.guards.forget()])

    def _prepare_expected_jobs(self) -> None:
        for _ in range(min(PREPARED_JOBS_PER_TURN, len(self._expected))):
            job = self._expected.popleft()
            is_unresolved = job.spec.secrets or job.spec.webhook.connection  # until it is sent
            # A command's shim and a network connection do not depend on a job's secrets.
            if is_unresolved and job.spec.protocol not in ("command", "http"):
                continue
            try:
                if self._loader.load(job.spec.protocol):
                    self._dispatchers[job.spec.protocol].expect(job)
            except Exception as error:  # harmless; the attempt will report the error
                log.warning("preparing a job in advance failed", job=job.id, error=str(error))

    def _create_dispatcher(self, protocol: str) -> Dispatcher:
        make = self._own.get(protocol) or dispatchers.get(protocol)
        return make(self._reactor, self._limits, self._clock, self._may_continue)

    def _may_continue(self) -> bool:
        """Return whether running attempts may send, such as after connecting or a redirect."""
        if self._may_send():
            return True
        running = tuple(self._running.attempts)
        return bool(running) and all(map(self._is_leased, running))

    def _begin(self, refused: list[AttemptResult]) -> bool:
        """Start the attempts that the limits allow. Return True if any awaits the leader lease."""
        if self._stopping.is_set():
            self._waiting.clear()
        monotonic_us = self._clock.monotonic_us()
        started_us = self._reactor.wall_us(monotonic_us)
        has_faults = self._fault_injector.has_faults
        for _ in range(min(self._starts, self._free_slots())):
            if not self._waiting.ready:
                break
            if not self._may_send():
                return True
            taken = self._waiting.take()
            if taken is None:
                break
            request, spec = taken.request, taken.request.job.spec
            try:
                is_sent = not (
                    has_faults
                    and not request.is_tracking
                    and self._fault_injector.intercept(request)
                )
                if is_sent:
                    self._resolver.resolve(taken)
                    self._dispatchers[spec.protocol].begin(taken.request)
            except SecretPending as awaited:
                self._waiting.done(taken)
                self._intake.await_secret(taken.request, awaited)
            except Unsendable as error:
                self._waiting.done(taken)
                refused.append(self._reports.unsendable(taken.request, error, taken.secrets))
            except Exception as error:
                log_protocol_failure(request, error, taken.secrets)
                self._running.abort(taken)
                reason = f"the protocol failed while sending: {type(error).__name__}: {error}"
                refused.append(self._reports.failure_result(taken, reason))
            else:
                if is_sent and (guard := taken.target.guard) is not None:
                    guard.record_send(request.execution.id)
                # Precise enough, because the deadline is several seconds past the timeout.
                taken.started_us = started_us
                taken.until_us = monotonic_us + spec.timeout_us + OVERRUN_US
                self._running.attempts[request.execution.id, request.execution.attempt] = taken
        self._starts = min(STARTS_PER_TURN, 2 * self._starts) if self._waiting else FIRST_STARTS
        return False

    def _abort_overdue(self) -> list[AttemptResult]:
        """Periodically abort attempts that overran their timeout, and update the queue's age."""
        now = self._clock.monotonic_us()
        if now < self._next_check_us:
            return []
        self._next_check_us = now + OVERDUE_CHECK_INTERVAL_US
        self.guards.update()
        self._since_us = self._waiting.since_us()
        return self._running.abort_overdue(now)

    def _cancel(self, execution_id: ExecutionId) -> None:
        self._waiting.drop(execution_id)
        self._intake.awaiting.pop(execution_id, None)
        self._running.cancelled.add(execution_id)
