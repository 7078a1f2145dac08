"""ASGI middleware that applies the request guard's rules to HTTP requests and WebSockets."""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Final
from weakref import WeakKeyDictionary

from starlette.responses import PlainTextResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from app.request_guard.peers import PEER, Peer
from app.request_guard.rules import (
    FRAMING_HEADERS,
    Policy,
    Rejection,
    Request,
    check_request,
    check_user,
)

PEER_UID: Final = "chronos.peer_uid"
"""The scope key of `Request.peer_uid`."""
POLICY_VIOLATION: Final = 1008
"""The WebSocket close code for a policy violation."""


def plain_response(rejection: Rejection) -> Response:
    """Return a plain-text HTTP response that explains why a request was refused."""
    return PlainTextResponse(f"Chronos refused this request: {rejection.message}", rejection.status)


class RequestGuard:
    """ASGI middleware that enforces the request guard's rules and forbids framing.

    A node's protocol class puts each connection's `Peer` in the scope. The console and the MCP
    server use uvicorn's own classes, so there the guard must be outside any middleware that wraps
    `receive`; otherwise every peer is unidentified.
    """

    def __init__(
        self, app: ASGIApp, policy: Policy, render: Callable[[Rejection], Response] = plain_response
    ):
        self._app = app
        self._policy = policy
        self._render = render
        self._peers: WeakKeyDictionary[Any, Peer] = WeakKeyDictionary()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass the request on, or respond with the reason for refusing it."""
        if scope["type"] == "lifespan":
            await self._app(scope, receive, send)
            return
        port = (scope.get("server") or (None, None))[1]
        # The rules look for several headers that are usually missing, which is fast in a dict. If a
        # header is repeated, the first one counts, as it does in the routes.
        headers = {
            name.decode("latin-1"): value.decode("latin-1")
            for name, value in reversed(scope["headers"])
        }
        request = Request(
            scope.get("method", "WEBSOCKET"),
            scope["path"],
            headers,
            port,
            partial(self._peer_uid, scope, receive, port),
        )
        scope[PEER_UID] = request.peer_uid

        def send_unframed(message: Message) -> Awaitable[None]:
            if message["type"] == "http.response.start":
                message["headers"] = [*message.get("headers", ()), *FRAMING_HEADERS]
            return send(message)

        rejection = await check_request(request, self._policy)
        if rejection is not None:
            await self._render(rejection)(scope, receive, send_unframed)
        elif scope["type"] == "websocket":
            await self._app(scope, partial(self._receive_checked, request, receive, send), send)
        else:
            await self._app(scope, receive, send_unframed)

    async def _receive_checked(self, request: Request, receive: Receive, send: Send) -> Message:
        """Receive a WebSocket message, and close the socket if its user is no longer allowed.

        The user is checked for each message, because the node may restart with other settings.
        """
        message = await receive()
        if message["type"] == "websocket.receive" and await check_user(request, self._policy):
            await send({"type": "websocket.close", "code": POLICY_VIOLATION})
            return {"type": "websocket.disconnect", "code": POLICY_VIOLATION}
        return message

    def _peer_uid(self, scope: Scope, receive: Receive, port: int | None) -> int | None:
        """Return the uid that opened the connection; it is looked up once per connection.

        `scope["client"]` cannot be used, because uvicorn replaces it with X-Forwarded-For, which
        any local user can send.
        """
        if peer := scope.get("state", {}).get(PEER) or self._uvicorn_peer(receive):
            return peer.uid
        # Without a port there is no network connection: the call is from this process.
        return os.geteuid() if port is None else None

    def _uvicorn_peer(self, receive: Receive) -> Peer | None:
        """Return the peer of the uvicorn object to which `receive` is bound, if it is."""
        owner: Any = getattr(receive, "__self__", None)
        if (transport := getattr(owner, "transport", None)) is None or transport.is_closing():
            return None
        # The requests of an HTTP connection share `flow`; a WebSocket has only one owner.
        return self._peers.setdefault(getattr(owner, "flow", owner), Peer(transport))
