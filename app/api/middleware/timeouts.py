"""Timeouts for slow clients, and the response to requests that a shutdown interrupts.

Only the time that the client takes to send the body and read the response counts. Time that the
request itself spends waiting, such as `?wait=30s` or a query, does not.
"""

from __future__ import annotations

import asyncio
from typing import Final

import structlog
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from app.api.problems import Refusal, failure
from engine.core.errors import Problem

STALLED: Final = "chronos.stalled"
"""ASGI scope key set when the client has stopped reading the response, so that streams can end."""
_LOG: Final = structlog.get_logger("app.api")


class TimeoutMiddleware:
    """Middleware that stops a stalled client from holding a connection forever.

    Args:
        read_us: the total time that the node waits for the parts of a body.
        write_us: the time allowed for the client to read each chunk of the response.
    """

    def __init__(self, app: ASGIApp, *, read_us: int, write_us: int):
        self.app = app
        self.read_s = read_us / 1e6
        self.write_s = write_us / 1e6

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass the request on. Respond with 408 to a slow body, and with 503 on shutdown."""
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return
        loop, remaining_s = asyncio.get_running_loop(), self.read_s
        reading, is_client_reading, begun = True, True, False

        async def receive_in_time() -> Message:
            nonlocal reading, remaining_s
            if not reading:  # the next message is the disconnect, which may come at any time
                return await receive()
            deadline = loop.time() + remaining_s
            try:
                async with asyncio.timeout_at(deadline):
                    message = await receive()
            except TimeoutError:
                reason = f"did not arrive within {self.read_s:g} s"
                problem = Problem("body", reason, "send it faster, or in smaller requests")
                raise Refusal("REQUEST_TIMEOUT", f"the body {reason}", [problem]) from None
            remaining_s = deadline - loop.time()
            reading = bool(message.get("more_body"))
            return message

        async def send_in_time(message: Message) -> None:
            nonlocal is_client_reading, begun
            begun = True
            if not is_client_reading:
                return
            try:
                async with asyncio.timeout(self.write_s):
                    await send(message)
            except TimeoutError:
                # The server closes the connection if a response is never completed.
                is_client_reading = False
                scope[STALLED] = True
                _LOG.warning(
                    "response dropped because the client stopped reading", path=scope["path"]
                )

        try:
            await self.app(scope, receive_in_time, send_in_time)
        except asyncio.CancelledError:
            # Only the server cancels requests, when its shutdown grace period has expired.
            if not begun:
                refusal = failure(
                    "NO_LEADER", "this node is shutting down; retry, or use another node"
                )
                await refusal(scope, receive, send)
