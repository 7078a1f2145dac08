"""Endpoints for Slack and Teams commands, which run with the sending user's permissions.

Requests are signed by the chat service. Errors are returned as ordinary replies, because chat
services do not show the text of HTTP errors to users.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Final

import orjson
from fastapi import APIRouter
from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from app.api.body import accepts, body_of
from app.api.deps import node_services, services_of
from app.api.envelope import documents
from app.api.middleware.limit import check_caller_limit
from app.api.problems import Refusal, from_chronos_error, invalid
from app.auth.audit_events import AccessEvent
from app.auth.chats import SignedMessage
from app.auth.jwks import Untrusted
from app.features.chatops import slack, teams
from app.features.chatops.message import ChatMessage
from app.features.chatops.registry import ChatContext, run_chat_command
from app.features.chatops.replies import ChatReply, chat_reply
from app.features.notifications.http_delivery import post
from app.features.notifications.sending import Undelivered, using_route
from engine.core import limits
from engine.core.errors import ChronosError, Problem
from engine.core.ids import RequestId

router = APIRouter(tags=["chats"])

_HINTS_MAX: Final = 3
_RETRY_DELAY_S: Final = 1.0
_RETRY_DELAY_MAX_S: Final = 300.0
_REPLY_WILL_FOLLOW: Final = chat_reply("Still working; the result will follow")
_REPLY_TIMED_OUT: Final = chat_reply("Still working; use the status command to check on it")
_LOG: Final = logging.getLogger(__name__)
_background_tasks: set[asyncio.Task[Any]] = set()
"""Strong references to background tasks, because the event loop only keeps weak ones."""
_RESPONSES: Final = documents(200, dict[str, Any], 400, 401, 503)


def _request_body_schema(media_type: str) -> dict[str, Any]:
    """Return `openapi_extra` for a route whose body format is defined by a chat service."""
    body = {"required": True, "content": {media_type: {"schema": {"type": "object"}}}}
    return {"requestBody": body}


@router.post(
    "/chat/slack",
    responses=_RESPONSES,
    openapi_extra=_request_body_schema("application/x-www-form-urlencoded"),
)
@accepts(limits.WEBHOOK_BODY)
async def take_from_slack(request: Request) -> Response:
    """Handle a Slack slash command or button press."""
    body = await body_of(request)
    if b"ssl_check=1" in body:  # Slack's certificate check, which is not signed
        return Response()
    key = _verify_signature(request, lambda: slack.read_signature(request.headers, body))
    message = _parse_message(slack.parse_message, body)
    answering = _start_background_task(_run_command(request, message, key))
    if message.is_pressed:
        _start_background_task(_send_follow_ups(request, message.answer_at, answering))
        return Response()
    await asyncio.wait({answering}, timeout=slack.REPLY_TIMEOUT_S)
    if not answering.done():
        _start_background_task(_send_follow_ups(request, message.answer_at, answering))
        return JSONResponse(slack.format_reply(_REPLY_WILL_FOLLOW))
    reply = answering.result()
    if reply.follow_up is not None:
        _start_background_task(
            _send_follow_ups(request, message.answer_at, _reply_or_error(reply.follow_up()))
        )
    return JSONResponse(slack.format_reply(reply))


@router.post(
    "/chat/teams", responses=_RESPONSES, openapi_extra=_request_body_schema("application/json")
)
@accepts(limits.WEBHOOK_BODY)
async def take_from_teams(request: Request) -> Response:
    """Handle a command sent to a Microsoft Teams outgoing webhook."""
    body = await body_of(request)
    key = _verify_signature(request, lambda: teams.read_signature(request.headers, body))
    message = _parse_message(teams.parse_message, body)
    answering = _start_background_task(_run_command(request, message, key))
    await asyncio.wait({answering}, timeout=teams.REPLY_TIMEOUT_S)
    reply = answering.result() if answering.done() else _REPLY_TIMED_OUT
    return JSONResponse(teams.format_reply(reply, message.zone))


def _verify_signature(request: Request, signed: Callable[[], SignedMessage]) -> RequestId:
    """Verify a chat request's signature and return its request ID.

    Raises:
        Refusal: UNAUTHENTICATED if the signature is missing or invalid.
    """
    try:
        return node_services(request).callers.chats.accept(signed())
    except Untrusted as error:
        hint = "the signing secret must match a chat resource; list them with chronosctl get chat"
        problem = Problem("signature", str(error), hint)
        raise Refusal("UNAUTHENTICATED", f"the message {error}", [problem]) from None


def _parse_message(read: Callable[[bytes], ChatMessage], body: bytes) -> ChatMessage:
    try:
        return read(body)
    except AttributeError, LookupError, TypeError, ValueError:
        raise invalid(
            "body",
            "the request is not a valid Slack or Teams command",
            "send a typed command or a button press",
        ) from None


async def _run_command(request: Request, message: ChatMessage, key: RequestId) -> ChatReply:
    """Run a chat command as its sender, and return the reply or an error message."""
    services = node_services(request)
    caller = services.callers.by_chat(message.account, message.channel)
    if caller is None:
        services.attempts.note(AccessEvent("chat", address=message.account, code="UNAUTHENTICATED"))
        return _unknown_user_reply(request, message.account)
    request.scope["chronos.actor"] = caller
    if refusal := await check_caller_limit(request.app.state.limits, caller):
        return _error_reply(refusal)
    return await _reply_or_error(
        run_chat_command(ChatContext(services_of(request), caller, key), message.typed)
    )


def _unknown_user_reply(request: Request, account: str) -> ChatReply:
    directory = node_services(request).callers.directory
    if account in directory.users_by_chat_account:
        return chat_reply(f"{account} is locked, or is linked to several users")
    granters = ", ".join(directory.granters()) or "A user with admin:users"
    return chat_reply(
        "Your chat account is not linked to a Chronos user yet.",
        f"{granters} can add {account} to your user, under chat.",
    )


async def _reply_or_error(answering: Awaitable[ChatReply]) -> ChatReply:
    """Await a chat reply, turning any exception into an error reply."""
    try:
        return await answering
    except ChronosError as error:
        return _error_reply(from_chronos_error(error))
    except Exception:
        _LOG.exception("chat command failed")
        return chat_reply("Internal error; see the node's log for details")


def _error_reply(response: Response) -> ChatReply:
    """Convert a REST API error response to a chat reply."""
    error = orjson.loads(response.body)["error"]
    hints = dict.fromkeys(detail["hint"] for detail in error["details"] if detail["hint"])
    return chat_reply(error["message"], *list(hints)[:_HINTS_MAX])


def _start_background_task[T](work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    """Start a task that keeps running after the request's response is sent."""
    task = asyncio.create_task(work)
    _background_tasks.add(task)
    task.add_done_callback(_background_tasks.discard)
    return task


async def _send_follow_ups(request: Request, url: str, answering: Awaitable[ChatReply]) -> None:
    """Send a reply and its follow-ups to a Slack response URL."""
    while True:
        reply = await answering
        if not slack.RESPONSE_URL_PATTERN.fullmatch(url):
            return
        try:
            with using_route(node_services(request).egress.route()):
                await _post_reply(url, reply)
        except Undelivered as error:
            _LOG.warning("chat reply could not be delivered: %s", error)
            return
        if reply.follow_up is None:
            return
        answering = _reply_or_error(reply.follow_up())


async def _post_reply(url: str, reply: ChatReply) -> None:
    """Post a reply, and retry once after a temporary error.

    Slack accepts five requests to a response URL, and a command can have two replies.
    """
    document = slack.format_reply(reply)
    try:
        await asyncio.to_thread(post, url, document)
    except Undelivered as error:
        delay_s = error.retry_after_us / 1e6 or _RETRY_DELAY_S
        if error.is_final or delay_s > _RETRY_DELAY_MAX_S:
            raise
        await asyncio.sleep(delay_s)
        await asyncio.to_thread(post, url, document)
