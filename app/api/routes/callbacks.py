"""Where targets report that work on after they answered 202.

Each is given a token with the request, which is good for that attempt: no key is needed.
"""

from __future__ import annotations

from typing import Any, Final

from starlette.datastructures import Headers
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import body_of, content_type, read_object, text_of
from app.api.deps import node_services
from app.api.middleware.authenticate import shown
from app.api.problems import Refusal, answer, invalid
from app.api.routes.executions import catch_up, find_execution
from app.api.routing import ApiRouter
from app.api.schemas.envelope import Envelope, documents, takes
from app.api.schemas.workers import Completion, Noted, Words
from app.leases.callbacks import Attempt, attempt_of
from app.services import Services
from engine.core.errors import Problem
from engine.dispatch.later import TOKEN_HEADER
from engine.dispatch.step_outputs import reply_output, with_output
from engine.model.execution import AttemptOutcome, AttemptResult
from engine.model.job import Document
from engine.state.messages.workers import Said
from engine.state.rules.pings import SAID_MAX

router = ApiRouter(prefix="/api/v1/executions", needs="", tags=["executions"])

READ_MAX: Final = 1 << 20
_OUTCOMES: Final = {"success": AttemptOutcome.SUCCESS, "failed": AttemptOutcome.FAILED}


def _optional(model: Any) -> dict[str, Any]:
    extra = takes(model)
    extra["requestBody"]["required"] = False
    return extra


@router.post(
    "/{execution_id}/complete",
    responses=documents(200, Envelope[Noted], 400, 401, 409, 503),
    openapi_extra=_optional(Completion),
)
async def complete_execution(request: Request, execution_id: str) -> Response:
    """End an attempt whose target worked on; nothing in the body means success."""
    services, attempt = node_services(request), _attempt(request, execution_id)
    told = await _told(request, "output", ("status", "error", "output"))
    status = told.get("status") or ("failed" if told.get("error") else "success")
    if status not in _OUTCOMES:
        raise invalid("status", f"{str(status)[:60]!r} is unknown", "success or failed")
    failed = status == "failed"
    result = AttemptResult(
        execution_id=execution_id,
        attempt=attempt.number,
        outcome=_OUTCOMES[status],
        started_us=0,
        finished_us=0,
        error=(told.get("error") or "its target reported a failure")[:SAID_MAX] if failed else "",
        response=told.get("output", "")[-SAID_MAX:],
    )
    execution = services.view.execution(execution_id)
    if execution is None or execution.captures_output:  # a follower may not know the run yet
        result = with_output(result, reply_output(told.get("output", "")))
    if await services.target_reports.take(result, _token(request)):
        return _noted(attempt, status)
    return await _late(services, attempt, status)


@router.post(
    "/{execution_id}/heartbeat", responses=documents(200, Envelope[Noted], 400, 401, 409, 503)
)
async def note_heartbeat(request: Request, execution_id: str) -> Response:
    """Say that an attempt is still under way."""
    return await _say(request, execution_id, "")


@router.post(
    "/{execution_id}/log",
    responses=documents(200, Envelope[Noted], 400, 401, 409, 503),
    openapi_extra=takes(Words),
)
async def log_execution(request: Request, execution_id: str) -> Response:
    """Add text to what an attempt shows while it is under way."""
    _attempt(request, execution_id)  # before its text is read
    told = await _told(request, "text", ("text",))
    return await _say(request, execution_id, told.get("text", "")[-SAID_MAX:])


async def _say(request: Request, execution_id: str, text: str) -> Response:
    services, attempt = node_services(request), _attempt(request, execution_id)
    if await services.target_reports.take(
        Said(execution_id, attempt.number, text), _token(request)
    ):
        return _noted(attempt, "running")
    return await _late(services, attempt, "")


def _token(request: Request) -> str:
    return request.headers.get(TOKEN_HEADER) or shown(Headers(scope=request.scope))


def _attempt(request: Request, execution_id: str) -> Attempt:
    """The attempt that the shown token is for.

    Raises:
        Refusal: UNAUTHENTICATED: it is none, or for another execution.
    """
    token = _token(request)
    attempt = attempt_of(token, node_services(request).keyring) if token else None
    if attempt is None or attempt.execution_id != execution_id:
        reason = "is for another execution" if attempt else "is missing, or none of this cluster"
        hint = f"send back the header {TOKEN_HEADER} of the request that began the work"
        raise Refusal("UNAUTHENTICATED", f"the token {reason}", [Problem("token", reason, hint)])
    return attempt


async def _told(request: Request, alone: str, known: tuple[str, ...]) -> dict[str, str]:
    """What the body says: JSON with these fields, or plain text that stands for one of them."""
    body = await body_of(request, READ_MAX)
    if not body.strip():
        return {}
    if content_type(request) == "text/plain" or not body.lstrip().startswith(b"{"):
        return {alone: text_of(request, body)}
    told = await read_object(request)
    for name, value in told.items():
        if name not in known:
            raise invalid(name, "is not a known field", f"one of {', '.join(known)}")
        if not isinstance(value, str):
            raise invalid(name, "is not a text", "a text")
    return told


def _noted(attempt: Attempt, status: str, *, repeated: bool = False) -> Response:
    return answer(
        {
            "execution_id": attempt.execution_id,
            "attempt": attempt.number,
            "status": status,
            "repeated": repeated,
        }
    )


async def _late(services: Services, attempt: Attempt, status: str) -> Response:
    """Why a report changes nothing; the same end once more is no fault.

    Raises:
        Refusal: CONFLICT.
    """
    await catch_up(services)
    execution = await find_execution(services, attempt.execution_id)
    ended: Document | None = next(
        (one for one in execution["attempts_detail"] if one["attempt"] == attempt.number), None
    )
    if ended is not None and ended["outcome"] == status:
        return _noted(attempt, status, repeated=True)
    became = f"ended as {ended['outcome']}" if ended else "is over"
    if ended and ended["error"]:
        became += f": {ended['error']}"
    more = f"; the execution is {execution['status']}, at attempt {execution['attempts']}"
    message = f"attempt {attempt.number} {became}{more}"
    raise Refusal("CONFLICT", message, [Problem("attempt", became, "there is nothing to do")])
