"""Follows the attempts that have been sent until they end, time out or are cancelled."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, cast

import structlog
from msgspec import structs

from engine.core.containment import describe_error, report_item_failure
from engine.core.ids import ExecutionId
from engine.dispatch.dispatcher import (
    Ended,
    Request,
    WorkerLimits,
    result_of,
)
from engine.dispatch.fair_queue import FairQueue, QueuedAttempt
from engine.dispatch.fault_injection import FaultInjector
from engine.dispatch.guards.guard import Guards
from engine.dispatch.hooks import DispatchHooks
from engine.dispatch.protocol_loader import Dispatchers
from engine.dispatch.reactor import Reactor
from engine.dispatch.response_capture import LOG_PROTOCOLS
from engine.dispatch.result_buffer import AttemptKey, ResultBuffer
from engine.dispatch.secrets.redactor import log_protocol_failure
from engine.dispatch.timeout_text import within_timeout
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.targets.http_job import has_remote_work

if TYPE_CHECKING:
    from engine.dispatch.remote.dispatcher import RemoteDispatcher
    from engine.dispatch.response_check import ResponseChecker

log = structlog.get_logger(__name__)


class RunningAttempts:
    """The attempts that hold a slot until they end. Use it in the dispatch thread.

    Attributes:
        attempts: the worker adds each attempt that it sends.
        cancelled: the runs whose attempts the next `abort_cancelled` aborts.
    """

    def __init__(
        self,
        *,
        reactor: Reactor,
        waiting: FairQueue,
        dispatchers: Dispatchers,
        guards: Guards,
        reports: ResultBuffer,
        fault_injector: FaultInjector,
        hooks: DispatchHooks,
        limits: WorkerLimits,
    ):
        self._reactor = reactor
        self._waiting = waiting
        self._dispatchers = dispatchers
        self._guards = guards
        self._reports = reports
        self._fault_injector = fault_injector
        self._hooks = hooks
        self._limits = limits
        self.attempts: dict[AttemptKey, QueuedAttempt] = {}
        self.cancelled: set[ExecutionId] = set()
        self._being_checked: set[AttemptKey] = set()
        """Finished attempts whose response is still being checked."""
        self._checker: ResponseChecker | None = None

    def collect(self) -> None:
        """Collect finished attempts from all protocols and release their slots."""
        for protocol, dispatcher in self._dispatchers.items():
            try:
                ended = dispatcher.collect()
            except Exception:
                log.exception(
                    "protocol failed to collect results; its attempts will time out", name=protocol
                )
                continue
            if ended:
                self._take_ended(ended, protocol)
        if injected := self._fault_injector.collect():
            self._take_ended(injected)

    def _take_ended(
        self,
        ended: Iterable[AttemptResult | Ended],
        protocol: str = "",
        *,
        is_judged: bool = False,
    ) -> None:
        may_delay = protocol and self._fault_injector.has_faults
        for finished in ended:
            attempt = finished.execution_id, finished.attempt
            taken = self.attempts.get(attempt)
            if taken is None:
                log.error("protocol reported an unknown attempt", name=protocol)
                continue
            result = finished
            try:
                if may_delay and self._fault_injector.delays(taken.request, finished):
                    # The breaker counts the target's real result.
                    self._guards.record_result(taken, result_of(finished))
                    continue
                needs_check = taken.request.checks_response
                if protocol in LOG_PROTOCOLS:
                    result = result_of(finished)
                    needs_check |= result.may_have_error_lines
                if needs_check and not is_judged:
                    self._check_response(taken, result_of(result))
                    continue
            except Exception as error:
                report_item_failure("job", taken.request.job.id, error)
                self._being_checked.discard(attempt)
                reason = f"the response could not be checked: {describe_error(error)}"
                result = self._reports.failure_result(taken, reason)
            self._reports.add(taken, result, self._reactor.woke_us)
            del self.attempts[attempt]
            self._waiting.done(taken)

    def _check_response(self, taken: QueuedAttempt, result: AttemptResult) -> None:
        """Hold an attempt until its response has been checked, or its log compared."""
        attempt = result.execution_id, result.attempt

        def judged(result: AttemptResult) -> None:
            # It may have timed out or been cancelled meanwhile.
            if self.attempts.get(attempt) is taken and result.execution_id not in self.cancelled:
                self._being_checked.remove(attempt)
                self._take_ended([result], is_judged=True)

        if self._checker is None:
            from engine.dispatch.response_check import ResponseChecker  # few jobs need it

            self._checker = ResponseChecker(self._hooks, self._limits)
        self._being_checked.add(attempt)
        self._checker.check(
            taken.request,
            result,
            taken.secrets,
            lambda checked: self._reactor.order(lambda: judged(checked)),
        )

    def abort_overdue(self, now: int) -> list[AttemptResult]:
        """Abort the attempts that overran their timeout at monotonic time `now`, and fail them."""
        overdue = [key for key, taken in self.attempts.items() if self._is_overdue(taken, now)]
        results = []
        for taken in [self.attempts.pop(key) for key in overdue]:
            self.abort(taken)
            limit = within_timeout(taken.request.job.spec.timeout_us)
            reason = f"the protocol did not end the attempt {limit}"
            ended = self._reports.failure_result(taken, reason, AttemptOutcome.TIMEOUT)
            results.append(structs.replace(ended, started_us=taken.started_us))
        return results

    def _is_overdue(self, taken: QueuedAttempt, now_us: int) -> bool:
        """Return whether an attempt has also used up the extra time that its protocol asks for."""
        if taken.until_us > now_us:
            return False
        overrun_us = getattr(self._dispatchers[taken.request.job.spec.protocol], "overrun_us", None)
        return overrun_us is None or bool(taken.until_us + overrun_us(taken.request) <= now_us)

    def abort_cancelled(self) -> None:
        """Abort the running attempts of cancelled runs, with one scan however many there are."""
        cancelled, self.cancelled = self.cancelled, set()
        for attempt in [attempt for attempt in self.attempts if attempt[0] in cancelled]:
            self.abort(self.attempts.pop(attempt))

    def abort(self, taken: QueuedAttempt) -> None:
        """Make an attempt's protocol abort it, and release its slot even if that fails."""
        attempt = taken.request.execution.id, taken.request.execution.attempt
        try:
            if attempt in self._being_checked:
                self._being_checked.remove(attempt)
            elif not self._fault_injector.abort(taken.request):
                self._dispatchers[taken.request.job.spec.protocol].abort(taken.request)
        except Exception as error:
            log_protocol_failure(taken.request, error, taken.secrets)
        self._waiting.done(taken)

    def release_if_held(self, request: Request) -> bool:
        """Drop an attempt that a chaos experiment is holding. Return whether there was one."""
        attempt = request.execution.id, request.execution.attempt
        if attempt in self.attempts and self._fault_injector.abort(request):
            self._waiting.done(self.attempts.pop(attempt))
            return True
        return False

    def stop_remote_work(self, request: Request) -> None:
        self._remote_dispatcher(request).stop(request)

    def hand_over_remote_work(self) -> None:
        """Stop following the remote work that the next leader can take over."""
        for attempt, taken in tuple(self.attempts.items()):
            request = taken.request
            if has_remote_work(request.job.spec) and self._remote_dispatcher(request).hand_over(
                request
            ):
                self._fault_injector.abort(request)
                self._being_checked.discard(attempt)
                self._waiting.done(self.attempts.pop(attempt))

    def _remote_dispatcher(self, request: Request) -> RemoteDispatcher[Any]:
        return cast("RemoteDispatcher[Any]", self._dispatchers[request.job.spec.protocol])

    def close(self) -> None:
        if self._checker is not None:
            self._checker.close()
