"""Batches the reports that targets send after they have responded to an attempt.

A report is acknowledged once it is committed to the Raft log.
"""

from __future__ import annotations

from functools import partial

import structlog
from msgspec import structs

from app.features.logs.reported import ReportedLogs
from app.node.sensitive_requests import reported_result, request_to_send
from app.writes.gathering import RequestBatcher
from app.writes.proposer import Proposer
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, new_request_id
from engine.dispatch.dispatcher import Request
from engine.dispatch.response_capture import text_response, with_capture, with_response
from engine.dispatch.secrets.redactor import credentials_of, redact, redact_result
from engine.dispatch.secrets.substitution import OpenConnection, OpenSecret, await_secrets
from engine.model.runs.execution import AttemptResult
from engine.model.runs.report import NO_REPORT
from engine.state.messages.workers import AttemptOutput, ReportAttempts
from engine.state.rules.pings import RUN_OUTPUT_MAX
from engine.state.view import View

log = structlog.get_logger(__name__)


class TargetReports:
    """Accepts the results and logs that job targets report later by callback, on any node.

    Thousands are batched into a few Raft log entries.
    """

    def __init__(
        self,
        proposer: Proposer,
        view: View,
        open_secret: OpenSecret,
        open_connection: OpenConnection,
        logs: ReportedLogs,
    ):
        self._logs = logs
        self._proposer = proposer
        self._view = view
        self._open_secret = open_secret
        self._open_connection = open_connection
        self._batcher = RequestBatcher(self._propose)

    async def complete(self, result: AttemptResult, output: str, token: str) -> bool:
        """Check, redact and record a result; return whether its attempt was still running.

        Args:
            result: the attempt's result.
            output: all the output that the target reported.
            token: the attempt's callback token, which is redacted too.

        Raises:
            ChronosError: there is no leader. The target must send the report again.
        """
        request = await self._request(result.execution_id)
        if request is None:
            return await self._batcher.take(redact_result(result, (token,)))
        result = with_response(request, result, text_response(output))
        run, secrets = request.execution, tuple[str, ...]()
        if result.error or output or run.said or result.report:
            secrets = (token, *await self._secrets(request))
            result = redact_result(result, secrets)
            if run.attempt == result.attempt and (run.said or len(output) > RUN_OUTPUT_MAX):
                text = _as_lines(redact(output, (*secrets, *request.sensitive)))
                report = structs.replace(
                    result.report or NO_REPORT, log=await self._logs.finish(run, text)
                )
                result = structs.replace(result, report=report)
        result = await reported_result(self._view, request, result, self._logs.store, secrets)
        return await self._batcher.take(result)

    async def log(self, report: AttemptOutput, token: str) -> bool:
        """Redact and record text for an attempt's log, in the same way as `complete`."""
        request = await self._request(report.execution_id) if report.text else None
        secrets = (*await self._secrets(request), *request.sensitive) if request else ()
        text = redact(report.text, (token, *secrets))
        is_running = await self._batcher.take(report._replace(text=text[-RUN_OUTPUT_MAX:]))
        if request and is_running:
            await self._logs.append(request.execution, _as_lines(text))
        return is_running

    async def _request(self, execution_id: ExecutionId) -> Request | None:
        """Return what an open run has sent to its target."""
        if self._view.execution(execution_id) is None:  # a follower may not know the run yet
            await self._proposer.barrier()
        execution = self._view.execution(execution_id)
        if execution is None or (job := self._view.sent_by(execution)) is None:
            return None
        return with_capture(request_to_send(self._view, execution, job))

    async def _secrets(self, request: Request) -> list[str]:
        """Return the current values of the secrets in a request."""
        spec, execution_id = request.job.spec, request.execution.id
        readers = [partial(self._secret, name) for name in spec.secrets]
        if spec.webhook.connection:
            readers.append(partial(self._credentials, spec.webhook.connection))
        values: list[str] = []
        for read in readers:
            try:
                values += await await_secrets(read)
            except ChronosError as error:  # refusing the report would lose the result of the work
                log.warning("cannot read a secret to redact it", run=execution_id, error=str(error))
        return values

    def _secret(self, name: str) -> tuple[str, ...]:
        return (self._open_secret(name).value,)

    def _credentials(self, name: str) -> tuple[str, ...]:
        return credentials_of(self._open_connection(name))

    async def _propose(self, reports: list[AttemptResult | AttemptOutput]) -> list[bool]:
        results = [
            index for index, report in enumerate(reports) if isinstance(report, AttemptResult)
        ]
        outputs = [
            index for index, report in enumerate(reports) if isinstance(report, AttemptOutput)
        ]
        command = ReportAttempts(
            results=tuple(report for report in reports if isinstance(report, AttemptResult)),
            said=tuple(report for report in reports if isinstance(report, AttemptOutput)),
        )
        late = await self._proposer.propose(command, "", new_request_id())
        indexes = [
            *results,
            *outputs,
        ]  # the command's order, which the indexes in its result refer to
        are_late = {indexes[number] for number in late}
        return [index not in are_late for index in range(len(reports))]


def _as_lines(text: str) -> str:
    return text if not text or text.endswith("\n") else f"{text}\n"
