"""Buffers finished attempts until their results are handed over for recording."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
from itertools import islice
from typing import Final

from msgspec import UNSET, structs

from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.ids import ExecutionId
from engine.dispatch.dispatcher import Ended, Request, Unsendable, result_of
from engine.dispatch.fair_queue import QueuedAttempt
from engine.dispatch.guards.guard import Guards
from engine.dispatch.secrets.redactor import log_protocol_failure, redact_result
from engine.dispatch.secrets.resolver import Resolver
from engine.model.runs.execution import AttemptOutcome, AttemptResult

REPORT_DELAY_MAX_US: Final = 300_000
"""Longest time that a result is buffered while other attempts can start. Sending has priority."""
SUCCESS_DELAY_MAX_US: Final = 1_000_000
"""The same while all buffered results look successful, so that a short burst is sent first."""
_SUCCESS: Final = AttemptOutcome.SUCCESS

AttemptKey = tuple[ExecutionId, int]
"""Run id and attempt number.

Two attempts of a run can be in flight at once if the node lost leadership and regained it.
"""


class ResultBuffer:
    """Buffer of finished attempts whose results have not been passed on for recording yet.

    It is modified only in the dispatch worker's thread.

    Args:
        clock: provides the wall time for results.
        resolver: redacts secrets from results.
        guards: the targets' circuit breakers and limits, which are notified of results.
        on_results: callback that receives the results.
    """

    def __init__(
        self,
        clock: Clock,
        resolver: Resolver,
        guards: Guards,
        on_results: Callable[[list[AttemptResult]], None],
    ):
        self._clock = clock
        self._resolver = resolver
        self._guards = guards
        self._on_results = on_results
        # A plain dict would scan all its deleted entries to find the oldest one.
        self._held = OrderedDict[AttemptKey, tuple[QueuedAttempt, AttemptResult | Ended]]()
        self._due_us = 0

    def __len__(self) -> int:
        return len(self._held)

    def __contains__(self, attempt: AttemptKey) -> bool:
        return attempt in self._held

    def add(self, taken: QueuedAttempt, ended: AttemptResult | Ended, now_us: int) -> None:
        """Add a finished attempt to the buffer. `now_us` is monotonic time."""
        can_wait = type(ended) is Ended and ended.looks_successful and taken.target.guard is None
        due_us = now_us + (SUCCESS_DELAY_MAX_US if can_wait else REPORT_DELAY_MAX_US)
        if not self._held or due_us < self._due_us:
            self._due_us = due_us
        self._held[ended.execution_id, ended.attempt] = taken, ended

    def are_due(self, now_us: int) -> bool:
        """Return whether any buffered result has waited long enough to be reported."""
        return now_us >= self._due_us

    def hand_over(self, extra_results: list[AttemptResult], most: int) -> None:
        """Pass the given results, and up to `most` buffered ones, to `on_results`."""
        oldest = [self._result(*held) for held in islice(self._held.values(), most)]
        results = extra_results + oldest
        if results:
            self._on_results(results)
        for _ in oldest:  # remove them only after the callback has them
            self._held.popitem(last=False)

    def _result(self, taken: QueuedAttempt, ended: AttemptResult | Ended) -> AttemptResult:
        try:
            result = self._resolver.redacted_result(taken, result_of(ended))
        except Exception as error:
            log_protocol_failure(taken.request, error, taken.secrets)
            reason = f"the protocol failed to report the result: {type(error).__name__}: {error}"
            return self.failure_result(taken, reason)
        is_of_interest = taken.target.guard is not None or result.outcome is not _SUCCESS
        if is_of_interest and result.injected is UNSET:
            try:
                self._guards.record_result(taken, result)
            except Exception as error:  # the result is still valid
                report_item_failure("job", taken.request.job.id, error)
        return result

    # ---- results that no protocol produces -------------------------------------------------------

    def failure_result(
        self, taken: QueuedAttempt, reason: str, outcome: AttemptOutcome = AttemptOutcome.FAILED
    ) -> AttemptResult:
        """Return the result of an attempt that its protocol failed to run or to finish."""
        secrets = (*taken.secrets, *taken.request.sensitive)
        return redact_result(self._error_result(taken.request, outcome, reason), secrets)

    def unsendable(
        self, request: Request, error: Exception, secrets: tuple[str, ...] = ()
    ) -> AttemptResult:
        """Return the result of an attempt whose request could not be sent."""
        reason, secrets = f"the request cannot be sent: {error}", (*secrets, *request.sensitive)
        ended = redact_result(self._error_result(request, AttemptOutcome.FAILED, reason), secrets)
        if request.is_tracking:  # this says nothing about the work
            return structs.replace(ended, outcome=AttemptOutcome.LOST)
        is_final = isinstance(error, Unsendable) and error.is_final
        return structs.replace(ended, reached=False, retry_after_us=None if is_final else 0)

    def cancelled(self, request: Request) -> AttemptResult:
        """Return the result of an attempt that was stopped before it was sent."""
        ended = self._error_result(request, AttemptOutcome.CANCELLED, request.execution.stop_reason)
        return structs.replace(ended, reached=False)

    def _error_result(
        self, request: Request, outcome: AttemptOutcome, reason: str
    ) -> AttemptResult:
        now_us = self._clock.now_us()
        return AttemptResult(
            execution_id=request.execution.id,
            attempt=request.execution.attempt,
            outcome=outcome,
            started_us=now_us,
            finished_us=now_us,
            error=reason,
        )
