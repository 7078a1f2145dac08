"""Callback routes for asynchronous targets, which keep working after responding with 202.

Each request to a target includes a token that is valid for that attempt, so no API key is needed.
"""

from __future__ import annotations

from typing import Any, Final

from msgspec import UNSET, UnsetType
from starlette.datastructures import Headers
from starlette.requests import Request

from app.api.body import accepts, body_of, content_type, read_object, text_of
from app.api.deps import node_services
from app.api.envelope import errors, json_body, optional_body
from app.api.middleware.authenticate import presented_credential
from app.api.problems import Refusal, Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.executions.queries import catch_up, find_execution
from app.features.logs.reported import ReportedLogs
from app.features.workers.reports import TargetReports
from app.features.workers.schemas import Completion, Noted, Words
from app.node.callback_tokens import AttemptRef, attempt_of
from app.node.context import NodeContext
from app.node.services import Services
from engine.core import limits
from engine.core.errors import Problem
from engine.dispatch.http.async_targets import TOKEN_HEADER
from engine.model.expressions.expression import as_text
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.lost_outputs import checked_for_lost_outputs
from engine.model.runs.report import NO_REPORT, AttemptReport
from engine.state.messages.workers import AttemptOutput
from engine.state.rules.pings import RUN_OUTPUT_MAX

router = ApiRouter(prefix="/api/v1/executions", needs="", tags=["executions"])

_REPORTED: Final = ("outputs", "warnings", "status_code")
"""The fields that are not text. A bad value in them never costs the attempt its result."""
_OUTCOMES: Final = {"success": AttemptOutcome.SUCCESS, "failed": AttemptOutcome.FAILED}


@router.post(
    "/{execution_id}/complete",
    responses=errors(400, 401, 409, 503),
    openapi_extra=optional_body(Completion),
)
@accepts(limits.WEBHOOK_BODY)
async def complete_execution(request: Request, execution_id: str) -> Reply[Noted]:
    """Report that an asynchronous attempt has finished. An empty body means success."""
    services, attempt = node_services(request), _authenticate_attempt(request, execution_id)
    report = await _read_report(request, "output", ("status", "error", "output", *_REPORTED))
    status = report.get("status") or ("failed" if report.get("error") else "success")
    if status not in _OUTCOMES:
        raise invalid(
            "status", f"{str(status)[:60]!r} is not a valid attempt status", "success or failed"
        )
    failed, code = status == "failed", report.get("status_code")
    result = AttemptResult(
        execution_id=execution_id,
        attempt=attempt.number,
        outcome=_OUTCOMES[status],
        started_us=0,
        finished_us=0,
        status_code=code if type(code) is int and 100 <= code < 600 else 0,
        error=(report.get("error") or "the target reported a failure")[:RUN_OUTPUT_MAX]
        if failed
        else "",
        response=report.get("output", "")[-RUN_OUTPUT_MAX:],
        report=_attempt_report(report.get("outputs"), report.get("warnings")),
    )
    result = checked_for_lost_outputs(result)
    if result.outcome is not _OUTCOMES[status]:
        status = "failed"
    reports = services.context.get(target_reports)
    if await reports.complete(result, report.get("output", ""), _token(request)):
        return _report_response(attempt, status)
    return await _late_report_response(services, attempt, status)


@router.post("/{execution_id}/heartbeat", responses=errors(400, 401, 409, 503))
@accepts(limits.WEBHOOK_BODY)
async def note_heartbeat(request: Request, execution_id: str) -> Reply[Noted]:
    """Report that an asynchronous attempt is still running."""
    return await _report_progress(request, execution_id, "")


@router.post(
    "/{execution_id}/log",
    responses=errors(400, 401, 409, 503),
    openapi_extra=json_body(Words),
)
@accepts(limits.WEBHOOK_BODY)
async def log_execution(request: Request, execution_id: str) -> Reply[Noted]:
    """Append text to the log of a running attempt."""
    _authenticate_attempt(request, execution_id)  # authenticate before reading the body
    report = await _read_report(request, "text", ("text",))
    return await _report_progress(request, execution_id, report.get("text", ""))


async def _report_progress(request: Request, execution_id: str, text: str) -> Reply[Noted]:
    services, attempt = node_services(request), _authenticate_attempt(request, execution_id)
    if await services.context.get(target_reports).log(
        AttemptOutput(execution_id, attempt.number, text), _token(request)
    ):
        return _report_response(attempt, "running")
    return await _late_report_response(services, attempt, "")


def _token(request: Request) -> str:
    return request.headers.get(TOKEN_HEADER) or presented_credential(Headers(scope=request.scope))


def _authenticate_attempt(request: Request, execution_id: str) -> AttemptRef:
    """Return the attempt that a callback request's token was issued for.

    Raises:
        Refusal: UNAUTHENTICATED if the token is missing, invalid or for another run.
    """
    token = _token(request)
    attempt = attempt_of(token, node_services(request).keyring) if token else None
    if attempt is None or attempt.execution_id != execution_id:
        reason = (
            "is for another execution"
            if attempt
            else "is missing or was not issued by this cluster with its current key"
        )
        hint = f"send back the {TOKEN_HEADER} header of the request that started the work"
        raise Refusal("UNAUTHENTICATED", f"the token {reason}", [Problem("token", reason, hint)])
    return attempt


async def _read_report(request: Request, alone: str, allowed: tuple[str, ...]) -> dict[str, Any]:
    """Read a callback body: JSON with the allowed fields, or plain text for the field `alone`."""
    body = await body_of(request)
    if not body.strip():
        return {}
    if content_type(request) == "text/plain" or not body.lstrip().startswith(b"{"):
        return {alone: text_of(request, body)}
    report = await read_object(request)
    for name, value in report.items():
        if name not in allowed:
            raise invalid(name, "is not a known field", f"one of {', '.join(allowed)}")
        if name not in _REPORTED and not isinstance(value, str):
            raise invalid(name, "is not a string", "put the value in quotes")
    return report


def _attempt_report(outputs: Any, warnings: Any) -> AttemptReport | UnsetType:
    """Return the outputs and warnings of a completion."""
    texts = [*filter(None, map(_text, warnings if isinstance(warnings, list) else [warnings]))]
    report = NO_REPORT.with_warnings(*texts)
    if not isinstance(outputs, dict | None):
        return report.with_lost_outputs('outputs is not an object such as {"rows": 12}')
    report = report.with_values(
        (name, _text(value), f"the output {name[:70]!r}") for name, value in (outputs or {}).items()
    )
    return UNSET if report == NO_REPORT else report


def _text(value: Any) -> str:
    return as_text(value).replace("\x00", "\ufffd")


def _report_response(attempt: AttemptRef, status: str, *, repeated: bool = False) -> Reply[Noted]:
    return answer(
        {
            "execution_id": attempt.execution_id,
            "attempt": attempt.number,
            "status": status,
            "repeated": repeated,
        }
    )


async def _late_report_response(
    services: Services, attempt: AttemptRef, status: str
) -> Reply[Noted]:
    """Handle a report for an attempt that has already ended. Repeating its result is allowed.

    Raises:
        Refusal: CONFLICT if the report does not repeat the recorded result.
    """
    await catch_up(services)
    execution = await find_execution(services, attempt.execution_id)
    ended = next(
        (detail for detail in execution["attempts_detail"] if detail["attempt"] == attempt.number),
        None,
    )
    if ended is not None and ended["outcome"] == status:
        return _report_response(attempt, status, repeated=True)
    became = f"ended as {ended['outcome']}" if ended else "has ended"
    if ended and ended["error"]:
        became += f": {ended['error']}"
    suffix = f"; the execution is {execution['status']}, at attempt {execution['attempts']}"
    message = f"attempt {attempt.number} {became}{suffix}"
    raise Refusal("CONFLICT", message, [Problem("attempt", became, "there is nothing to do")])


def target_reports(node: NodeContext) -> TargetReports:
    credentials = node.dispatch.opener
    return TargetReports(
        node.gate.proposer,
        node.view,
        credentials.secret,
        credentials.connection,
        node.get(ReportedLogs),
    )
