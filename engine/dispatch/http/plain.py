"""A minimal HTTP/1.1 client on raw sockets, which sends most webhooks at the lowest cost.

Connections are pooled by host and port. `resending.py` decides which attempts may use them.
"""

from __future__ import annotations

import errno
import os
import socket
from collections import defaultdict
from itertools import chain
from typing import Final

from engine.core.clock import SECOND_US, Clock
from engine.core.ids import ExecutionId
from engine.core.system.sockets import nonblocking_socket
from engine.dispatch import pooling
from engine.dispatch.deadlines import Deadlines
from engine.dispatch.dispatcher import Ended, MaySend, Request, WorkerLimits
from engine.dispatch.http.headers import identity_header_lines
from engine.dispatch.http.lookup import Address, DnsCache
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.plain_connection import Connection, Exchange
from engine.dispatch.http.prepared import HostPort, Prepared
from engine.dispatch.http.recording import (
    AttemptFailure,
    timed_out,
)
from engine.dispatch.http.redirects import ended_or_redirected, follows_redirects_for
from engine.dispatch.http.resending import STALE_ERROR, STALE_US, may_resend, may_reuse_connection
from engine.dispatch.http.response import READ_BYTES_MAX, MalformedResponse, ResponseParser
from engine.dispatch.reactor import Reactor
from engine.model.runs.execution import AttemptOutcome

NEXT_ADDRESS_US: Final = 250_000
"""Delay before a host's next address is tried in parallel with earlier ones (RFC 8305)."""

IDLE_CLOSE_MARGIN_US: Final = SECOND_US
"""Idle connections are retired this long before the target was seen to close them."""
IDLE_TIMEOUTS_MAX: Final = 10_000

SENDS_PER_BATCH: Final = 16
"""How many requests are built before they are sent one after another.

Alternating between Python and the kernel's network code for each request costs a fifth more CPU.
"""

OUT_OF_DESCRIPTORS: Final = (errno.EMFILE, errno.ENFILE)
"""Error numbers that mean the process or machine has run out of file descriptors."""
_FAILED = AttemptOutcome.FAILED
_NO_DESCRIPTORS: Final = (
    "this node has no file descriptor left for a connection: raise its limit of open files"
)


class PlainHttp:
    """Sends the attempts that are simple enough not to need libcurl.

    These are the ones whose prepared request has a host and port in `place`. Use it only in the
    reactor's thread.
    """

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        settings: HttpSettings,
        may_send: MaySend,
    ):
        self.reactor = reactor
        self._settings = settings
        self._may_send = may_send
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
        while idle and may_reuse_connection(request):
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
        for exchange, connection, message in outgoing:
            if exchange.connection is not connection:
                continue  # aborted, or the connection was closed meanwhile
            now_us = self._clock.monotonic_us()  # the process may be paused between two sends
            if now_us - exchange.begun_us > STALE_US and not self._may_send():
                self.fail_exchange(exchange, (_FAILED, STALE_ERROR))
                self.reactor.wake()
                continue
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
        pooling.enable_keepalive(sock)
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
        if now_us - exchange.begun_us > STALE_US and not self._may_send():
            self.fail_exchange(exchange, (_FAILED, STALE_ERROR))
            return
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
        if over or (exchange.prepared.webhook.whole_response is False and exchange.answer.cut):
            self.finish_exchange(exchange, None, self.reactor.woke_us)

    def note_sent(self, exchange: Exchange) -> None:
        """Record the time at which the first bytes of the request were sent."""
        exchange.sent_us = exchange.sent_us or self._clock.monotonic_us()

    def on_connection_lost(self, exchange: Exchange, error: AttemptFailure) -> None:
        """Handle a connection that closed before the response was complete."""
        waited_us = self.reactor.woke_us - exchange.sent_us if exchange.sent_us else 0
        if not exchange.first_us and may_resend(
            was_resent=exchange.resent, was_reused=exchange.reused, waited_us=waited_us
        ):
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
            and (exchange.reused or may_reuse_connection(exchange.request))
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
        connection.idle_us_max = min(
            idle_us or longest, longest, most, connection.expires_us - now_us
        )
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

    def _drop_idle_since(self, overdue: Exchange) -> None:
        """Close a target's connections that were idle throughout a timeout. They may be dead."""
        assert overdue.prepared.place is not None
        idle = self._idle[overdue.prepared.place]
        while idle and idle[0].idle_since_us <= overdue.begun_us:
            self.drop_idle(idle[0])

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
            has_status = exchange.answer.head is not None
            timeout_us, reached = exchange.request.job.spec.timeout_us, exchange.sent_us > 0
            failure = timed_out(total_us, timeout_us, reached=reached, has_status=has_status)
            self._drop_idle_since(exchange)
            self.fail_exchange(exchange, failure)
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
