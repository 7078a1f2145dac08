"""HTTP transport on libcurl's multi interface, for TLS, HTTP/2, proxies and the like."""

from __future__ import annotations

from typing import Any

import pycurl

from engine.core.clock import Clock
from engine.dispatch.dispatcher import Ended, MaySend, Request, Unsendable, WorkerLimits
from engine.dispatch.http import resending
from engine.dispatch.http.curl_handle import CurlHandle
from engine.dispatch.http.curl_network import CurlNetwork
from engine.dispatch.http.curl_sends import SendGuard
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.preconnect import EgressOf, Preconnector
from engine.dispatch.http.prepared import Prepared
from engine.dispatch.http.redirects import REDIRECTS, ended_or_redirected, follows_redirects_for
from engine.dispatch.http.response import READ_BYTES_MAX
from engine.dispatch.http.transfer import CurlError, Transfer
from engine.dispatch.reactor import FAULT, READ, WRITE, Reactor
from engine.dispatch.silent_targets import SilentTargets

IDLE_HANDLES_MAX = 2000

_EXPECT_CONTINUE = b"expect: 100-continue"
_MASKS = {pycurl.POLL_IN: READ, pycurl.POLL_OUT: WRITE, pycurl.POLL_INOUT: READ | WRITE}


class CurlHttp:
    """Sends any kind of HTTP attempt with libcurl, reusing connections to each target."""

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        settings: HttpSettings,
        network: CurlNetwork,
        *,
        may_send: MaySend,
        egress_of: EgressOf,
    ):
        self._reactor = reactor
        self._settings = settings
        self._network = network
        self._may_send = may_send
        self._limits = limits
        self._clock = clock
        self._running: dict[Any, CurlHandle] = {}
        """The handles that are in use, by their pycurl object."""
        self._idle_handles: list[CurlHandle] = []
        self._unlogged: dict[Any, int] = {}
        """The monotonic time at which each pycurl object's log is turned on, earliest first."""
        self._adapting_targets: set[str] = set()
        """Targets that have demanded a changed request, whose transfers are logged in full."""
        self._ca_path = ""
        """The CA file for the attempts that begin in this turn of the reactor, once it is known."""
        self._silence = SilentTargets(clock, limits.idle_connection_us_max)
        self._multi: Any = pycurl.CurlMulti()
        # libcurl's limit includes connections in use. If it covered only idle ones, a burst would
        # close each connection after one request.
        connections_max = limits.in_flight_max + limits.idle_connections_max
        self._multi.setopt(pycurl.M_MAXCONNECTS, connections_max)
        self._multi.setopt(pycurl.M_SOCKETFUNCTION, self._watch)
        self._multi.setopt(pycurl.M_TIMERFUNCTION, self._set_timer)
        self.preconnector = Preconnector(
            reactor,
            limits,
            clock,
            network,
            multi=self._multi,
            may_send=may_send,
            egress_of=egress_of,
            responded_us=self._silence.responded_us,
        )

    def begin(self, request: Request, prepared: Prepared) -> None:
        """Pass a request to libcurl, which connects and sends it without blocking.

        Raises:
            Unsendable: libcurl rejects the URL or a header.
        """
        kept_max = self._limits.response_limit(request.execution)
        # A status response is parsed, so it is needed in full.
        read_max = kept_max if request.execution.lease is None else READ_BYTES_MAX
        is_pooled = resending.may_reuse_connection(request)
        sends = SendGuard(self._clock, is_pooled, self._may_send, self._reactor.woke_us)
        started_us = self._clock.now_us()
        transfer = Transfer(
            request, prepared, self._settings, sends, started_us, kept_max, read_max, bytearray()
        )
        is_logged = (
            not sends.is_pooled
            or prepared.target in self._adapting_targets
            or _EXPECT_CONTINUE in map(bytes.lower, prepared.lines)
        )
        idle = self._idle_handles
        handle = idle.pop() if idle else CurlHandle(self._network, self._limits)
        try:
            if not self._ca_path:
                self._ca_path = self._network.authorities.path()
                self._reactor.call_before_wait(self._start_transfers)
            handle.load(
                transfer,
                self._ca_path,
                is_fresh=self._silence.has(prepared.target),
                is_logged=is_logged,
            )
        except (pycurl.error, OSError, ValueError, TypeError) as error:
            handle.curl.close()
            raise Unsendable(str(error)) from error
        self._running[handle.curl] = handle
        if not is_logged:
            self._unlogged[handle.curl] = self._reactor.woke_us + resending.CROSSING_US_MAX // 2
        self._multi.add_handle(handle.curl)

    def _start_transfers(self) -> None:
        self._ca_path = ""
        self._timed_out()

    def _restart(self, handle: CurlHandle) -> None:
        """Repeat a transfer on a new connection, within the rest of its timeout."""
        curl, sends = handle.curl, handle.transfer.sends
        sends.is_blocked = False
        sends.restarted_after_us = curl.getinfo(pycurl.TOTAL_TIME_T)
        remaining_us = handle.transfer.request.job.spec.timeout_us - sends.restarted_after_us
        self._multi.remove_handle(curl)
        curl.setopt(pycurl.FRESH_CONNECT, 1)
        curl.setopt(pycurl.VERBOSE, 1)
        curl.setopt(pycurl.TIMEOUT_MS, max(1, remaining_us // 1000))
        self._multi.add_handle(curl)

    def collect(self) -> list[Ended]:
        """Return the transfers that libcurl has finished since the last call."""
        ended: list[Ended] = []
        queued = len(self._running) + len(self.preconnector.connecting)
        while queued:
            queued, good, bad = self._multi.info_read()
            ended += [self._finish(self._running[curl], None) for curl in good]
            for curl, number, text in bad:
                handle = self._running.get(curl)
                if handle is None:
                    self.preconnector.release(curl)
                elif handle.transfer.has_enough:
                    ended.append(self._finish(handle, None))
                elif handle.needs_restart(number):
                    self._restart(handle)
                else:
                    ended.append(self._finish(handle, (number, text)))
        return ended

    def _finish(self, handle: CurlHandle, error: CurlError | None) -> Ended:
        """Release the handle of a finished transfer. Building the result is left for later."""
        transfer = handle.transfer
        request, prepared = transfer.request, transfer.prepared
        handle.finish(error)
        self._release(handle)
        if transfer.sends.is_adapted:
            self._adapting_targets.add(prepared.target)
        if error is None:
            if transfer.sends.is_pooled:  # otherwise it proves nothing about the pool
                self._silence.record_response(prepared.target)
        elif error[0] == pycurl.E_OPERATION_TIMEDOUT:
            # A busy node notices a timeout late, and must not overlook the responses before it.
            waited_us = max(request.job.spec.timeout_us, self._clock.now_us() - transfer.started_us)
            self._silence.record_wait(prepared.target, waited_us)
        if transfer.status in REDIRECTS and follows_redirects_for(prepared.webhook, self._settings):
            _, notes = transfer.headers()
            return ended_or_redirected(request, transfer.status, notes.location, transfer.result)
        looks_successful = error is None and transfer.status < 300
        execution = request.execution
        return Ended(execution.id, execution.attempt, transfer.result, looks_successful)

    def abort(self, request: Request) -> bool:
        """Abort an attempt's transfer, and return whether this transport had it."""
        target = request.execution
        for handle in self._running.values():
            execution = handle.transfer.request.execution
            if execution.id == target.id and execution.attempt == target.attempt:
                self._release(handle)
                return True
        return False

    def close(self) -> None:
        """Abort all transfers and close all connections."""
        for handle in tuple(self._running.values()):
            self._release(handle)
        while self._idle_handles:
            self._idle_handles.pop().curl.close()
        self.preconnector.close()
        self._multi.close()

    def _release(self, handle: CurlHandle) -> None:
        server = handle.transfer.request.server
        self._multi.remove_handle(handle.curl)
        del self._running[handle.curl], handle.transfer
        self._unlogged.pop(handle.curl, None)
        # A connection's own CAs make a handle hold a copy of all trusted certificates.
        if len(self._idle_handles) < IDLE_HANDLES_MAX and not (server and server.ca):
            self._idle_handles.append(handle)
        else:
            handle.curl.close()

    # ---- called by libcurl and by the reactor ---------------------------------------------------

    def _watch(self, action: int, descriptor: int, _multi: Any, _data: Any) -> None:
        if action == pycurl.POLL_REMOVE:
            self._reactor.unwatch(descriptor)
        else:
            self._reactor.watch(descriptor, _MASKS[action], self._ready)

    def _set_timer(self, wait_ms: int) -> None:
        self._reactor.call_after(None if wait_ms < 0 else wait_ms * 1000, self._timed_out)

    def _ready(self, descriptor: int, mask: int) -> None:
        wants = pycurl.CSELECT_IN if mask & READ else 0
        wants |= pycurl.CSELECT_OUT if mask & WRITE else 0
        wants |= pycurl.CSELECT_ERR if mask & FAULT else 0
        self._advance(descriptor, wants)

    def _timed_out(self) -> None:
        self._advance(pycurl.SOCKET_TIMEOUT, 0)

    def _advance(self, descriptor: int, events: int) -> None:
        """Let libcurl work, after turning on the log of the transfers that now need it."""
        now_us, unlogged = self._clock.monotonic_us(), self._unlogged
        while unlogged and unlogged[oldest := next(iter(unlogged))] <= now_us:
            oldest.setopt(pycurl.VERBOSE, 1)
            del unlogged[oldest]
        self._multi.socket_action(descriptor, events)
