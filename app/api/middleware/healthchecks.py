"""Applies the conventions of the Healthchecks API to its requests.

Requests for versions 1 and 2 are routed to `/api/v3`. Chronos has its own `/api/v1/channels`, so
only the form with Healthchecks' trailing slash is routed there.

A trailing slash is ignored, the API key may be sent in the body as `api_key`, and errors have the
form `{"error": "what was wrong"}`.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Awaitable
from typing import Final

import orjson
from starlette.datastructures import Headers, MutableHeaders
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from app.api.middleware.paths import ORIGINAL_PATH
from app.api.problems import from_chronos_error
from engine.core.errors import ChronosError

PREFIX: Final = "/api/v3/"
API_VERSION: Final = "chronos.healthchecks_version"
"""ASGI scope key for the version of the Healthchecks API that the client called."""
_PATH: Final = re.compile(r"/api/v(?:[23]/|1/(?:checks(?:/|$)|channels/$|status/?$))")
UNAUTHENTICATED_BODY_BYTES_MAX: Final = 1 << 16
"""Approximate limit on how much of a body is buffered before the caller is authenticated."""
_KEY_HEADERS: Final = ("x-api-key", "authorization")


class HealthchecksMiddleware:
    """Middleware that adapts Healthchecks API requests. It must run before authentication."""

    def __init__(self, app: ASGIApp):
        self.app = app

    def __call__(self, scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
        """Translate a Healthchecks request for the routes, and translate error responses back."""
        if scope["type"] != "http" or not _PATH.match(scope["path"]):
            return self.app(scope, receive, send)
        return self._translate(scope, receive, send)

    async def _translate(self, scope: Scope, receive: Receive, send: Send) -> None:
        scope[ORIGINAL_PATH] = scope["path"]
        version, _, route = scope["path"].removeprefix("/api/v").partition("/")
        scope[API_VERSION] = int(version)
        scope["path"] = (PREFIX + route).rstrip("/")
        send = _with_plain_errors(send)
        headers = Headers(scope=scope)
        if scope["method"] == "POST" and not any(name in headers for name in _KEY_HEADERS):
            try:
                receive = await _move_key_to_header(scope, receive)
            except ChronosError as error:
                await from_chronos_error(error)(scope, receive, send)
                return
        await self.app(scope, receive, send)


async def _move_key_to_header(scope: Scope, receive: Receive) -> Receive:
    """Copy `api_key` from the body to a header. Return a `receive` that replays the body."""
    body, message = bytearray(), await receive()
    while message["type"] == "http.request":
        body += message.get("body", b"")
        if not message.get("more_body") or len(body) > UNAUTHENTICATED_BODY_BYTES_MAX:
            break
        message = await receive()
    with contextlib.suppress(orjson.JSONDecodeError, TypeError, KeyError):
        key = str(orjson.loads(body)["api_key"]).encode("ascii", "replace")
        scope["headers"] = [*scope["headers"], (b"x-api-key", key)]
    read: Message | None = {**message, "body": bytes(body)}

    async def again() -> Message:
        nonlocal read
        first, read = read, None
        return first or await receive()

    return again


def _with_plain_errors(send: Send) -> Send:
    """Wrap `send` so that an error envelope is replaced by `{"error": message}`."""
    start: Message | None = None
    body = bytearray()

    async def plain(message: Message) -> None:
        nonlocal start
        if message["type"] == "http.response.start" and message["status"] >= 400:
            start = message
            return
        if start is None:
            await send(message)
            return
        body.extend(message.get("body", b""))
        if message.get("more_body"):
            return
        content = bytes(body)
        with contextlib.suppress(orjson.JSONDecodeError, TypeError, KeyError):
            content = orjson.dumps({"error": orjson.loads(content)["error"]["message"]})
        MutableHeaders(scope=start)["Content-Length"] = str(len(content))
        await send(start)
        await send({"type": "http.response.body", "body": content})

    return plain
