"""Middleware for FastAPI, Starlette and other ASGI frameworks.

Usage: `app.add_middleware(ChronosMiddleware, service=service)`
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, MutableMapping
from typing import Any

from .memory import SAID_MAX, Answer
from .run import Run
from .service import BODY_MAX, PATIENCE_S, Service

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]
Application = Callable[[Scope, Receive, Send], Awaitable[None]]


class ChronosMiddleware:
    """ASGI middleware that registers a service's jobs and handles Chronos's requests to it."""

    def __init__(self, app: Application, service: Service):
        self._app = app
        self._service = service
        service.start()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle a request from Chronos, or pass any other connection to the application."""
        service = self._service
        if scope["type"] != "http" or not service.takes(scope["path"]):
            await self._app(scope, receive, send)
            return
        body = await _body(receive)
        if body is None:
            await _answer(send, Answer(413, "the body is too long"))
            return
        path: str = scope["path"]
        headers = {
            name.decode("latin-1"): text.decode("latin-1") for name, text in scope["headers"]
        }
        met = await asyncio.to_thread(service.receive, path, headers, body)
        if isinstance(met, Answer):
            await _answer(send, met)
            return
        work = service.begin(path, met, asyncio.get_running_loop())
        if work is None:
            await self._pass(met, scope, body, send)
            return
        await asyncio.wait({asyncio.wrap_future(work)}, timeout=PATIENCE_S)
        await _answer(send, await asyncio.to_thread(met.answer))

    async def _pass(self, run: Run, scope: Scope, body: bytes, send: Send) -> None:
        """Execute a run through one of the application's own routes, and record its response."""
        pending: list[Message] = [{"type": "http.request", "body": body, "more_body": False}]
        status, kind, response_body = 500, "", b""

        async def receive() -> Message:
            if pending:
                return pending.pop()
            await asyncio.Event().wait()  # never report a disconnect before the response
            raise AssertionError

        async def heard(message: Message) -> None:
            nonlocal status, kind, response_body
            if message["type"] == "http.response.start":
                status = message["status"]
                headers = {name.lower(): text for name, text in message.get("headers", ())}
                kind = headers.get(b"content-type", b"").decode("latin-1")
            elif len(response_body) < SAID_MAX:
                response_body += message.get("body", b"")
            await send(message)

        try:
            with run.current():
                await self._app(scope, receive, heard)
        finally:
            await asyncio.to_thread(self._service.passed, run, status, response_body, kind)


async def _body(receive: Receive) -> bytes | None:
    body, has_more = b"", True
    while has_more:
        message = await receive()
        body += message.get("body", b"")
        has_more = message.get("more_body", False)
        if len(body) > BODY_MAX:
            return None
    return body


async def _answer(send: Send, answer: Answer) -> None:
    headers = [(name.lower().encode(), text.encode()) for name, text in answer.headers]
    await send({"type": "http.response.start", "status": answer.status, "headers": headers})
    await send({"type": "http.response.body", "body": answer.body.encode()})
