"""A minimal HTTP/1.1 client on raw sockets, which sends most webhooks at the lowest cost.

Connections are pooled by host and port, and reused by at-least-once jobs. If the target closes a
connection just as a request is sent, the request is resent on a new one: it was most likely not
read, but it may have been executed. Jobs with any other delivery guarantee get a new connection
each time.
"""

from __future__ import annotations

import errno
import os
import socket
from collections import defaultdict
from collections.abc import Sequence
from itertools import chain
from typing import Final

import msgspec

from engine.core.clock import SECOND_US, Clock
from engine.core.ids import ExecutionId, Instant
from engine.core.system.sockets import nonblocking_socket
from engine.dispatch.deadlines import Deadlines
from engine.dispatch.dispatcher import Ended, Request, WorkerLimits
from engine.dispatch.http.headers import identity_header_lines
from engine.dispatch.http.lookup import Address, DnsCache
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.prepared import HostPort, Prepared
from engine.dispatch.http.recording import (
    NO_RESPONSE,
    AttemptFailure,
    HttpTimings,
    ReceivedResponse,
    attempt_result,
    timed_out,
)
from engine.dispatch.http.redirects import ended_or_redirected, follows_redirects_for
from engine.dispatch.http.response import READ_BYTES_MAX, MalformedResponse, ResponseParser
from engine.dispatch.reactor import FAULT, READ, WRITE, Reactor
from engine.model.jobs.job import Guarantee
from engine.model.runs.execution import AttemptOutcome, AttemptResult

NEXT_ADDRESS_US: Final = 250_000
"""Delay before a host's next address is tried in parallel with earlier ones (RFC 8305)."""

IDLE_CLOSE_MARGIN_US: Final = SECOND_US
"""Idle connections are retired this long before the target was seen to close them."""
IDLE_TIMEOUTS_MAX: Final = 10_000

SENDS_PER_BATCH: Final = 16
"""How many requests are built before they are sent one after another.

Alternating between Python and the kernel's network code for each request costs a fifth more CPU.
"""

READ_BYTES: Final = 65_536
OUT_OF_DESCRIPTORS: Final = (errno.EMFILE, errno.ENFILE)
"""Error numbers that mean the process or machine has run out of file descriptors."""
_READABLE: Final = READ | FAULT
_AT_LEAST_ONCE: Final = Guarantee.AT_LEAST_ONCE
_FAILED = AttemptOutcome.FAILED
_CLOSED: Final = (_FAILED, "the server closed without an answer")
_PARTIAL: Final = (_FAILED, "the connection broke before the whole answer came")
_NO_DESCRIPTORS: Final = (
    "this node has no file descriptor left for a connection: raise its limit of open files"
)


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


class Connection:
    """A socket to one host and port, and the exchange that is currently using it."""

    __slots__ = (
        "_client",
        "_socket",
        "_unsent",
        "address",
        "descriptor",
        "exchange",
        "idle_since_us",
        "idle_us_max",
        "pool_key",
    )

    def __init__(
        self,
        client: PlainHttp,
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


class PlainHttp:
    """Sends the attempts that are simple enough not to need libcurl.

    These are the ones whose prepared request has a host and port in `place`. Use it only in the
    reactor's thread.
    """

    def __init__(
        self, reactor: Reactor, limits: WorkerLimits, clock: Clock, settings: HttpSettings
    ):
        self.reactor = reactor
        self._settings = settings
        self._limits = limits
        self._clock = clock
        self._running: dict[tuple[ExecutionId, int], Exchange] = {}
        self._idle: defaultdict[HostPort, list[Connection]] = defaultdict(list)
        self._idle_count = 0
        self._observed_idle_timeouts: dict[HostPort, int] = {}
        """For each target, how long it was seen to keep idle connections, in microseconds."""
        # If the limit covered only idle connections, a burst would close each after one request.
        self._idle_max = limits.in_flight_max + limits.idle_connections_max
        self._outgoing: list[tuple[Exchange, Connection, bytes]] = []
        self._ended: list[Ended] = []
        self._deadlines: Deadlines[Exchange] = Deadlines(reactor, clock, self._on_deadline)
        self._lookup = DnsCache(reactor, clock)

    def begin(self, request: Request, prepared: Prepared) -> None:
        """Send an attempt on a pooled connection, or open a new connection first."""
        assert prepared.place is not None
        now_us = self._clock.monotonic_us()
        bodiless = prepared.webhook.method == "HEAD"
        kept_max = self._limits.response_limit(request.execution)
        # a status response is parsed, so it is needed in full
        is_poll = request.execution.lease is not None
        response = ResponseParser(READ_BYTES_MAX if is_poll else kept_max, bodiless=bodiless)
        key, started_us = _key(request), self.reactor.wall_us(now_us)
        exchange = Exchange(
            request, prepared, key, response, started_us, now_us, self._settings, kept_max
        )
        self._running[key] = exchange
        idle = self._idle[prepared.place]
        # A request on a closing connection is in doubt, and only these jobs may be resent.
        while idle and request.job.spec.guarantee is _AT_LEAST_ONCE:
            if request.reach is not None and _address_refusal(
                request, prepared.place, idle[-1].address
            ):
                break
            connection = idle.pop()
            self._idle_count -= 1
            if now_us - connection.idle_since_us < connection.idle_us_max:
                connection.exchange, exchange.connection = exchange, connection
                exchange.reused = True
                self._set_deadline(exchange, now_us)
                if not self._outgoing:
                    self.reactor.call_before_wait(self._send_outgoing)
                self._outgoing.append((exchange, connection, _message(request, prepared)))
                if len(self._outgoing) >= SENDS_PER_BATCH:
                    self._send_outgoing()
                return
            connection.close()
        self._connect(exchange, now_us)

    def _send_outgoing(self) -> None:
        """Send the requests that were assigned to pooled connections."""
        outgoing, self._outgoing = self._outgoing, []
        now_us = self._clock.monotonic_us()
        for exchange, connection, message in outgoing:
            if exchange.connection is not connection:
                continue  # aborted, or the connection was closed meanwhile
            sent = connection.send(message)
            if sent is None:
                self._reconnect(exchange)
            elif sent:
                exchange.sent_us = now_us

    def collect(self) -> list[Ended]:
        """Return the attempts that have ended since the last call."""
        ended, self._ended = self._ended, []
        return ended

    def abort(self, request: Request) -> bool:
        """Close an attempt's connection, and return whether this client had the attempt."""
        exchange = self._running.get(_key(request))
        if exchange is None:
            return False
        self._forget(exchange)
        self._close(exchange)
        return True

    def close(self) -> None:
        """Abort all attempts and close all connections."""
        for exchange in tuple(self._running.values()):
            self._forget(exchange)
            self._close(exchange)
        for idle in self._idle.values():
            for connection in idle:
                connection.close()
        self._idle.clear()
        self._lookup.close()

    # ---- connecting -----------------------------------------------------------------------------

    def _connect(self, exchange: Exchange, now_us: int) -> None:
        endpoint = exchange.prepared.place
        assert endpoint is not None
        exchange.connect_from_us = now_us
        exchange.connect_by_us = now_us + self._limits.connect_us_max
        self._set_deadline(exchange, now_us)
        self._lookup.find(
            endpoint, lambda addresses, fault: self._on_resolved(exchange, addresses, fault)
        )

    def _reconnect(self, exchange: Exchange) -> None:
        """Replace an exchange's pooled connection, which the target has closed, with a new one."""
        exchange.reused, exchange.sent_us = False, 0
        self._close(exchange)
        self._deadlines.remove(exchange, exchange.slot)
        self._connect(exchange, self._clock.monotonic_us())

    def _on_resolved(self, exchange: Exchange, addresses: list[Address], error: str) -> None:
        if self._running.get(exchange.key) is not exchange:
            return  # the attempt ended while its host was being resolved
        exchange.found_us = self._clock.monotonic_us()
        if not addresses:
            self.fail_exchange(exchange, (_FAILED, f"the host name does not resolve: {error}"))
            self.reactor.wake()  # no socket event will follow to trigger collecting the result
            return
        if exchange.request.reach is not None:
            addresses = self._permitted_addresses(exchange, addresses)
            if not addresses:
                return
        exchange.addresses = addresses
        self._dial(exchange)

    def _permitted_addresses(self, exchange: Exchange, addresses: list[Address]) -> list[Address]:
        """Return the addresses that the job's namespace may call. If none, fail the attempt."""
        endpoint, request = exchange.prepared.place, exchange.request
        assert endpoint is not None
        reasons = [_address_refusal(request, endpoint, address) for address in addresses]
        if all(reasons):
            exchange.is_barred = True
            self.fail_exchange(exchange, (_FAILED, reasons[0]))
            self.reactor.wake()
        return [address for address, reason in zip(addresses, reasons, strict=True) if not reason]

    def _dial(self, exchange: Exchange) -> None:
        """Connect to the next address, in parallel with any that are still connecting."""
        address, *exchange.addresses = exchange.addresses
        if exchange.addresses or exchange.next_address_us:
            now_us = self._clock.monotonic_us()
            exchange.next_address_us = now_us + NEXT_ADDRESS_US
            self._deadlines.remove(exchange, exchange.slot)
            self._set_deadline(exchange, now_us)
        family, socket_address = address
        try:
            sock = self._socket(family)
        except OSError as error:
            self.not_connected(exchange, None, error.errno or 0)
            return
        endpoint = exchange.prepared.place
        assert endpoint is not None
        connection = Connection(self, endpoint, address, sock, exchange)
        exchange.connecting |= {connection}
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            sock.connect(socket_address)
        except BlockingIOError:
            connection.watch_connecting()
        except OSError as error:
            self.not_connected(exchange, connection, error.errno or 0)
        else:
            self.on_connected(exchange, connection)

    def _socket(self, family: int) -> socket.socket:
        """Create a socket, closing idle connections if no file descriptor is available."""
        while True:
            try:
                return nonblocking_socket(family)
            except OSError as error:
                if error.errno not in OUT_OF_DESCRIPTORS or not self._idle_count:
                    raise
                self.drop_idle(next(chain.from_iterable(self._idle.values())))

    def on_connected(self, exchange: Exchange, connection: Connection) -> None:
        """Send the request on the first socket that connects, and close the others."""
        exchange.connecting -= {connection}
        self._close(exchange)
        exchange.connection = connection
        if exchange.next_address_us:
            exchange.addresses = ()
            self._lookup.prefer(connection.pool_key, connection.address)
        now_us = exchange.connected_us = self._clock.monotonic_us()
        exchange.connect_by_us = 0
        connection.watch_responses()
        sent = connection.send(_message(exchange.request, exchange.prepared))
        if sent:
            exchange.sent_us = now_us
        elif sent is None:
            self.fail_exchange(exchange, (_FAILED, "the connection broke while sending"))

    def not_connected(self, exchange: Exchange, connection: Connection | None, error: int) -> None:
        """Handle a failed connection by trying the next address or failing the exchange."""
        if connection is not None:
            exchange.connecting -= {connection}
            connection.close()
        if exchange.addresses:
            self._dial(exchange)
        elif not exchange.connecting:
            reason = f"connection refused or not reachable: {os.strerror(error)}"
            if error in OUT_OF_DESCRIPTORS:
                reason = _NO_DESCRIPTORS
            self.fail_exchange(exchange, (_FAILED, reason))

    # ---- receiving responses --------------------------------------------------------------------

    def on_data(self, exchange: Exchange, data: bytes) -> None:
        """Pass received bytes to the response parser, and finish the exchange if it is complete."""
        if not exchange.first_us:
            exchange.first_us = self.reactor.woke_us
        try:
            over = exchange.answer.take(data)
        except MalformedResponse as error:
            self.fail_exchange(exchange, (_FAILED, str(error)))
            return
        if over:
            self.finish_exchange(exchange, None, self.reactor.woke_us)

    def note_sent(self, exchange: Exchange) -> None:
        """Record the time at which the first bytes of the request were sent."""
        exchange.sent_us = exchange.sent_us or self._clock.monotonic_us()

    def on_connection_lost(self, exchange: Exchange, error: AttemptFailure) -> None:
        """Handle a connection that closed before the response was complete."""
        if exchange.reused and not exchange.first_us:
            # The server was closing the idle connection as the request arrived (RFC 9112, 9.3.1).
            assert exchange.connection is not None
            self._note_closing(exchange.connection, exchange.begun_us)
            exchange.resent = True
            self._reconnect(exchange)
        else:
            self.fail_exchange(exchange, error)

    def fail_exchange(self, exchange: Exchange, fault: AttemptFailure) -> None:
        """End an HTTP exchange that did not receive a complete response."""
        self.finish_exchange(exchange, fault, self._clock.monotonic_us())

    def finish_exchange(
        self, exchange: Exchange, error: AttemptFailure | None, now_us: int
    ) -> None:
        """End an HTTP exchange: pool or close its connection, and queue its result."""
        self._forget(exchange)
        response, head = exchange.answer, exchange.answer.head
        connection = exchange.connection
        if (
            error is None
            and head is not None
            and head.keep_alive
            and response.clean
            and connection is not None
            and connection.is_fully_sent
            and exchange.request.job.spec.guarantee is _AT_LEAST_ONCE
        ):
            exchange.connection = None
            self._return_to_pool(connection, now_us, head.idle_us)
        else:
            self._close(exchange)
        # Building the result is left for later, because other attempts may be waiting to be sent.
        exchange.ended_us, exchange.failure = now_us, error
        result = exchange.result
        webhook = exchange.prepared.webhook
        if (
            head is not None
            and (location := head.notes.location)
            and follows_redirects_for(webhook, self._settings)
        ):
            self._ended.append(ended_or_redirected(exchange.request, head.status, location, result))
        else:
            looks_successful = error is None and head is not None and head.status < 300
            self._ended.append(Ended(*exchange.key, result, looks_successful))

    # ---- connection pool ------------------------------------------------------------------------

    def _return_to_pool(self, connection: Connection, now_us: int, idle_us: int) -> None:
        connection.exchange = None
        longest = self._limits.idle_connection_us_max
        most = self._observed_idle_timeouts.get(connection.pool_key, longest)
        connection.idle_us_max = min(idle_us or longest, longest, most)
        connection.idle_since_us = now_us
        if self._idle_count >= self._idle_max:
            connection.close()
            return
        if not self._idle_count:
            self.reactor.call_after(longest, self._sweep)
        self._idle[connection.pool_key].append(connection)
        self._idle_count += 1

    def on_idle_closed(self, connection: Connection) -> None:
        """Handle the target closing an idle connection in the pool."""
        self._note_closing(connection, self.reactor.woke_us)
        self.drop_idle(connection)

    def _note_closing(self, connection: Connection, at_us: int) -> None:
        """Record how long a target keeps idle connections, if this closure was an idle timeout."""
        idle_us = at_us - connection.idle_since_us
        if idle_us > IDLE_CLOSE_MARGIN_US:
            if len(self._observed_idle_timeouts) >= IDLE_TIMEOUTS_MAX:
                self._observed_idle_timeouts.clear()
            self._observed_idle_timeouts[connection.pool_key] = idle_us - IDLE_CLOSE_MARGIN_US

    def drop_idle(self, connection: Connection) -> None:
        """Remove an idle connection from the pool and close it."""
        self._idle[connection.pool_key].remove(connection)
        self._idle_count -= 1
        connection.close()

    def _sweep(self) -> None:
        """Close the pooled connections that have been idle for too long."""
        now_us, longest = self._clock.monotonic_us(), self._limits.idle_connection_us_max
        for endpoint, idle in tuple(self._idle.items()):
            for connection in [
                pooled for pooled in idle if now_us - pooled.idle_since_us >= longest
            ]:
                self.drop_idle(connection)
            if not idle:
                del self._idle[endpoint]
        if self._idle_count:
            self.reactor.call_after(longest // 2, self._sweep)

    # ---- deadlines and cleanup ------------------------------------------------------------------

    def _set_deadline(self, exchange: Exchange, now_us: int) -> None:
        at_us = exchange.begun_us + exchange.request.job.spec.timeout_us
        if exchange.connect_by_us:
            at_us = min(at_us, exchange.connect_by_us)
            if exchange.addresses:
                at_us = min(at_us, exchange.next_address_us)
        exchange.slot = self._deadlines.add(exchange, now_us, at_us)

    def _on_deadline(self, exchange: Exchange) -> None:
        now_us = self._clock.monotonic_us()
        total_us = now_us - exchange.begun_us
        is_over = total_us >= exchange.request.job.spec.timeout_us
        is_late = bool(exchange.connect_by_us) and now_us >= exchange.connect_by_us
        if is_over or is_late:
            self.fail_exchange(exchange, timed_out(total_us, reached=exchange.sent_us > 0))
        elif exchange.addresses and now_us >= exchange.next_address_us:
            self._dial(exchange)
        else:
            self._set_deadline(exchange, now_us)

    def _forget(self, exchange: Exchange) -> None:
        del self._running[exchange.key]
        self._deadlines.remove(exchange, exchange.slot)

    def _close(self, exchange: Exchange) -> None:
        connection, exchange.connection = exchange.connection, None
        if connection is not None:
            connection.close()
        for pending in exchange.connecting:
            pending.close()
        exchange.connecting = frozenset()


def _key(request: Request) -> tuple[ExecutionId, int]:
    return request.execution.id, request.execution.attempt


def _message(request: Request, prepared: Prepared) -> bytes:
    return prepared.head + identity_header_lines(request).encode() + prepared.rest


def _address_refusal(request: Request, endpoint: HostPort, address: Address) -> str:
    """Return why an attempt's namespace may not call an address, or "" if it may."""
    assert request.reach is not None
    return request.reach.refusal(*endpoint, address[1][0])


def _connection_error(doing: str, error: OSError) -> AttemptFailure:
    return _FAILED, f"the connection broke while {doing}: {os.strerror(error.errno or 0)}"
