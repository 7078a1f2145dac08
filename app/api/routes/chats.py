"""Where chats send what people type: signed by the service, and done with the rights of who typed.

A refusal is an answer like any other, as services show people no error's text.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Final, TypeVar

import orjson
from fastapi import APIRouter
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from app.api.body import body_of
from app.api.chat import slack, teams
from app.api.chat.answers import Answer, say
from app.api.chat.asking import Asked, obey
from app.api.chat.heard import Heard
from app.api.deps import node_services, services_of
from app.api.middleware.limit import refused
from app.api.problems import Refusal, from_chronos_error, invalid
from app.api.schemas.envelope import documents
from app.audit.attempts import Noted
from app.auth.chats import Signed
from app.auth.jwks import Untrusted
from app.notify.posting import post
from app.notify.sending import Undelivered, using_route
from engine.core.errors import ChronosError, Problem
from engine.core.ids import RequestId

router = APIRouter(tags=["chats"])

READ_MAX: Final = 1 << 20
_HINTS_MAX: Final = 3
_FOLLOWS: Final = say("This takes a while; the answer follows")
_SLOW: Final = say("This takes a while; ask for the status")
_LOG: Final = logging.getLogger(__name__)
_under_way: set[asyncio.Task[Any]] = set()
"""The loop itself forgets tasks that nobody holds."""
T = TypeVar("T")
_ANSWERS: Final = documents(200, dict[str, Any], 400, 401, 503)


def _takes(media_type: str) -> dict[str, Any]:
    """The `openapi_extra` of a route that reads what the makers of a service describe."""
    body = {"required": True, "content": {media_type: {"schema": {"type": "object"}}}}
    return {"requestBody": body}


@router.post(
    "/chat/slack", responses=_ANSWERS, openapi_extra=_takes("application/x-www-form-urlencoded")
)
async def take_from_slack(request: Request) -> Response:
    """Do what somebody typed behind a slash command of Slack, or meant by a button."""
    body = await body_of(request, READ_MAX)
    if b"ssl_check=1" in body:  # Slack looks at the certificate, and signs nothing
        return Response()
    key = _accepted(request, lambda: slack.signed(request.headers, body))
    heard = _heard(slack.heard, body)
    answering = _begin(_answer(request, heard, key))
    if heard.is_pressed:
        _begin(_send(request, heard.answer_at, answering))
        return Response()
    await asyncio.wait({answering}, timeout=slack.PATIENCE_S)
    if not answering.done():
        _begin(_send(request, heard.answer_at, answering))
        return JSONResponse(slack.written(_FOLLOWS))
    answer = answering.result()
    if answer.later is not None:
        _begin(_send(request, heard.answer_at, _said(answer.later())))
    return JSONResponse(slack.written(answer))


@router.post("/chat/teams", responses=_ANSWERS, openapi_extra=_takes("application/json"))
async def take_from_teams(request: Request) -> Response:
    """Do what somebody typed behind the name of an outgoing webhook of Microsoft Teams."""
    body = await body_of(request, READ_MAX)
    key = _accepted(request, lambda: teams.signed(request.headers, body))
    heard = _heard(teams.heard, body)
    answering = _begin(_answer(request, heard, key))
    await asyncio.wait({answering}, timeout=teams.PATIENCE_S)
    answer = answering.result() if answering.done() else _SLOW
    return JSONResponse(teams.written(answer, heard.zone))


def _accepted(request: Request, signed: Callable[[], Signed]) -> RequestId:
    """The id of what is asked for.

    Raises:
        Refusal: UNAUTHENTICATED.
    """
    try:
        return node_services(request).callers.chats.accept(signed())
    except Untrusted as error:
        hint = "its secret is that of a chat: chronosctl get chat"
        problem = Problem("signature", str(error), hint)
        raise Refusal("UNAUTHENTICATED", f"the message {error}", [problem]) from None


def _heard(read: Callable[[bytes], Heard], body: bytes) -> Heard:
    try:
        return read(body)
    except (AttributeError, LookupError, TypeError, ValueError):
        raise invalid("body", "is no command", "a typed one, or a button of an answer") from None


async def _answer(request: Request, heard: Heard, key: RequestId) -> Answer:
    """What came of it, or why nothing did."""
    services = node_services(request)
    caller = services.callers.by_chat(heard.account, heard.place)
    if caller is None:
        services.attempts.note(Noted("chat", address=heard.account, code="UNAUTHENTICATED"))
        return _unknown(request, heard.account)
    request.scope["chronos.actor"] = caller
    limits = request.app.state.limits
    if limits.caller is not None:
        bucket, is_let_in = await limits.take(limits.caller, str(caller))
        if not is_let_in:
            return _refusal(refused(limits.caller, bucket))
    return await _said(obey(Asked(services_of(request), caller, key), heard.typed))


def _unknown(request: Request, account: str) -> Answer:
    directory = node_services(request).callers.directory
    if account in directory.chatting:
        return say(f"{account} is locked, or belongs to several people")
    who = ", ".join(directory.granters()) or "Whoever has admin:users"
    return say(
        "Chronos does not know you here yet.",
        f"{who} can add {account} to your user, under chat.",
    )


async def _said(answering: Awaitable[Answer]) -> Answer:
    """The answer, or the error as one."""
    try:
        return await answering
    except ChronosError as error:
        return _refusal(from_chronos_error(error))
    except Exception:
        _LOG.exception("a command of a chat failed")
        return say("The node met a fault of its own; its log says more")


def _refusal(response: Response) -> Answer:
    """What the REST API would answer, in its words."""
    error = orjson.loads(response.body)["error"]
    hints = dict.fromkeys(one["hint"] for one in error["details"] if one["hint"])
    return say(error["message"], *list(hints)[:_HINTS_MAX])


def _begin(work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    """Have it done, also after the request was answered."""
    task = asyncio.create_task(work)
    _under_way.add(task)
    task.add_done_callback(_under_way.discard)
    return task


async def _send(request: Request, url: str, answering: Awaitable[Answer]) -> None:
    """Send Slack this answer, and those that follow it."""
    while True:
        answer = await answering
        if not slack.HOOKS.fullmatch(url):
            return
        try:
            with using_route(node_services(request).egress.route()):
                await asyncio.to_thread(post, url, slack.written(answer))
        except Undelivered as error:
            _LOG.warning("an answer did not reach the chat: %s", error)
            return
        if answer.later is None:
            return
        answering = _said(answer.later())
