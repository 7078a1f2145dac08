"""A libcurl easy handle that sends one attempt after another."""

from __future__ import annotations

from typing import Any

import pycurl

from engine.dispatch import pooling
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.http.curl_network import CurlNetwork
from engine.dispatch.http.headers import identity_header_lines
from engine.dispatch.http.prepared import sends_body
from engine.dispatch.http.transfer import TIMINGS, CurlError, Transfer


def set_connection_limits(curl: Any, limits: WorkerLimits) -> None:
    """Set how long a handle may take to connect, and how old a connection it may reuse."""
    curl.setopt(pycurl.CONNECTTIMEOUT_MS, max(1, limits.connect_us_max // 1000))
    curl.setopt(pycurl.MAXAGE_CONN, max(1, limits.idle_connection_us_max // 1_000_000))
    curl.setopt(pycurl.MAXLIFETIME_CONN, max(1, pooling.AGE_US_MAX // 1_000_000))


class CurlHandle:
    """An easy handle that keeps its callbacks and network settings between similar attempts.

    Attributes:
        curl: the pycurl object.
        transfer: the attempt in progress. The attribute is unset while the handle is idle.
    """

    __slots__ = ("_head", "_limits", "_network", "_refusals", "_route", "curl", "transfer")
    transfer: Transfer

    def __init__(self, network: CurlNetwork, limits: WorkerLimits):
        self.curl: Any = pycurl.Curl()
        self._network = network
        self._limits = limits
        self._route: object = None
        self._head: list[bytes] = []
        self._refusals: list[str] = []

    def load(self, transfer: Transfer, ca_path: str, *, is_fresh: bool, is_logged: bool) -> None:
        """Configure the handle for an attempt.

        Every option that is set here must be set or cancelled for every attempt.

        Args:
            transfer: the attempt, which receives the response.
            ca_path: the node's current CA file. A change makes the handle load it.
            is_fresh: whether to open a new connection because the existing ones may be dead.
            is_logged: whether libcurl's log is read from the start; see `curl_sends.py`.
        """
        request, prepared = transfer.request, transfer.prepared
        # Everything that `CurlNetwork.set_up` depends on. Egress rules are applied to one host.
        host = request.reach and prepared.target
        route = prepared.url[:6], ca_path, request.server, request.reach, host
        if route != self._route:
            self._set_up(prepared.url, request)
            self._route = route
        self.transfer = transfer
        self._head.clear()
        self._refusals.clear()
        setopt, method = self.curl.setopt, prepared.webhook.method
        is_pooled = transfer.sends.is_pooled
        setopt(pycurl.VERBOSE, is_logged)
        setopt(pycurl.URL, prepared.url)
        setopt(pycurl.TIMEOUT_MS, request.job.spec.timeout_us // 1000 or 1)
        setopt(pycurl.FRESH_CONNECT, is_fresh or not is_pooled)
        setopt(pycurl.FORBID_REUSE, not is_pooled)
        setopt(pycurl.HTTPGET, 1)  # cancels the previous attempt's NOBODY or POSTFIELDS
        setopt(pycurl.CUSTOMREQUEST, method)
        if sends_body(prepared.webhook):
            setopt(pycurl.POSTFIELDS, prepared.body)
        elif method == "HEAD":
            setopt(pycurl.NOBODY, 1)
        identity_lines = identity_header_lines(request).encode().split(b"\r\n")
        setopt(pycurl.HTTPHEADER, [*prepared.lines, *identity_lines, b"Expect:"])

    def _set_up(self, url: str, request: Request) -> None:
        curl = self.curl
        curl.reset()
        self._network.set_up(
            curl, url, request.server, request.reach, self._refusals, self._allows_send
        )
        curl.setopt(pycurl.SOCKOPTFUNCTION, self._on_socket)
        curl.setopt(pycurl.DEBUGFUNCTION, self._on_log)
        curl.setopt(pycurl.WRITEFUNCTION, self._on_body)
        curl.setopt(pycurl.HEADERFUNCTION, self._head.append)
        set_connection_limits(curl, self._limits)

    def needs_restart(self, error_number: int) -> bool:
        """Return whether the transfer, which has failed, is to be repeated on a new connection."""
        sends = self.transfer.sends
        is_reused = not self.curl.getinfo(pycurl.NUM_CONNECTS)
        # A send error means that the close arrived before libcurl had returned from sending.
        was_closed = error_number in (pycurl.E_HTTP2, pycurl.E_SEND_ERROR)
        if was_closed and is_reused and not self._head:
            sends.on_closed()
        return sends.is_blocked and sends.needs_restart

    def finish(self, error: CurlError | None) -> None:
        """Copy what the result needs from the handle to its transfer, which has ended."""
        transfer, getinfo = self.transfer, self.curl.getinfo
        transfer.head = b"".join(self._head)
        transfer.status = getinfo(pycurl.RESPONSE_CODE)
        transfer.version = getinfo(pycurl.INFO_HTTP_VERSION)
        transfer.timings = tuple(map(getinfo, TIMINGS))
        transfer.reached = transfer.sends.count > 0 or getinfo(pycurl.REQUEST_SIZE) > 0
        transfer.error = error
        if error is not None and self._refusals and all(self._refusals):
            transfer.refusal = self._refusals[-1]

    # ---- called by libcurl ----------------------------------------------------------------------

    def _allows_send(self) -> bool:
        return self.transfer.sends.allows_send()

    def _on_socket(self, _descriptor: int, _purpose: int) -> int:
        self.transfer.sends.on_socket()
        return int(pycurl.SOCKOPT_OK)

    def _on_log(self, kind: int, text: bytes) -> None:
        self.transfer.sends.on_log(kind, text)

    def _on_body(self, data: bytes) -> int:
        """Receive part of the response body. Returning a short count makes libcurl hang up."""
        transfer = self.transfer
        transfer.total += len(data)
        transfer.body += data[: transfer.read_max - len(transfer.body)]
        return 0 if transfer.has_enough else len(data)
