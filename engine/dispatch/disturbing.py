"""Faults on purpose: what experiments do to attempts, as long as somebody looks after them.

Each order lasts for some seconds and has to be given again. So no fault outlives who gives them by
more than that, nor the node that has them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import NamedTuple
from zlib import crc32

from msgspec import structs

from engine.core.clock import Clock
from engine.core.ids import ExecutionId
from engine.core.lasting import LASTS_US
from engine.dispatch.dispatcher import Disturbed, Ended, Request, result_of
from engine.dispatch.reactor import Reactor
from engine.model.execution import AttemptOutcome, AttemptResult
from engine.model.faults import FAILS, SLOW
from engine.model.selecting import matches_name


class Fault(NamedTuple):
    """What happens to a share of the attempts of some jobs."""

    experiment: str
    kind: str
    namespace: str
    jobs: tuple[str, ...]
    percent: int
    status: int
    delay_us: int

    def meets(self, request: Request) -> bool:
        """Whether it is an attempt that it disturbs; for the same one always the same."""
        spec, run = request.job.spec, request.execution
        return (
            spec.namespace == self.namespace
            and crc32(f"{run.id} {run.attempt}".encode()) % 100 < self.percent
            and matches_name(self.jobs, request.job.id, spec.name)
        )


class Disturber:
    """Stands among the dispatchers of a worker, and is used by its thread alone."""

    def __init__(self, reactor: Reactor, clock: Clock):
        self._reactor = reactor
        self._clock = clock
        self._faults: tuple[Fault, ...] = ()
        self._until_us = 0
        self._held: dict[tuple[ExecutionId, int], Callable[[], None]] = {}
        """Attempts that are here, and what ends each as soon as its fault does."""
        self._ended: list[AttemptResult | Ended] = []

    def obey(self, faults: Iterable[Fault]) -> None:
        """Have these faults for a while, and no others."""
        self._faults = tuple(faults)
        self._until_us = self._clock.monotonic_us() + LASTS_US
        if not self._faults:
            self._let_go()

    def takes(self, request: Request) -> bool:
        """Whether an attempt meets its fault here, and never its target."""
        fault = self._fault_of(request)
        if fault is None or fault.kind == SLOW:
            return False
        began, name = self._clock.now_us(), fault.experiment

        def failed(
            reason: str, outcome: AttemptOutcome = AttemptOutcome.FAILED, status: int = 0
        ) -> AttemptResult:
            return Disturbed(
                execution_id=request.execution.id,
                attempt=request.execution.attempt,
                outcome=outcome,
                started_us=began,
                finished_us=self._clock.now_us(),
                status_code=status,
                error=reason,
                reached=False,
            )

        if fault.kind == FAILS:
            reason = f"the experiment {name} answers with HTTP {fault.status}"
            self._ended.append(failed(reason, status=fault.status))
        else:
            self._hold(
                request,
                request.job.spec.timeout_us,
                lambda: failed(f"the experiment {name} gave no answer", AttemptOutcome.TIMEOUT),
                lambda: failed(f"it hung, until the experiment {name} ended"),
            )
        return True

    def delays(self, request: Request, ended: AttemptResult | Ended) -> bool:
        """Whether the result of an attempt is reported later, as if its target were slow."""
        fault = self._fault_of(request)
        if fault is None or fault.kind != SLOW:
            return False
        wait_us = min(fault.delay_us, request.job.spec.timeout_us)

        def late() -> AttemptResult:
            result = result_of(ended)
            known = structs.asdict(result) | {"finished_us": result.finished_us + wait_us}
            if wait_us < fault.delay_us:
                reason = f"the experiment {fault.experiment} had it answer too late"
                known |= {"outcome": AttemptOutcome.TIMEOUT, "error": reason}
            return Disturbed(**known)

        self._hold(request, wait_us, late, lambda: ended)
        return True

    def abort(self, request: Request) -> bool:
        """Forget an attempt; whether it is here."""
        return self._held.pop((request.execution.id, request.execution.attempt), None) is not None

    def collect(self) -> Sequence[AttemptResult | Ended]:
        """What has ended since."""
        ended, self._ended = self._ended, []
        return ended

    def _fault_of(self, request: Request) -> Fault | None:
        if not self._faults or self._clock.monotonic_us() >= self._until_us:
            return None
        return next((fault for fault in self._faults if fault.meets(request)), None)

    def _hold(
        self,
        request: Request,
        wait_us: int,
        due: Callable[[], AttemptResult],
        early: Callable[[], AttemptResult | Ended],
    ) -> None:
        """Keep an attempt for so long, or until its fault ends, and say what came of it then."""
        attempt = request.execution.id, request.execution.attempt

        def end(result: Callable[[], AttemptResult | Ended]) -> None:
            if self._held.pop(attempt, None) is not None:
                self._ended.append(result())

        self._held[attempt] = partial(end, early)
        self._reactor.call_after(wait_us, partial(end, due))
        self._look()

    def _look(self) -> None:
        """Let go of all once nobody looks after the faults any more."""
        left_us = self._until_us - self._clock.monotonic_us()
        if left_us <= 0:
            self._let_go()
        elif self._held:
            self._reactor.call_after(left_us, self._look)

    def _let_go(self) -> None:
        for end in [*self._held.values()]:
            end()
