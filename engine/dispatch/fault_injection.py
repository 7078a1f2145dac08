"""Injects the faults of chaos experiments into attempts, and labels those it affects.

The list of faults expires after a few seconds unless it is renewed, so no fault outlives the leader
that ordered it. An attempt is held only while its own fault is on the list.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import NamedTuple
from zlib import crc32

from msgspec import UNSET, structs

from engine.core.clock import Clock
from engine.core.expiring import FAULT_TTL_US
from engine.core.ids import ExecutionId, Instant
from engine.dispatch.dispatcher import Ended, Request, result_of
from engine.dispatch.reactor import Reactor
from engine.model.faults import FAILS, SLOW
from engine.model.jobs.selectors import matches_name
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Effect, Injection


class Fault(NamedTuple):
    """A fault that a chaos experiment injects into a percentage of some jobs' attempts."""

    experiment: str
    kind: str
    namespace: str
    jobs: tuple[str, ...]
    percent: int
    status: int
    delay_us: int
    period: range = range(0)
    """The scheduled times of the runs that the experiment's verdict counts."""

    def affects(self, request: Request) -> bool:
        """Return whether this fault applies to an attempt. The result is deterministic."""
        spec, run = request.job.spec, request.execution
        return (
            spec.namespace == self.namespace
            and crc32(f"{run.id} {run.attempt}".encode()) % 100 < self.percent
            and matches_name(self.jobs, request.job.id, spec.name)
        )

    def label(self, effect: Effect, *, is_held: bool = False) -> Injection:
        """Return the label that marks an attempt as affected by this fault."""
        return Injection(experiment=self.experiment, effect=effect, is_held=is_held)


class _HeldAttempt(NamedTuple):
    """An attempt that an injected fault is delaying.

    It has the timer that ends the attempt, and its result if the fault ends first.
    """

    fault: Fault
    timer: Callable[[], None]
    early: Callable[[], AttemptResult]


class FaultInjector:
    """Injects faults between the dispatch worker and its dispatchers, in the worker's thread.

    Args:
        on_held: called when an attempt is held, so that its run is labelled while still open.
    """

    def __init__(
        self,
        reactor: Reactor,
        clock: Clock,
        on_held: Callable[[AttemptResult], None] = lambda _: None,
    ):
        self._reactor = reactor
        self._clock = clock
        self._on_held = on_held
        self._faults: tuple[Fault, ...] = ()
        self._until_us = 0
        self._held: dict[tuple[ExecutionId, int], _HeldAttempt] = {}
        self._ended: list[AttemptResult] = []
        self.affected: dict[str, Instant] = {}
        """By experiment, the start of the latest period in which one of its runs was affected."""

    def set_faults(self, faults: Iterable[Fault]) -> None:
        """Inject these faults for the next few seconds, and release attempts held by any others."""
        self._faults = tuple(faults)
        self._until_us = self._clock.monotonic_us() + FAULT_TTL_US
        self._reactor.call_after(FAULT_TTL_US if self._faults else None, self._expire)
        for attempt, held in [*self._held.items()]:
            if held.fault not in self._faults:
                self._end(attempt, held.early)

    @property
    def has_faults(self) -> bool:
        """Whether any fault is being injected."""
        return bool(self._faults)

    def intercept(self, request: Request) -> bool:
        """Fail or delay an attempt if an injected fault applies. On True, do not send it."""
        fault = self._fault_of(request, is_slow=False)
        if fault is None:
            return False
        self._note_affected(fault, request)
        began, name = self._clock.now_us(), fault.experiment

        def failed(
            reason: str, outcome: AttemptOutcome = AttemptOutcome.FAILED, status: int = 0
        ) -> AttemptResult:
            return AttemptResult(
                execution_id=request.execution.id,
                attempt=request.execution.attempt,
                outcome=outcome,
                started_us=began,
                finished_us=self._clock.now_us(),
                status_code=status,
                error=reason,
                reached=False,
                injected=fault.label(Effect.FAILURE),
            )

        if fault.kind == FAILS:
            reason = f"the experiment {name} answers with HTTP {fault.status}"
            self._ended.append(failed(reason, status=fault.status))
        else:
            self._hold(
                request,
                fault.label(Effect.FAILURE, is_held=True),
                fault,
                request.job.spec.timeout_us,
                due=partial(
                    failed,
                    f"the experiment {name} simulated a target that never responds",
                    AttemptOutcome.TIMEOUT,
                ),
                early=partial(failed, f"the attempt hung until the experiment {name} ended"),
            )
        return True

    def delays(self, request: Request, ended: AttemptResult | Ended) -> bool:
        """Delay a result if an injected fault simulates a slow target; return whether one does.

        Only a success can turn into a timeout. A real failure keeps its own error.
        """
        fault = self._fault_of(request, is_slow=True)
        if fault is None:
            return False
        if fault.delay_us:
            self._note_affected(fault, request)
        result = result_of(ended)
        has_succeeded = result.outcome is AttemptOutcome.SUCCESS and result.lease is UNSET
        left_us = max(0, request.job.spec.timeout_us - (result.finished_us - result.started_us))

        def delayed() -> AttemptResult:
            now = max(result.finished_us, self._clock.now_us())
            return structs.replace(result, finished_us=now, injected=fault.label(Effect.DELAY))

        def timed_out() -> AttemptResult:
            return structs.replace(
                delayed(),
                outcome=AttemptOutcome.TIMEOUT,
                error=f"the experiment {fault.experiment} delayed the response past the timeout",
                injected=fault.label(Effect.FAILURE),
            )

        self._hold(
            request,
            fault.label(Effect.FAILURE if has_succeeded else Effect.DELAY, is_held=True),
            fault,
            min(fault.delay_us, left_us),
            due=timed_out if has_succeeded and fault.delay_us > left_us else delayed,
            early=delayed,
        )
        return True

    def abort(self, request: Request) -> bool:
        """Discard an attempt, and return whether an injected fault was delaying it."""
        return self._forget((request.execution.id, request.execution.attempt))

    def collect(self) -> Sequence[AttemptResult]:
        """Return the results of the attempts that have ended since the last call."""
        ended, self._ended = self._ended, []
        return ended

    def _note_affected(self, fault: Fault, request: Request) -> None:
        if request.execution.requested_us in fault.period:
            self.affected[fault.experiment] = fault.period.start

    def _fault_of(self, request: Request, *, is_slow: bool) -> Fault | None:
        if self._clock.monotonic_us() >= self._until_us:
            return None
        faults = (fault for fault in self._faults if (fault.kind == SLOW) is is_slow)
        return next((fault for fault in faults if fault.affects(request)), None)

    def _hold(
        self,
        request: Request,
        label: Injection,
        fault: Fault,
        wait_us: int,
        *,
        due: Callable[[], AttemptResult],
        early: Callable[[], AttemptResult],
    ) -> None:
        """Delay an attempt for an injected fault, and end it with `due` after `wait_us`.

        If the fault ends first, the attempt's result is `early` instead.
        """
        run, now = request.execution, self._clock.now_us()
        timer = partial(self._end, (run.id, run.attempt), due)
        self._held[run.id, run.attempt] = _HeldAttempt(fault, timer, early)
        self._reactor.call_after(wait_us, timer)
        notice = AttemptResult(
            execution_id=run.id,
            attempt=run.attempt,
            outcome=AttemptOutcome.TIMEOUT,
            started_us=now,
            finished_us=now,
            injected=label,
        )
        self._on_held(notice)

    def _end(self, attempt: tuple[ExecutionId, int], result: Callable[[], AttemptResult]) -> None:
        if self._forget(attempt):
            self._ended.append(result())

    def _forget(self, attempt: tuple[ExecutionId, int]) -> bool:
        held = self._held.pop(attempt, None)
        if held is not None:
            self._reactor.call_after(None, held.timer)
        return held is not None

    def _expire(self) -> None:
        self.set_faults(())
