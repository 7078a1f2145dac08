"""Checks a whole response: the job's plugins, then its metrics, then its success condition."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Final

from msgspec import UNSET, structs

from engine.core.containment import contained, describe_error, report_item_failure
from engine.dispatch.dispatcher import STEP_RESPONSE_MAX, Request, TargetRejection, WorkerLimits
from engine.dispatch.hooks import DispatchHooks
from engine.dispatch.new_errors import with_new_errors
from engine.dispatch.response_capture import LOG_PROTOCOLS
from engine.dispatch.response_metrics import with_job_metrics
from engine.dispatch.secrets.redaction_effects import (
    ConditionInput,
    has_redaction,
    possible_originals,
    secrets_to_try,
)
from engine.dispatch.secrets.redactor import redact_result, with_asterisks_marked
from engine.logs.store import LogStore
from engine.model.jobs.job import JobSpec
from engine.model.jobs.success_condition import FALSE_CONDITION, condition_error
from engine.model.runs.attempt_trace import with_final_error
from engine.model.runs.execution import AttemptOutcome, AttemptResult, WholeResponse
from engine.model.runs.report import NO_REPORT
from engine.model.workflows.step_output import unavailable

THREADS: Final = 4
_DEPENDS_ON_SECRET: Final = (
    "the success condition depends on a secret that is redacted in the response; use a plain "
    "variable for that value if it is not confidential"
)
_SECRETS_UNAVAILABLE: Final = (
    "the response has a redacted secret, and could not be checked because that is unavailable"
)
_NOT_CAPTURED: Final = WholeResponse(output=unavailable("was not provided by the protocol"))


def checked_result(
    request: Request,
    result: AttemptResult,
    logs: LogStore | None = None,
    secrets: tuple[str, ...] | None = (),
) -> AttemptResult:
    """Apply the job's metrics and success condition, and drop the whole response. May be slow.

    `secrets` are those that have been redacted in the result, or None if they cannot be read now.
    """
    spec, whole = request.job.spec, result.whole or _NOT_CAPTURED
    result = structs.replace(result, whole=UNSET)
    is_success = result.outcome is AttemptOutcome.SUCCESS
    if secrets is None and is_success and has_redaction(whole, result.report or NO_REPORT):
        return structs.replace(_failed(result, _SECRETS_UNAVAILABLE), is_definite=True)
    redacted = secrets_to_try((*(secrets or ()), *request.sensitive))
    if logs:
        with contained("job", request.job.id):
            result = with_new_errors(request.job.id, result, logs)
    if spec.metrics and not result.lease:
        try:
            result = with_job_metrics(spec, result, whole, logs, redacted)
        except Exception as error:  # such as data that the CEL library rejects
            warning = f"the job's metrics cannot be evaluated: {describe_error(error)}"
            result = structs.replace(
                result, report=(result.report or NO_REPORT).with_warnings(warning)
            )
    if not spec.success_condition or result.outcome is not AttemptOutcome.SUCCESS or result.lease:
        return result
    try:
        reason = _condition_error(spec, result, whole, redacted)
    except Exception as error:  # such as data that the CEL library rejects
        reason = f"the success condition cannot be evaluated: {describe_error(error)}"
    return structs.replace(_failed(result, reason), is_definite=True) if reason else result


def _condition_error(
    spec: JobSpec, result: AttemptResult, whole: WholeResponse, redacted: list[str]
) -> str:
    """Return why a result does not meet its condition, or that a redaction has decided it."""

    def error_for(given: ConditionInput) -> str:
        variant = structs.replace(spec, success_condition=given.condition)
        return condition_error(variant, result.status_code, given.whole, given.report)

    received = ConditionInput(spec.success_condition, whole, result.report or NO_REPORT)
    reason = error_for(received)
    for other in map(error_for, possible_originals(received, redacted)):
        if (reason and not other) or (not reason and other.startswith(FALSE_CONDITION)):
            return _DEPENDS_ON_SECRET
    return reason


def _as_derived(judged: AttemptResult, given: AttemptResult) -> AttemptResult:
    """Keep track of redacted secrets in a response that a plugin has rewritten."""
    if not (given.whole and judged.whole) or judged.whole is given.whole:
        return judged
    if not has_redaction(given.whole, NO_REPORT):
        return judged
    return structs.replace(
        judged,
        whole=structs.replace(judged.whole, is_redacted=True),
        output=judged.output and with_asterisks_marked(judged.output),
    )


def _failed(result: AttemptResult, reason: str) -> AttemptResult:
    """Return a retryable failure that does not count against the target, which did respond."""
    failed = structs.replace(
        result,
        outcome=AttemptOutcome.FAILED,
        error=reason,
        trace=with_final_error(result.trace, reason),
        retry_after_us=0,
        output=UNSET,
    )
    return TargetRejection(**structs.asdict(failed))


class ResponseChecker:
    """Checks responses in its own threads, so that the dispatch thread never waits."""

    def __init__(self, hooks: DispatchHooks, limits: WorkerLimits):
        self._hooks = hooks
        self._limits = limits
        # By namespace, so that one team's slow conditions do not delay the results of another.
        self._threads = defaultdict[str, ThreadPoolExecutor](
            lambda: ThreadPoolExecutor(THREADS, "response-check")
        )

    def check(
        self,
        request: Request,
        result: AttemptResult,
        secrets: tuple[str, ...],
        then: Callable[[AttemptResult], None],
    ) -> None:
        """Call `then` once, in another thread, with the attempt's final result."""
        threads, logs = self._threads[request.job.namespace], self._limits.logs
        shown_max = self._limits.response_bytes_max
        if request.execution.part or request.stores_output:
            shown_max = max(shown_max, STEP_RESPONSE_MAX)
        if request.job.spec.protocol in LOG_PROTOCOLS or not result.whole:
            shown_max = max(shown_max, len(result.response))

        def shortened(full: AttemptResult) -> AttemptResult:
            return structs.replace(full, response=full.response[:shown_max])

        def checked(redacted: AttemptResult) -> AttemptResult:
            return checked_result(request, redacted, logs, secrets)

        def finish(judged: AttemptResult) -> None:
            with suppress(RuntimeError):  # the checker has been closed
                threads.submit(lambda: then(checked(shortened(judged))))

        def start() -> None:
            try:
                if not (request.checks_response and self._hooks.judges(request)):
                    then(checked(redact_result(shortened(result), secrets)))
                    return
                redacted = redact_result(shortened(result), (*secrets, *request.sensitive))
                # Plugins do not see the step's output, in which later steps need sensitive values.
                outputs = redact_result(result, secrets).report
                redacted = structs.replace(redacted, output=result.output, report=outputs)
                self._hooks.judge(
                    request, redacted, lambda judged: finish(_as_derived(judged, redacted))
                )
            except Exception as error:
                report_item_failure("job", request.job.id, error)
                reason = f"the response could not be checked: {describe_error(error)}"
                finish(_failed(result, reason))

        threads.submit(start)

    def close(self) -> None:
        """Abandon the checks that have not started, and stop the threads."""
        for threads in [*self._threads.values()]:
            threads.shutdown(cancel_futures=True)
