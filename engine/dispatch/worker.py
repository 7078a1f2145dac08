"""Runs attempts within bounds, on a thread of its own, by whichever protocol a job names.

Requests come from the tick thread and results leave in groups; what other threads say arrives as
orders of the reactor. A request that may not be sent because the leader's lease is in doubt waits:
either the lease is renewed, or leadership is lost and `forget` drops what waits, for the next
leader tries it again.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from types import MappingProxyType

import structlog
from msgspec import structs

from engine.core.clock import Clock
from engine.core.containment import describe_error, report_item_failure
from engine.core.ids import ExecutionId, Instant
from engine.core.registry import UnknownName
from engine.core.supervisor import supervised_thread
from engine.dispatch.between import Between, Nothing
from engine.dispatch.dispatcher import (
    Dispatcher,
    Ended,
    MakeDispatcher,
    Request,
    Unsendable,
    WorkerLimits,
    dispatchers,
    result_of,
)
from engine.dispatch.disturbing import Disturber, Fault
from engine.dispatch.guards.guard import Guards
from engine.dispatch.reactor import Reactor
from engine.dispatch.redactor import log_protocol_failure, redact_result
from engine.dispatch.reports import Attempt, Reports
from engine.dispatch.resolver import Resolver
from engine.dispatch.secrets import Awaited
from engine.dispatch.waiting import Taken, Waiting
from engine.model.execution import AttemptOutcome, AttemptResult
from engine.model.job import Job

log = structlog.get_logger(__name__)

IDLE_S = 1.0
LEASE_S = 0.02
STARTS_A_TURN = 64
"""So many attempts are begun before sockets are looked at again."""
FIRST_STARTS = 8
"""So many in the first turn of a burst, and twice as many in each that follows: the first request
leaves before connections were opened for many others."""
EXPECTED_A_TURN = 20
"""So many jobs are made ready at a time, while nothing waits to be sent."""

REPORTS_A_TURN = 500
"""So many are made before sockets are looked at again."""

LOOK_US = 1_000_000
OVERRUN_US = 5_000_000
"""So long past its job's time-out an attempt is its protocol's to end; then it is the worker's."""

ABORT_S = 5.0


class Worker:
    """See the module; every public method may be called from any thread.

    Args:
        limits: bounds; what exceeds them waits, in fair turns.
        clock: wall time of attempts.
        may_send: whether this node's leadership is certain right now; asked before each send.
        on_results: takes what ended in one turn of the loop, in the worker's thread.
        own: protocols of this node that need more than the registry gives them.
        resolver: gives what jobs only name, such as secrets.
        weight_of: the share of a namespace beside others, where there is no room for all.
        between: changes what is sent, and judges answers.
        on_held: is notified of each attempt that an experiment holds, in the worker's thread.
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
        between: Between | None = None,
        on_held: Callable[[AttemptResult], None] = lambda _: None,
    ):
        self._limits = limits
        self._clock = clock
        self._may_send = may_send
        self._on_results = on_results
        self._own = own
        self._resolver = resolver or Resolver()
        self._waiting = Waiting(
            per_job_max=limits.per_job_max,
            per_target_max=limits.per_target_max,
            weight_of=weight_of,
            places=limits.in_flight_max,
        )
        self._between = between or Nothing()
        self._awaiting: dict[ExecutionId, Request] = {}
        """Attempts that are prepared, or whose secrets are on their way; they take no place of
        others."""
        self._running: dict[Attempt, Taken] = {}
        self._judged: set[Attempt] = set()
        """Attempts that their protocols have reported, and others still look at."""
        self._starts = FIRST_STARTS
        self._look_us = 0
        self._since_us: Instant | None = None
        self._expected: deque[Job] = deque()
        self._reactor = Reactor(clock)
        self.guards = Guards(self._waiting, self._reactor, clock)
        self._reports = Reports(clock, self._resolver, self.guards, on_results)
        self._disturber = Disturber(self._reactor, clock, on_held)
        self._dispatchers: dict[str, Dispatcher] = {}
        self._stopping = threading.Event()
        self._aborting = threading.Event()
        self._thread = supervised_thread("dispatch", self._run, is_stopped=self._stopping.is_set)
        self.turns = 0
        """Grows at least once in `IDLE_S` while the thread is well."""

    @property
    def in_flight(self) -> int:
        """Attempts that are at their targets."""
        return len(self._running)

    @property
    def unreported(self) -> int:
        """Attempts that have ended, and whose results nobody was given."""
        return len(self._reports)

    @property
    def queued(self) -> int:
        """Attempts that wait for a place, for the lease or for a secret."""
        return len(self._waiting) + len(self._awaiting)

    @property
    def is_behind(self) -> bool:
        """Whether attempts wait for a place or the lease; those that wait for a vault do not."""
        return len(self._waiting) > 0

    @property
    def is_sending(self) -> bool:
        """Whether attempts wait that can be sent now, or may be among what was just handed over."""
        return self._reactor.has_orders or (self._waiting.ready and self._room() > 0)

    @property
    def waiting_since_us(self) -> Instant | None:
        """When the attempt began that waits longest, as of the last second."""
        return self._since_us

    def holds(self, attempt: Attempt) -> bool:
        """Whether an attempt waits here, is under way, or may be among what was just handed over.

        One that has ended is the business of whoever took the results.
        """
        return (
            attempt in self._running
            or attempt in self._reports
            or attempt[0] in self._waiting
            or attempt[0] in self._awaiting
            or self.guards.holds(attempt)
            or self._reactor.has_orders
        )

    def start(self) -> None:
        """Begin to work."""
        self._thread.start()

    def stop(self, grace_us: int) -> None:
        """Send nothing new, give what is under way `grace_us` microseconds, then abort it.

        What is aborted or was waiting is not reported: its next leader tries it again. Calls
        after this one do nothing.
        """
        self._stopping.set()
        self._reactor.wake()
        if self._thread.ident is not None:
            self._thread.join(grace_us / 1e6)
            self._aborting.set()
            self._reactor.wake()
            self._thread.join(ABORT_S)
        if self._thread.is_alive():
            log.error("the dispatch thread hangs; it is left behind")
        else:
            self._reactor.close()

    def submit(self, requests: Sequence[Request]) -> None:
        """Take attempts to make; never blocks."""
        self._reactor.order(lambda: self._take(requests))

    def fail(self, request: Request, error: Exception) -> None:
        """Fail an attempt whose request could not be built; never blocks."""
        self._reactor.order(lambda: self._fail(request, error))

    def expect(self, jobs: Sequence[Job]) -> None:
        """Hear of jobs that are about to fire; never blocks."""
        self._reactor.order(lambda: self._expected.extend(jobs))

    def cancel(self, execution_id: ExecutionId) -> None:
        """Abort or forget an attempt; nothing is reported of it."""
        self._reactor.order(lambda: self._cancel(execution_id))

    def disturb(self, faults: Sequence[Fault]) -> None:
        """Inject these faults and no others. They expire unless this is called again."""
        self._reactor.order(lambda: self._disturber.obey(faults))

    def has_affected(self, experiment: str, begun_us: Instant) -> bool:
        """Whether the fault of the trial that began at `begun_us` has affected an attempt."""
        return self._disturber.affected.get(experiment) == begun_us

    def forget(self) -> None:
        """Drop what waits: leadership is lost. What was sent already is still reported."""
        self._reactor.order(self._expected.clear)
        self._reactor.order(self._waiting.clear)
        self._reactor.order(self._awaiting.clear)
        self._reactor.order(self.guards.forget)
        self.disturb(())

    # ---- the worker's thread --------------------------------------------------------------------

    def _run(self) -> None:
        while not self._aborting.is_set():
            try:
                self._turn()
            except Exception as error:  # no backoff: it would delay the attempts of all jobs
                report_item_failure("dispatch turn", type(error).__name__, error)
            if self._stopping.is_set() and not self._running:
                break
        self._reports.hand_over([], len(self._reports))
        for dispatcher in self._dispatchers.values():
            dispatcher.close()

    def _turn(self) -> None:
        self.turns += 1
        self._reactor.obey()
        refused = self._look()
        held = self._begin(refused)
        if self._expected and not self._waiting.ready:
            self._make_ready()
        self._reactor.wait(0.0 if refused else self._wait_s(held))
        self._collect()
        is_time = self._reports.are_due(self._reactor.woke_us) or not self._can_begin(held)
        self._reports.hand_over(refused, REPORTS_A_TURN if is_time else 0)

    def _wait_s(self, held: bool) -> float:
        """How long nothing will need us; -1 would be for ever, so there is a bound."""
        if self._reactor.has_orders or self._expected or self._reports or self._can_begin(held):
            return 0.0
        return LEASE_S if held else IDLE_S

    def _can_begin(self, held: bool) -> bool:
        return self._waiting.ready and not held and self._room() > 0

    def _room(self) -> int:
        return self._limits.in_flight_max - len(self._running)

    def _take(self, requests: Sequence[Request]) -> None:
        direct = []
        for request in requests:
            try:
                if self._between.prepares(request):
                    self._prepare(request)
                else:
                    direct.append(request)
            except Exception as error:
                self._awaiting.pop(request.execution.id, None)
                self._fail(request, error)
        self._line_up(direct)

    def _fail(self, request: Request, error: Exception) -> None:
        """Fail an attempt that was not sent because of an unexpected error."""
        report_item_failure("job", request.job.id, error)
        self._on_results([self._reports.unsendable(request, error)])

    def _prepare(self, request: Request) -> None:
        """Let an attempt wait for what stands between it and its target."""
        self._awaiting[request.execution.id] = request

        def told(ready: Request | Unsendable) -> None:
            self._reactor.order(lambda: self._go_on(request, ready))

        self._between.prepare(request, told)

    def _line_up(self, requests: Sequence[Request]) -> None:
        for request in requests:
            try:
                target = self._dispatcher(request.job.spec.protocol).target(request)
                if not request.execution.failures or not self.guards.puts_off(target, request):
                    self._waiting.add(request, target)
            except UnknownName as error:
                self._on_results([self._reports.unsendable(request, error)])
            except Exception as error:
                self._fail(request, error)

    def _make_ready(self) -> None:
        for _ in range(min(EXPECTED_A_TURN, len(self._expected))):
            job = self._expected.popleft()
            if job.spec.secrets or job.spec.webhook.connection:  # known when it is sent
                continue
            try:
                self._dispatcher(job.spec.protocol).expect(job)
            except Exception as error:  # nothing is lost by it; its attempt will tell
                log.warning("a job was not made ready", job=job.id, error=str(error))

    def _dispatcher(self, protocol: str) -> Dispatcher:
        dispatcher = self._dispatchers.get(protocol)
        if dispatcher is None:
            make = self._own.get(protocol) or dispatchers.get(protocol)
            dispatcher = make(self._reactor, self._limits, self._clock, self._may_send)
            self._dispatchers[protocol] = dispatcher
        return dispatcher

    def _begin(self, refused: list[AttemptResult]) -> bool:
        """Start what the bounds allow; True if something waits for the lease."""
        if self._stopping.is_set():
            self._waiting.clear()
        monotonic_us = self._clock.monotonic_us()
        started_us = self._reactor.wall_us(monotonic_us)
        for _ in range(min(self._starts, self._room())):
            if not self._waiting.ready:
                break
            if not self._may_send():
                return True
            taken = self._waiting.take()
            if taken is None:
                break
            request, spec = taken.request, taken.request.job.spec
            try:
                is_sent = not self._disturber.takes(request)
                if is_sent:
                    self._resolver.resolve(taken)
                    self._dispatcher(spec.protocol).begin(taken.request)
            except Awaited as awaited:
                self._waiting.done(taken)
                self._await(taken.request, awaited)
            except Unsendable as error:
                self._waiting.done(taken)
                refused.append(self._reports.unsendable(taken.request, error, taken.secrets))
            except Exception as error:
                log_protocol_failure(request, error, taken.secrets)
                self._abort(taken)
                reason = f"its protocol failed while sending: {type(error).__name__}: {error}"
                refused.append(self._reports.failed(taken, reason))
            else:
                if is_sent and (guard := taken.target.guard) is not None:
                    guard.begun(request.execution.id)
                # Exact enough for whole seconds past its time-out.
                taken.started_us = started_us
                taken.until_us = monotonic_us + spec.timeout_us + OVERRUN_US
                self._running[request.execution.id, request.execution.attempt] = taken
        self._starts = min(STARTS_A_TURN, 2 * self._starts) if self._waiting else FIRST_STARTS
        return False

    def _await(self, request: Request, awaited: Awaited) -> None:
        """Let an attempt wait for a secret, and then for a place again."""
        self._awaiting[request.execution.id] = request

        def told(fault: str) -> None:
            ready = Unsendable(fault) if fault else request
            self._reactor.order(lambda: self._go_on(request, ready))

        awaited.then(told)

    def _go_on(self, request: Request, ready: Request | Unsendable) -> None:
        if self._awaiting.get(request.execution.id) is not request:
            return  # cancelled, or another leader's
        if isinstance(ready, Unsendable):
            self._on_results([self._reports.unsendable(request, ready)])
        else:
            self._line_up([ready])
        del self._awaiting[request.execution.id]

    def _collect(self) -> None:
        """Free the places of what has ended."""
        for protocol, dispatcher in self._dispatchers.items():
            try:
                ended = dispatcher.collect()
            except Exception:
                log.exception(
                    "a protocol failed; what it holds ends by its time-out", name=protocol
                )
                continue
            self._take_ended(ended, protocol)
        self._take_ended(self._disturber.collect())

    def _take_ended(
        self,
        ended: Iterable[AttemptResult | Ended],
        protocol: str = "",
        *,
        is_judged: bool = False,
    ) -> None:
        for one in ended:
            attempt = one.execution_id, one.attempt
            taken = self._running.get(attempt)
            if taken is None:
                log.error("a protocol reported what it does not hold", name=protocol)
                continue
            result = one
            try:
                if protocol and self._disturber.delays(taken.request, one):
                    self.guards.note(taken, result_of(one))  # what the target really did
                    continue
                if not is_judged and self._between.judges(taken.request):
                    self._judge(taken, result_of(one))
                    continue
            except Exception as error:
                report_item_failure("job", taken.request.job.id, error)
                self._judged.discard(attempt)
                reason = f"its response could not be checked: {describe_error(error)}"
                result = self._reports.failed(taken, reason)
            self._reports.add(taken, result, self._reactor.woke_us)
            del self._running[attempt]
            self._waiting.done(taken)

    def _judge(self, taken: Taken, result: AttemptResult) -> None:
        """Keep an attempt until others have seen its answer, which has no secrets for them."""
        attempt = result.execution_id, result.attempt

        def judged(result: AttemptResult) -> None:
            if self._running.get(attempt) is taken:  # else it was cancelled, or took too long
                self._judged.remove(attempt)
                self._take_ended([result], is_judged=True)

        self._judged.add(attempt)
        seen = redact_result(result, taken.secrets)
        self._between.judge(
            taken.request, seen, lambda said: self._reactor.order(lambda: judged(said))
        )

    def _look(self) -> list[AttemptResult]:
        """Now and then: end what its protocol should have ended, and see how long the queue is."""
        now = self._clock.monotonic_us()
        if now < self._look_us:
            return []
        self._look_us = now + LOOK_US
        self.guards.look()
        self._since_us = self._waiting.since_us()
        overdue = [key for key, taken in self._running.items() if taken.until_us <= now]
        results = []
        for taken in [self._running.pop(key) for key in overdue]:
            self._abort(taken)
            reason = "its protocol did not end it within the job's time-out"
            ended = self._reports.failed(taken, reason, AttemptOutcome.TIMEOUT)
            results.append(structs.replace(ended, started_us=taken.started_us))
        return results

    def _cancel(self, execution_id: ExecutionId) -> None:
        self._waiting.drop(execution_id)
        self._awaiting.pop(execution_id, None)
        for attempt in [attempt for attempt in self._running if attempt[0] == execution_id]:
            self._abort(self._running.pop(attempt))

    def _abort(self, taken: Taken) -> None:
        """Let its protocol go of an attempt, and free its place whatever that comes to."""
        attempt = taken.request.execution.id, taken.request.execution.attempt
        try:
            if attempt in self._judged:
                self._judged.remove(attempt)
            elif not self._disturber.abort(taken.request):
                self._dispatcher(taken.request.job.spec.protocol).abort(taken.request)
        except Exception as error:
            log_protocol_failure(taken.request, error, taken.secrets)
        self._waiting.done(taken)
