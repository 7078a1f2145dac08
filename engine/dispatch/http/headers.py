"""The headers that Chronos sends to every target, such as run IDs and trace context."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from functools import lru_cache
from hashlib import blake2b
from typing import Final

from engine.core.clock import rfc3339
from engine.core.version import VERSION
from engine.dispatch.dispatcher import Request
from engine.model.jobs.job import WebhookAuth

USER_AGENT = f"chronos/{VERSION}"
_IDENTITY_HEADERS: Final = (
    "Idempotency-Key",
    "X-Chronos-Job",
    "X-Chronos-Job-ID",
    "X-Chronos-Execution",
    "X-Chronos-Execution-ID",
    "X-Chronos-Attempt",
    "X-Chronos-Scheduled-Time",
    "traceparent",
)
_RESERVED_NAMES: Final = frozenset(map(str.lower, _IDENTITY_HEADERS))


def identity_header_lines(request: Request) -> str:
    """Return the headers that identify a run, as CRLF-separated `Name: value` lines.

    Each fire time has one `Idempotency-Key`, even across failovers. The job and run IDs are each
    sent under two names, because many receivers expect the ones that end in `-ID`. The attempt's
    extra header lines come last.
    """
    execution = request.execution
    execution_id, job_id, attempt = execution.id, execution.job_id, execution.attempt
    context = traceparent(execution_id, attempt, request.is_sampled, execution.root)
    lines = request.lines
    if request.job.spec.covers or execution.context:  # a plain fire time needs no more checks
        lines += "".join(f"\r\n{name}: {value}" for name, value in _period_headers(request).items())
    return (
        f"Idempotency-Key: {execution_id}\r\n"
        f"X-Chronos-Job: {job_id}\r\n"
        f"X-Chronos-Job-ID: {job_id}\r\n"
        f"X-Chronos-Execution: {execution_id}\r\n"
        f"X-Chronos-Execution-ID: {execution_id}\r\n"
        f"X-Chronos-Attempt: {attempt}\r\n"
        f"X-Chronos-Scheduled-Time: {_format_time(execution.scheduled_us)}\r\n"
        f"traceparent: {context}{lines}"
    )


def identity_headers(request: Request) -> dict[str, str]:
    """Return the headers that identify a run as a dict, for protocols other than HTTP."""
    execution = request.execution
    run, job, attempt = execution.id, execution.job_id, execution.attempt
    scheduled_time = _format_time(execution.scheduled_us)
    trace = traceparent(run, attempt, request.is_sampled, execution.root)
    values = run, job, job, run, run, str(attempt), str(scheduled_time), trace
    return dict(zip(_IDENTITY_HEADERS, values, strict=True)) | _period_headers(request)


def _period_headers(request: Request) -> dict[str, str]:
    values = request.date_values() if request.covers_period else {}
    return {f"X-Chronos-{name}": value for name, value in values.items()}


def with_content_type(headers: Mapping[str, str]) -> tuple[str, dict[str, str]]:
    """Split the content type from the other headers, for protocols that send it separately.

    >>> with_content_type({"content-type": "text/csv", "A": "b"}), with_content_type({})
    (('text/csv', {'A': 'b'}), ('application/json', {}))
    """
    content_type, remaining = "application/json", {}
    for name, value in headers.items():
        if name.lower() == "content-type":
            content_type = value
        else:
            remaining[name] = value
    return content_type, remaining


_format_time = lru_cache(maxsize=1024)(rfc3339)
"""Cached because thousands of attempts share the same fire time."""

# Copying a hash object costs half as much as creating one.
_TRACE = blake2b(digest_size=16)
_SPAN = blake2b(digest_size=8)


def traceparent(execution_id: str, attempt: int, is_sampled: bool = True, root: str = "") -> str:
    """Return an attempt's W3C `traceparent`, with one trace per run and one span per attempt.

    A workflow step is part of the trace of `root`, its outermost workflow run.

    >>> traceparent("exe_1", 1)
    '00-2a47fd9cc2df31bcadc5a14db655e571-57064a9013c9b35f-01'
    """
    trace, span = _TRACE.copy(), _SPAN.copy()
    trace.update((root or execution_id).encode())
    span.update(f"{execution_id}/{attempt}".encode())
    return f"00-{trace.hexdigest()}-{span.hexdigest()}-{'01' if is_sampled else '00'}"


def trace_id(execution_id: str) -> bytes:
    """Return the trace ID of a run, the same one that `traceparent` uses.

    >>> trace_id("exe_1").hex()
    '2a47fd9cc2df31bcadc5a14db655e571'
    """
    trace = _TRACE.copy()
    trace.update(execution_id.encode())
    return trace.digest()


def span_id(execution_id: str, part: object) -> bytes:
    """Return a span ID within a run's trace. For an attempt, `part` is the attempt number.

    >>> span_id("exe_1", 1).hex()
    '57064a9013c9b35f'
    """
    span = _SPAN.copy()
    span.update(f"{execution_id}/{part}".encode())
    return span.digest()


def ignored_headers(headers: Mapping[str, str], *, has_body: bool) -> list[str]:
    """Return the names of a job's headers that are not sent, because Chronos sets them itself."""
    return [
        name
        for name, value in headers.items()
        if name.lower() in _RESERVED_NAMES
        or (name.lower() == "content-length" and (has_body or value != "0"))
    ]


def job_header_lines(
    headers: Mapping[str, str], auth: WebhookAuth | None, *, has_body: bool
) -> list[str]:
    """Return a job's configured headers and credentials as `Name: value` lines.

    They override the default headers, but not those that identify the run. A header with such a
    name is dropped, as is one that the job's credentials replace.

    Raises:
        ValueError: a header contains a line break or NUL, which would allow header injection.
    """
    reserved = set(map(str.lower, ignored_headers(headers, has_body=has_body)))
    if auth is not None:
        reserved.add(auth_header(auth).partition(":")[0].lower())
    allowed = {name: value for name, value in headers.items() if name.lower() not in reserved}
    lines = [f"{name}: {value}" if value else f"{name};" for name, value in allowed.items()]
    names = {name.lower() for name in allowed}
    if "user-agent" not in names:
        lines.append(f"User-Agent: {USER_AGENT}")
    if has_body and "content-type" not in names:
        lines.append("Content-Type: application/json")
    if auth is not None:
        lines.append(auth_header(auth))
    if any(mark in line for line in lines for mark in "\r\n\0"):
        raise ValueError("a header contains a line break")
    return lines


def auth_header(auth: WebhookAuth) -> str:
    """Return the header line that carries a webhook's credentials."""
    if auth.type == "basic":
        pair = base64.b64encode(f"{auth.username}:{auth.password}".encode()).decode()
        return f"Authorization: Basic {pair}"
    if auth.type == "bearer":
        return f"Authorization: Bearer {auth.token}"
    return f"{auth.header}: {auth.api_key}"
