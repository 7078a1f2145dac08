"""Limits the REST API's connections, closing idle ones to make room for new ones.

A node needs file descriptors to call targets, so API clients only get a share of them.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import socket
from typing import Any, Final

import uvicorn
from uvicorn.protocols.http.h11_impl import H11Protocol

from app.api.problems import failure
from app.api.tls import HANDSHAKE_S, NAMES, certificate_names
from app.api.wire import CapturingConnection
from app.request_guard.peers import PEER, Peer
from engine.core.waiting import wait_for_event

IDLE_S: Final = 30
"""How long a connection may stay open without sending a complete request head."""

HEAD_BYTES_MAX: Final = 16 * 1024
"""Maximum size of a request line and its headers."""

ACCEPT_BATCH: Final = 16
"""Connections accepted per batch. They are open before idle ones can be closed to make room."""
LISTEN_BACKLOG: Final = 2048
"""Maximum number of connections waiting to be accepted."""

_HANDSHAKE_REFUSED_MESSAGE: Final = "ASGI callable returned without completing handshake."
_REFUSAL: Final = failure(
    "RATE_LIMITED", "this node has reached its connection limit; try another node or retry later"
)
REFUSAL: Final = b"\r\n".join(
    [
        b"HTTP/1.1 429 Too Many Requests",
        *(b"%b: %b" % header for header in _REFUSAL.raw_headers),
        b"connection: close\r\n",
        _REFUSAL.body,
    ]
)


def should_log_uvicorn_record(record: logging.LogRecord) -> bool:
    """Return whether to log a uvicorn record, dropping WebSocket connection noise.

    uvicorn logs every WebSocket that opens or closes. It also reports a WebSocket that was rejected
    with an HTTP response as an application error.
    """
    message = str(record.msg)
    is_traffic = "WebSocket" in message or message.startswith("connection ")
    return message != _HANDSHAKE_REFUSED_MESSAGE and (
        record.levelno > logging.INFO or not is_traffic
    )


class Server(uvicorn.Server):
    """A uvicorn server that accepts connections in small batches.

    A burst of clients therefore cannot use more than their share of file descriptors.
    """

    def __init__(self, config: uvicorn.Config):
        config.backlog = ACCEPT_BATCH
        super().__init__(config)
        self._exit_requested = asyncio.Event()
        self._loop: asyncio.AbstractEventLoop | None = None

    def request_exit(self) -> None:
        """Make the server shut down. Safe to call from any thread."""
        self.should_exit = True
        if self._loop is not None:
            with contextlib.suppress(RuntimeError):  # the loop has already ended
                self._loop.call_soon_threadsafe(self._exit_requested.set)

    async def main_loop(self) -> None:
        """Update the Date header once a second, instead of polling for an exit every 0.1 s."""
        self._loop = asyncio.get_running_loop()
        while not await self.on_tick(0):
            await wait_for_event(self._exit_requested, 1)

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        """Start listening, with a shorter TLS handshake timeout and a long accept queue."""
        loop = asyncio.get_running_loop()
        if self.config.is_ssl:  # uvicorn keeps the default of one minute
            greet = functools.partial(loop.create_server, ssl_handshake_timeout=HANDSHAKE_S)
            loop.create_server = greet  # type: ignore[method-assign]  # this loop has one server
        await super().startup(sockets)
        # asyncio uses `backlog` for both the accept batch and the queue length, so raise the latter
        # here.
        for listener in (
            server_socket for server in self.servers for server_socket in server.sockets
        ):
            with listener.dup() as same:
                same.listen(LISTEN_BACKLOG)


def connection_limited_protocol(connections_max: int) -> type[H11Protocol]:
    """Return an HTTP protocol class that allows at most `connections_max` connections."""
    idle: dict[Any, None] = {}
    """Connections without an active request, longest idle first."""

    class Bounded(H11Protocol):
        _timer: asyncio.TimerHandle | None = None

        def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]  # as in uvicorn
            if len(self.connections) >= connections_max:
                if not idle:
                    transport.write(REFUSAL)
                    transport.close()
                    return
                next(iter(idle)).close_idle()
            super().connection_made(transport)
            self.app_state = {**self.app_state, PEER: Peer(transport)}
            if names := certificate_names(transport.get_extra_info("ssl_object")):
                self.app_state[NAMES] = names
            self.conn = CapturingConnection(HEAD_BYTES_MAX, self.app_state, transport.abort)
            self._note()

        def data_received(self, data: bytes) -> None:
            if self.transport is not None:
                super().data_received(data)
                if self in self.connections:
                    self._note()
                else:  # upgraded to a WebSocket
                    self._clear_idle()

        def on_response_complete(self) -> None:
            super().on_response_complete()
            self._note()

        def connection_lost(self, exc: Exception | None) -> None:
            self._clear_idle()
            if self.transport is not None:
                super().connection_lost(exc)

        def close_idle(self) -> None:
            """Close an idle connection."""
            self._clear_idle()
            self.connections.discard(self)
            self.shutdown()

        def _note(self) -> None:
            """Start the idle timer, or cancel it if a request is in progress."""
            cycle: Any = self.cycle
            if self.transport.is_closing() or (cycle is not None and not cycle.response_complete):
                self._clear_idle()
            elif self._timer is None:  # data that trickles in does not reset the timer
                idle[self] = None
                self._timer = self.loop.call_later(IDLE_S, self.close_idle)

        def _clear_idle(self) -> None:
            idle.pop(self, None)
            if self._timer is not None:
                self._timer.cancel()
                self._timer = None

    return Bounded
