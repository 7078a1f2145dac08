"""One HTTP attempt as a libcurl transfer: what it received, and the result that is built from it.

libcurl does not follow redirects. A 3xx is a response like any other, and is checked against the
job's success codes.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Final

import msgspec
import pycurl

from engine.core.ids import Instant
from engine.dispatch.dispatcher import Request
from engine.dispatch.http.curl_sends import SendGuard
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.prepared import Prepared, trace_headers
from engine.dispatch.http.recording import (
    AttemptFailure,
    HttpTimings,
    ReceivedResponse,
    attempt_result,
    timed_out,
)
from engine.dispatch.http.resending import STALE_ERROR
from engine.dispatch.http.response_headers import ResponseMetadata, parse_response_metadata
from engine.model.runs.execution import AttemptOutcome, AttemptResult

TIMINGS: Final = (
    pycurl.NAMELOOKUP_TIME_T,
    pycurl.CONNECT_TIME_T,
    pycurl.APPCONNECT_TIME_T,
    pycurl.PRETRANSFER_TIME_T,
    pycurl.STARTTRANSFER_TIME_T,
    pycurl.TOTAL_TIME_T,
)
"""The times that libcurl reports, in the order of the fields of `HttpTimings`."""

CurlError = tuple[int, str]
"""libcurl's error number and text."""

_HEAD_CACHED_MAX: Final = 2048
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
    pycurl.E_HTTP2: "the HTTP/2 connection broke",
    pycurl.E_SSL_CONNECT_ERROR: "TLS could not be set up",
    pycurl.E_PEER_FAILED_VERIFICATION: "the server's certificate is not trusted",
    pycurl.E_PARTIAL_FILE: "the connection broke before the whole answer came",
}


class Transfer(msgspec.Struct, eq=False, gc=False):
    """An attempt that libcurl sends. Once it has ended, its result no longer needs the handle.

    Attributes:
        started_us: wall time at which the attempt started.
        kept_max: how many bytes of the response body are stored in the result.
        read_max: how many bytes of it are kept in `body`. `total` counts all of them.
        head: the status lines and header lines, including those of interim responses.
        timings: the values of `TIMINGS`, in microseconds.
        refusal: why the namespace may call none of the host's addresses, if that is so.
    """

    request: Request
    prepared: Prepared
    settings: HttpSettings
    sends: SendGuard
    started_us: Instant
    kept_max: int
    read_max: int
    body: bytearray
    total: int = 0
    head: bytes = b""
    status: int = 0
    version: int = 0
    timings: tuple[int, ...] = ()
    reached: bool = False
    error: CurlError | None = None
    refusal: str = ""

    @property
    def has_enough(self) -> bool:
        """Whether the job reads only the start of a response, and that has arrived."""
        return self.prepared.webhook.whole_response is False and self.total > len(self.body)

    def headers(self) -> tuple[str, ResponseMetadata]:
        """Return the final response's headers as redacted JSON, and what Chronos reads in them."""
        is_cached = len(self.head) <= _HEAD_CACHED_MAX
        return _cached_head(self.head) if is_cached else _parse_head(self.head)

    def result(self) -> AttemptResult:
        """Build the result of the transfer, once it has ended."""
        times = self._times()
        shown_headers, notes = self.headers()
        return attempt_result(
            self.request,
            self.prepared,
            self.settings,
            started_us=self.started_us,
            times=times,
            received=ReceivedResponse(
                _VERSIONS.get(self.version, ""),
                self.status,
                shown_headers,
                bytes(self.body),
                self.total,
                self.total > len(self.body),
                notes,
                self.kept_max,
            ),
            fault=None if self.error is None else self._failure(self.error, times.total_us),
            reached=self.reached,
            resent=self.sends.count > 1,
            is_final=bool(self.refusal),
        )

    def _times(self) -> HttpTimings:
        timings = self.timings
        if offset_us := self.sends.restarted_after_us:
            timings = tuple(at_us + offset_us if at_us else 0 for at_us in timings)
        lookup_us, connected_us, secured_us, sent_us, first_us, total_us = timings
        # For a fast response, libcurl can report the first byte just before the request.
        first_us = max(first_us, sent_us) if first_us else 0
        return HttpTimings(lookup_us, connected_us, secured_us, sent_us, first_us, total_us)

    def _failure(self, error: CurlError, total_us: int) -> AttemptFailure:
        if self.refusal:
            return AttemptOutcome.FAILED, self.refusal
        if self.sends.is_stale:
            return AttemptOutcome.FAILED, STALE_ERROR
        if self.sends.is_blocked:
            error = pycurl.E_GOT_NOTHING, "it may have processed the request"
        number, text = error
        if number == pycurl.E_OPERATION_TIMEDOUT:
            timeout_us = self.request.job.spec.timeout_us
            return timed_out(total_us, timeout_us, reached=self.reached, has_status=self.status > 0)
        message = ": ".join(filter(None, (_ERROR_MESSAGES.get(number), text)))
        return AttemptOutcome.FAILED, message or f"the request failed with libcurl error {number}"


def _parse_head(head: bytes) -> tuple[str, ResponseMetadata]:
    headers: dict[str, str] = {}
    for line in head.decode("latin-1").split("\n"):
        if line.startswith("HTTP/"):
            headers.clear()  # they belonged to an interim response or a proxy
            continue
        name, mark, value = line.partition(":")
        if mark:
            headers[name] = value.strip()
    return _encode(trace_headers(headers)).decode(), parse_response_metadata(headers)


_cached_head = lru_cache(maxsize=1024)(_parse_head)
