"""One socket of the built-in HTTP client, and the exchange that uses it."""

from __future__ import annotations

import os
import socket
from collections.abc import Sequence
from typing import Final, Protocol

import msgspec

from engine.core.ids import ExecutionId, Instant
from engine.dispatch import pooling
from engine.dispatch.dispatcher import Request
from engine.dispatch.http.lookup import Address
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.prepared import HostPort, Prepared
from engine.dispatch.http.recording import (
    NO_RESPONSE,
    AttemptFailure,
    HttpTimings,
    ReceivedResponse,
    attempt_result,
)
from engine.dispatch.http.response import ResponseParser
from engine.dispatch.reactor import FAULT, READ, WRITE, Reactor
from engine.model.runs.execution import AttemptOutcome, AttemptResult

READ_BYTES: Final = 65_536
_READABLE: Final = READ | FAULT
_FAILED = AttemptOutcome.FAILED
_CLOSED: Final = (_FAILED, "the server closed without an answer")
_PARTIAL: Final = (_FAILED, "the connection broke before the whole answer came")


class Exchange(msgspec.Struct, eq=False, gc=False):
    """One attempt in progress. Times are monotonic microseconds, or 0 if not reached yet.

    A burst has thousands of them, which the garbage collector need not scan: a connection refers to
    its exchange only until that has ended.
    """

    request: Request
    prepared: Prepared
    key: tuple[ExecutionId, int]
    answer: ResponseParser
    started_us: Instant
    begun_us: int
    settings: HttpSettings
    kept_max: int
    """How many bytes of the response are stored."""
    connect_from_us: int = 0
    connect_by_us: int = 0
    next_address_us: int = 0
    found_us: int = 0
    connected_us: int = 0
    sent_us: int = 0
    first_us: int = 0
    ended_us: int = 0
    failure: AttemptFailure | None = None
    slot: int = 0
    reused: bool = False
    resent: bool = False
    is_barred: bool = False
    """Whether the job's namespace is forbidden to call all of the host's addresses."""
    addresses: Sequence[Address] = ()
    """The addresses that have not been tried yet."""
    connecting: frozenset[Connection] = frozenset()
    connection: Connection | None = None

    def result(self) -> AttemptResult:
        """Build the result of the exchange, once it has ended."""
        response, head = self.answer, self.answer.head
        received = NO_RESPONSE
        if head is not None:
            received = ReceivedResponse(
                head.version,
                head.status,
                head.redacted_headers,
                response.body,
                response.total,
                response.cut,
                head.notes,
                self.kept_max,
            )
        begun_us = self.begun_us
        times = HttpTimings(
            lookup_us=self.found_us - begun_us if self.found_us else 0,
            connected_us=self.connected_us - begun_us if self.connected_us else 0,
            secured_us=0,
            sent_us=self.sent_us - begun_us if self.sent_us else 0,
            first_us=self.first_us - begun_us if self.first_us else 0,
            total_us=self.ended_us - begun_us,
        )
        return attempt_result(
            self.request,
            self.prepared,
            self.settings,
            started_us=self.started_us,
            times=times,
            received=received,
            fault=self.failure,
            reached=self.sent_us > 0 or self.resent,
            resent=self.resent,
            is_final=self.is_barred,
        )


class _Client(Protocol):
    """The part of `PlainHttp` to which a connection reports its events."""

    reactor: Reactor

    def on_connected(self, exchange: Exchange, connection: Connection) -> None: ...
    def not_connected(self, exchange: Exchange, connection: Connection, error: int) -> None: ...
    def note_sent(self, exchange: Exchange) -> None: ...
    def on_data(self, exchange: Exchange, data: bytes) -> None: ...
    def finish_exchange(self, exchange: Exchange, error: None, now_us: int) -> None: ...
    def on_connection_lost(self, exchange: Exchange, error: AttemptFailure) -> None: ...
    def on_idle_closed(self, connection: Connection) -> None: ...


class Connection:
    """A socket to one host and port, and the exchange that is currently using it."""

    __slots__ = (
        "_client",
        "_socket",
        "_unsent",
        "address",
        "descriptor",
        "exchange",
        "expires_us",
        "idle_since_us",
        "idle_us_max",
        "pool_key",
    )

    def __init__(
        self,
        client: _Client,
        pool_key: HostPort,
        address: Address,
        own: socket.socket,
        exchange: Exchange,
    ):
        self._client = client
        self._socket = own
        self._unsent = b""
        self.pool_key = pool_key
        self.address = address
        self.descriptor = own.fileno()
        self.exchange: Exchange | None = exchange
        self.expires_us = exchange.connect_from_us + pooling.AGE_US_MAX
        self.idle_since_us = 0
        self.idle_us_max = 0

    def close(self) -> None:
        """Stop watching the socket and close it."""
        self._client.reactor.unwatch(self.descriptor)
        self._socket.close()

    def watch_connecting(self) -> None:
        """Watch the socket until connecting succeeds or fails."""
        self._client.reactor.watch(self.descriptor, WRITE, self._on_connect_ready)

    def _on_connect_ready(self, _descriptor: int, _mask: int) -> None:
        error = self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        assert self.exchange is not None
        if error:
            self._client.not_connected(self.exchange, self, error)
        else:
            self._client.on_connected(self.exchange, self)

    def watch_responses(self) -> None:
        """Start reading whatever the target sends."""
        self._client.reactor.watch(self.descriptor, READ, self.ready)

    def send(self, data: bytes) -> int | None:
        """Start sending data. Return the bytes sent at once, or None if the socket is dead."""
        try:
            sent = self._socket.send(data)
        except BlockingIOError:
            sent = 0
        except OSError:
            return None
        if sent < len(data):
            self._unsent = data[sent:]
            self._client.reactor.watch(self.descriptor, READ | WRITE, self.ready)
        return sent

    @property
    def is_fully_sent(self) -> bool:
        """Whether the whole request has been sent."""
        return not self._unsent

    def ready(self, _descriptor: int, mask: int) -> None:
        """Handle the socket becoming readable, writable or broken."""
        exchange = self.exchange
        if exchange is None:
            self._client.on_idle_closed(
                self
            )  # an idle connection was closed, or sent unexpected data
            return
        if mask & WRITE:
            self._send_more(exchange)
        if mask & _READABLE and self.exchange is exchange:
            self._receive(exchange)

    def _send_more(self, exchange: Exchange) -> None:
        try:
            sent = self._socket.send(self._unsent)
        except BlockingIOError:
            return
        except OSError as error:
            # The server may have responded before it stopped reading.
            self._unsent = b""
            self.watch_responses()
            if not exchange.sent_us:
                self._client.on_connection_lost(exchange, _connection_error("sending", error))
            return
        self._client.note_sent(exchange)
        self._unsent = self._unsent[sent:]
        if not self._unsent:
            self.watch_responses()

    def _receive(self, exchange: Exchange) -> None:
        try:
            data = self._socket.recv(READ_BYTES)
        except BlockingIOError:
            return
        except OSError as error:
            self._client.on_connection_lost(exchange, _connection_error("reading", error))
            return
        if data:
            self._client.on_data(exchange, data)
        elif exchange.answer.ends_with_connection:
            self._client.finish_exchange(exchange, None, self._client.reactor.woke_us)
        else:
            self._client.on_connection_lost(exchange, _PARTIAL if exchange.first_us else _CLOSED)


def _connection_error(doing: str, error: OSError) -> AttemptFailure:
    return _FAILED, f"the connection broke while {doing}: {os.strerror(error.errno or 0)}"
