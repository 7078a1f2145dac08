"""Runs one HTTP attempt as a libcurl transfer: sets up the handle and reads the result.

libcurl does not follow redirects. A 3xx is a response like any other, and is checked against the
job's success codes.
"""

from __future__ import annotations

from io import BytesIO
from typing import Any

import msgspec
import pycurl

from engine.core.ids import Instant
from engine.dispatch import pooling
from engine.dispatch.dispatcher import Request
from engine.dispatch.http.curl_network import CurlNetwork
from engine.dispatch.http.curl_sends import SendGuard
from engine.dispatch.http.headers import identity_header_lines
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.prepared import Prepared, sends_body, trace_headers
from engine.dispatch.http.recording import (
    AttemptFailure,
    HttpTimings,
    ReceivedResponse,
    attempt_result,
    timed_out,
)
from engine.dispatch.http.resending import may_reuse_connection
from engine.dispatch.http.response import READ_BYTES_MAX
from engine.dispatch.http.response_headers import parse_response_metadata
from engine.model.runs.execution import AttemptOutcome, AttemptResult

_encode = msgspec.json.Encoder().encode
_VERSIONS = {
    pycurl.CURL_HTTP_VERSION_1_0: "1.0",
    pycurl.CURL_HTTP_VERSION_1_1: "1.1",
    pycurl.CURL_HTTP_VERSION_2_0: "2",
    pycurl.CURL_HTTP_VERSION_3: "3",
}
_ERROR_MESSAGES = {
    pycurl.E_COULDNT_CONNECT: "connection refused or not reachable",
    pycurl.E_COULDNT_RESOLVE_HOST: "the host name does not resolve",
    pycurl.E_GOT_NOTHING: "the server closed without an answer",
    pycurl.E_RECV_ERROR: "the connection broke while reading",
    pycurl.E_SEND_ERROR: "the connection broke while sending",
    pycurl.E_SSL_CONNECT_ERROR: "TLS could not be set up",
    pycurl.E_PEER_FAILED_VERIFICATION: "the server's certificate is not trusted",
    pycurl.E_PARTIAL_FILE: "the connection broke before the whole answer came",
}


class ResponseBuffer:
    """Collects an HTTP response's headers and the first `output_max` bytes of its body.

    The response to a status poll is parsed, so up to `READ_BYTES_MAX` bytes of it are kept.
    `refusals` is filled in by `CurlNetwork`.
    """

    __slots__ = ("_body_max", "body", "head", "output_max", "refusals", "total")

    def __init__(self, output_max: int, *, is_poll: bool = False) -> None:
        self.output_max = output_max
        self._body_max = READ_BYTES_MAX if is_poll else output_max
        self.head: list[bytes] = []
        self.body = BytesIO()
        self.total = 0
        self.refusals: list[str] = []

    def write(self, data: bytes) -> int:
        """Receive a chunk of the response body, and discard what exceeds the limit."""
        self.total += len(data)
        remaining = self._body_max - self.body.tell()
        if remaining > 0:
            self.body.write(data[:remaining])
        return len(data)

    def headers(self) -> dict[str, str]:
        """Return the headers of the final HTTP response, ignoring interim (1xx) responses."""
        headers: dict[str, str] = {}
        for line in self.head:
            if line.startswith(b"HTTP/"):
                headers.clear()
                continue
            name, mark, value = line.decode("latin-1").partition(":")
            if mark:
                headers[name] = value.strip()
        return headers


def prepare(
    handle: Any,
    request: Request,
    prepared: Prepared,
    answer: ResponseBuffer,
    ways: CurlNetwork,
    sends: SendGuard,
    *,
    connect_us_max: int,
    idle_us_max: int,
    fresh: bool,
) -> None:
    """Configure a curl handle to send an attempt's HTTP request.

    Args:
        handle: a new or reset curl handle.
        request: the request to send.
        prepared: the prepared HTTP request of the job.
        answer: receives the response.
        ways: the node's network settings.
        sends: decides whether libcurl may send the request again.
        connect_us_max: the connect timeout, in microseconds.
        idle_us_max: connections that are idle for longer are not reused, in microseconds.
        fresh: whether to open a new connection because the existing ones may be dead.
    """
    job = request.job
    webhook = job.spec.webhook
    ways.set_up(
        handle, prepared.url, request.server, request.reach, answer.refusals, sends.allows_send
    )
    handle.setopt(pycurl.SOCKOPTFUNCTION, sends.on_socket)
    handle.setopt(pycurl.DEBUGFUNCTION, sends.on_log)
    handle.setopt(pycurl.VERBOSE, 1)
    handle.setopt(pycurl.TCP_NODELAY, 1)
    handle.setopt(pycurl.CONNECTTIMEOUT_MS, max(1, connect_us_max // 1000))
    if not may_reuse_connection(request):
        handle.setopt(pycurl.FRESH_CONNECT, 1)
        handle.setopt(pycurl.FORBID_REUSE, 1)
    elif fresh:
        handle.setopt(pycurl.FRESH_CONNECT, 1)
    handle.setopt(pycurl.MAXAGE_CONN, max(1, idle_us_max // 1_000_000))
    handle.setopt(pycurl.MAXLIFETIME_CONN, max(1, pooling.AGE_US_MAX // 1_000_000))
    handle.setopt(pycurl.TIMEOUT_MS, max(1, job.spec.timeout_us // 1000))
    handle.setopt(pycurl.WRITEFUNCTION, answer.write)
    handle.setopt(pycurl.HEADERFUNCTION, answer.head.append)
    if webhook.method == "HEAD":
        handle.setopt(pycurl.NOBODY, 1)
    elif sends_body(webhook):
        handle.setopt(pycurl.POSTFIELDSIZE, len(prepared.body))
        handle.setopt(pycurl.COPYPOSTFIELDS, prepared.body)
        handle.setopt(pycurl.CUSTOMREQUEST, webhook.method)
    else:
        handle.setopt(pycurl.CUSTOMREQUEST, webhook.method)
    identity_lines = identity_header_lines(request).encode().split(b"\r\n")
    handle.setopt(pycurl.HTTPHEADER, [*prepared.lines, *identity_lines, b"Expect:"])


def transfer_result(
    handle: Any,
    request: Request,
    prepared: Prepared,
    answer: ResponseBuffer,
    settings: HttpSettings,
    sends: SendGuard,
    *,
    started_us: Instant,
    fault: tuple[int, str] | None,
) -> AttemptResult:
    """Return the attempt result for a finished libcurl transfer.

    Args:
        handle: the curl handle, not yet reset.
        request: the request that was sent.
        prepared: the prepared HTTP request of the job.
        answer: the response that was received.
        settings: the node's HTTP settings.
        sends: the count of the request's sends.
        started_us: wall time at which the attempt started.
        fault: libcurl's error number and text, if the transfer failed.
    """

    def at_us(moment: int) -> int:
        elapsed_us = int(handle.getinfo(moment) * 1e6)
        return elapsed_us + sends.restarted_after_us if elapsed_us else 0

    sent_us, first_us = at_us(pycurl.PRETRANSFER_TIME), at_us(pycurl.STARTTRANSFER_TIME)
    times = HttpTimings(
        lookup_us=at_us(pycurl.NAMELOOKUP_TIME),
        connected_us=at_us(pycurl.CONNECT_TIME),
        secured_us=at_us(pycurl.APPCONNECT_TIME),
        sent_us=sent_us,
        # For a fast response, libcurl can report the first byte just before the request.
        first_us=max(first_us, sent_us) if first_us else 0,
        total_us=at_us(pycurl.TOTAL_TIME),
    )
    if sends.is_blocked:
        fault = pycurl.E_GOT_NOTHING, "it may have processed the request"
    status = int(handle.getinfo(pycurl.RESPONSE_CODE))
    reached = handle.getinfo(pycurl.REQUEST_SIZE) > 0 or sends.count > 0
    is_barred = fault is not None and bool(answer.refusals) and all(answer.refusals)
    failure = (
        None
        if fault is None
        else _describe_failure(*fault, times.total_us, status, reached=reached)
    )
    headers = answer.headers()
    return attempt_result(
        request,
        prepared,
        settings,
        started_us=started_us,
        times=times,
        received=ReceivedResponse(
            _VERSIONS.get(handle.getinfo(pycurl.INFO_HTTP_VERSION), ""),
            status,
            _encode(trace_headers(headers)).decode(),
            answer.body.getvalue(),
            answer.total,
            answer.total > answer.body.tell(),
            parse_response_metadata(headers),
            answer.output_max,
        ),
        fault=(AttemptOutcome.FAILED, answer.refusals[-1]) if is_barred else failure,
        reached=reached,
        resent=sends.count > 1,
        is_final=is_barred,
    )


def _describe_failure(
    number: int, text: str, total_us: int, status: int, *, reached: bool
) -> AttemptFailure:
    if number == pycurl.E_OPERATION_TIMEDOUT:
        return timed_out(total_us, reached=reached, has_status=status > 0)
    plain = _ERROR_MESSAGES.get(number)
    return AttemptOutcome.FAILED, f"{plain}: {text}" if plain else text
