"""Replies and errors from a target server, and their conversion to attempt results."""

from __future__ import annotations

import os
import ssl
from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from msgspec import UNSET

from engine.core.clock import Clock
from engine.dispatch.dispatcher import Request
from engine.dispatch.http.prepared import BODY_SHOWN
from engine.dispatch.response_capture import text_response, with_response
from engine.model.credentials.redaction import redacted_body, redacted_headers
from engine.model.runs.attempt_trace import Step, attempt_trace_json
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.report import NO_REPORT


class Reply(NamedTuple):
    """The response of a target. `detail` is recorded in the trace.

    `output` is the encoded value for later workflow steps. By default it is the whole of `text`.
    `rows` is the number of rows that a statement changed or returned, which becomes a metric.
    """

    text: str | bytes = ""
    status_code: int = 0
    detail: Mapping[str, Any] = MappingProxyType({})
    output: str = ""
    rows: int | None = None


EMPTY_REPLY: Final = Reply()


class Refusal(Exception):
    """The target rejected the request.

    `is_final` means that a retry would be rejected too. `is_doubtful` means that the request may
    have taken effect anyway. `wait_us` is how long the target asks callers to wait before retrying.
    """

    def __init__(
        self,
        reason: str,
        reply: Reply = EMPTY_REPLY,
        *,
        is_final: bool = False,
        is_doubtful: bool = False,
        wait_us: int = 0,
    ):
        super().__init__(reason)
        self.reply = reply
        self.is_final = is_final
        self.is_doubtful = is_doubtful
        self.wait_us = wait_us


class NotSent(Exception):
    """The attempt failed before any of its request was sent to the target."""


def describe_error(error: BaseException) -> str:
    """Return a readable message for an OS or library error, or its type if it has none.

    >>> describe_error(ConnectionRefusedError(111, "Connect call failed ('::1', 4222)"))
    'Connection refused'
    """
    if isinstance(error, OSError) and not isinstance(error, ssl.SSLError):
        if error.errno and error.errno > 0:
            return os.strerror(error.errno)
        return str(error.strerror or error) or type(error).__name__
    return f"{type(error).__name__}: {error}" if str(error) else type(error).__name__


class AttemptProgress:
    """Tracks the progress and timings of an attempt, and builds its result."""

    def __init__(self, request: Request, clock: Clock, output_max: int):
        self._request = request
        self._output_max = output_max
        self._clock = clock
        self._started_us = clock.now_us()
        self._begun_us = clock.monotonic_us()
        self._connected_us = 0
        self._took_us: int | None = None
        self.reached = False
        """Whether any part of the request may have been sent."""

    def _elapsed_us(self) -> int:
        return self._clock.monotonic_us() - self._begun_us

    def mark_connected(self) -> None:
        """Record the time at which the attempt obtained a connection."""
        self._connected_us = self._elapsed_us()

    def mark_ended(self) -> None:
        """Record the time at which the attempt ended, so that `finish` can be called later."""
        self._took_us = self._elapsed_us()

    def finish(
        self,
        reply: Reply,
        error: str = "",
        outcome: AttemptOutcome | None = None,
        *,
        is_final: bool = False,
        wait_us: int = 0,
    ) -> AttemptResult:
        """Return the attempt's result. An empty `error` means success."""
        took_us = self._elapsed_us() if self._took_us is None else self._took_us
        execution, rows = self._request.execution, reply.rows
        outcome = outcome or (AttemptOutcome.FAILED if error else AttemptOutcome.SUCCESS)
        truncated = reply.text[: self._output_max]
        text = truncated if isinstance(truncated, str) else truncated.decode(errors="replace")
        result = AttemptResult(
            execution_id=execution.id,
            attempt=execution.attempt,
            outcome=outcome,
            started_us=self._started_us,
            finished_us=self._started_us + took_us,
            status_code=reply.status_code,
            error=error,
            response=text.replace("\x00", "\ufffd"),
            trace=self._trace(reply, error, took_us),
            reached=self.reached,
            retry_after_us=None if is_final else wait_us,
            report=UNSET if rows is None else NO_REPORT.with_metrics([("rows", str(rows))]),
        )
        if execution.captures_output:
            whole = text_response(reply.text, reply.output, reply.detail.get("headers"))
            return with_response(self._request, result, whole)
        return result

    def _trace(self, reply: Reply, error: str, took_us: int) -> str:
        request, spec = self._request, self._request.job.spec
        steps: list[Step] = []
        server, options = request.server, request.options
        if server is not None and (server.username or server.password):
            steps.append(("auth", 0, {"type": server.auth, "username": server.username}))
        headers: dict[str, str] = getattr(options, "headers", {})
        body: str = getattr(options, "body", "")
        request_detail = {
            "url": spec.url,
            "method": spec.method,
            "headers": redacted_headers(headers),
            "body": redacted_body(body)[:BODY_SHOWN],
            "connect_us": self._connected_us,
        }
        steps.append(("request", self._connected_us, request_detail))
        if not error or reply.status_code or reply.detail:
            steps.append(("response", took_us, {"status": reply.status_code, **reply.detail}))
        return attempt_trace_json(request.execution, steps, took_us, error)
