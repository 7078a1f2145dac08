"""HTTP transport on libcurl's multi interface, for TLS, HTTP/2, proxies and the like."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import Any

import pycurl
import structlog

from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.dispatch.dispatcher import Ended, Request, Unsendable, WorkerLimits
from engine.dispatch.http import transfer
from engine.dispatch.http.curl_network import CurlNetwork
from engine.dispatch.http.curl_sends import SendGuard
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.prepared import Prepared
from engine.dispatch.http.redirects import REDIRECTS, ended_or_redirected, follows_redirects_for
from engine.dispatch.http.resending import may_reuse_connection
from engine.dispatch.http.response_headers import parse_response_metadata
from engine.dispatch.reactor import FAULT, READ, WRITE, Reactor
from engine.dispatch.silent_targets import SilentTargets
from engine.model.runs.execution import AttemptOutcome, AttemptResult

log = structlog.get_logger(__name__)

IDLE_HANDLES_MAX = 2000

_MASKS = {pycurl.POLL_IN: READ, pycurl.POLL_OUT: WRITE, pycurl.POLL_INOUT: READ | WRITE}


@dataclass(slots=True)
class _Transfer:
    request: Request
    prepared: Prepared
    handle: Any
    response: transfer.ResponseBuffer
    started_us: Instant
    sends: SendGuard


class CurlHttp:
    """Sends any kind of HTTP attempt with libcurl, reusing connections to each target."""

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        settings: HttpSettings,
        network: CurlNetwork,
    ):
        self._reactor = reactor
        self._settings = settings
        self._network = network
        self._limits = limits
        self._clock = clock
        self._running: dict[Any, _Transfer] = {}
        self._idle_handles: list[Any] = []
        self._silence = SilentTargets(clock, limits.idle_connection_us_max)
        self._multi: Any = pycurl.CurlMulti()
        # libcurl's limit includes connections in use. If it covered only idle ones, a burst would
        # close each connection after one request.
        connections_max = limits.in_flight_max + limits.idle_connections_max
        self._multi.setopt(pycurl.M_MAXCONNECTS, connections_max)
        self._multi.setopt(pycurl.M_SOCKETFUNCTION, self._watch)
        self._multi.setopt(pycurl.M_TIMERFUNCTION, self._set_timer)

    def begin(self, request: Request, prepared: Prepared) -> None:
        """Pass a request to libcurl, which connects and sends it without blocking.

        Raises:
            Unsendable: libcurl rejects the URL or a header.
        """
        started_us, sends = self._clock.now_us(), SendGuard(self._clock)
        handle = self._idle_handles.pop() if self._idle_handles else pycurl.Curl()
        response = transfer.ResponseBuffer(
            self._limits.response_limit(request.execution),
            is_poll=request.execution.lease is not None,
        )
        try:
            transfer.prepare(
                handle,
                request,
                prepared,
                response,
                self._network,
                sends,
                connect_us_max=self._limits.connect_us_max,
                idle_us_max=self._limits.idle_connection_us_max,
                fresh=self._silence.has(prepared.url),
            )
        except (pycurl.error, OSError, ValueError, TypeError) as error:
            raise Unsendable(str(error)) from error
        self._running[handle] = _Transfer(request, prepared, handle, response, started_us, sends)
        self._multi.add_handle(handle)

    def _restart(self, running: _Transfer) -> None:
        """Repeat a transfer on a new connection, within the rest of its timeout."""
        handle, sends = running.handle, running.sends
        sends.is_blocked = False
        sends.restarted_after_us = handle.getinfo(pycurl.TOTAL_TIME_T)
        remaining_us = running.request.job.spec.timeout_us - sends.restarted_after_us
        self._multi.remove_handle(handle)
        handle.setopt(pycurl.FRESH_CONNECT, 1)
        handle.setopt(pycurl.TIMEOUT_MS, max(1, remaining_us // 1000))
        self._multi.add_handle(handle)

    def collect(self) -> list[AttemptResult | Ended]:
        """Return the results of the transfers that libcurl has finished since the last call."""
        results: list[AttemptResult | Ended] = []
        while True:
            queued, good, bad = self._multi.info_read()
            over: list[tuple[Any, tuple[int, str] | None]] = [(handle, None) for handle in good]
            over += [(handle, (number, text)) for handle, number, text in bad]
            for handle, error in over:
                running = self._running.get(handle)
                if running is not None and running.sends.is_blocked and running.sends.needs_restart:
                    self._restart(running)
                elif running is not None:
                    self._track_responsiveness(running, error)
                    result = self._transfer_result(running, error)
                    if result.status_code in REDIRECTS and follows_redirects_for(
                        running.prepared.webhook, self._settings
                    ):
                        location = parse_response_metadata(running.response.headers()).location
                        make = partial(_itself, result)
                        results.append(
                            ended_or_redirected(running.request, result.status_code, location, make)
                        )
                    else:
                        results.append(result)
                    self._release(handle)
            if not queued:
                return results

    def _track_responsiveness(self, running: _Transfer, error: tuple[int, str] | None) -> None:
        url, timeout_us = running.prepared.url, running.request.job.spec.timeout_us
        if error is None:
            if may_reuse_connection(running.request):  # otherwise it proves nothing about the pool
                self._silence.record_response(url)
        elif error[0] == pycurl.E_OPERATION_TIMEDOUT:
            self._silence.record_wait(url, timeout_us)

    def _transfer_result(
        self, running: _Transfer, curl_error: tuple[int, str] | None
    ) -> AttemptResult:
        try:
            return transfer.transfer_result(
                running.handle,
                running.request,
                running.prepared,
                running.response,
                self._settings,
                running.sends,
                started_us=running.started_us,
                fault=curl_error,
            )
        except Exception as error:
            # An unreadable response fails only its own attempt. The others continue.
            log.exception("failed to read a response", execution=running.request.execution.id)
            return AttemptResult(
                execution_id=running.request.execution.id,
                attempt=running.request.execution.attempt,
                outcome=AttemptOutcome.FAILED,
                started_us=running.started_us,
                finished_us=self._clock.now_us(),
                error=f"the response could not be read: {type(error).__name__}",
            )

    def abort(self, request: Request) -> bool:
        """Abort an attempt's transfer, and return whether this transport had it."""
        target = request.execution
        for handle, running in self._running.items():
            execution = running.request.execution
            if execution.id == target.id and execution.attempt == target.attempt:
                self._release(handle)
                return True
        return False

    def close(self) -> None:
        """Abort all transfers and close all connections."""
        for handle in tuple(self._running):
            self._release(handle)
        self._multi.close()

    def _release(self, handle: Any) -> None:
        self._multi.remove_handle(handle)
        del self._running[handle]
        handle.reset()
        if len(self._idle_handles) < IDLE_HANDLES_MAX:
            self._idle_handles.append(handle)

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
        self._multi.socket_action(descriptor, wants)

    def _timed_out(self) -> None:
        self._multi.socket_action(pycurl.SOCKET_TIMEOUT, 0)


def _itself(result: AttemptResult) -> AttemptResult:
    return result
