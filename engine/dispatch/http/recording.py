"""Builds the result of an HTTP attempt: its outcome and the trace of its phases."""

from __future__ import annotations

from functools import lru_cache
from typing import Final

import msgspec
from msgspec import UNSET, UnsetType

from engine.core.ids import Instant
from engine.dispatch.dispatcher import Request
from engine.dispatch.http import async_targets
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.prepared import Prepared
from engine.dispatch.http.redirects import REDIRECTS, follows_redirects_for
from engine.dispatch.http.response_headers import (
    NO_METADATA,
    ResponseMetadata,
    response_text,
    retry_after_wait_us,
)
from engine.dispatch.response_capture import http_response, with_response
from engine.dispatch.timeout_text import within_timeout
from engine.model.credentials.redaction import redacted_url
from engine.model.jobs.job import Job
from engine.model.runs.attempt_trace import Step, opening_steps
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Lease
from engine.model.runs.http_errors import status_error

_encode = msgspec.json.Encoder().encode
_decode = msgspec.json.decode

AttemptFailure = tuple[AttemptOutcome, str]

STREAM_BYTES_MIN: Final = 1 << 20
"""A longer response to a GET that declares no length is a stream, which need not end."""
TIMER_TOLERANCE_US: Final = 10_000
"""How much earlier than its limit libcurl may report a timeout."""
LOCATION_LENGTH_MAX: Final = 300

PERMANENT_STATUS_CODES: Final = frozenset(
    {
        *(301, 308, 400, 401, 402, 403, 404, 405, 406, 407, 410, 411, 413, 414, 415, 416, 417),
        *(422, 426, 428, 431, 451, 501, 505),
    }
)
"""HTTP status codes that a retry of the same request would get again.

Others may be temporary, such as a conflict (409), a lock (423), a rate limit (429) or a server
error.
"""


class HttpTimings(msgspec.Struct, frozen=True, gc=False):
    """Timings of an HTTP attempt in microseconds since its start; 0 for phases not reached."""

    lookup_us: int
    connected_us: int
    secured_us: int
    sent_us: int
    first_us: int
    total_us: int


class ReceivedResponse(msgspec.Struct, frozen=True, gc=False):
    """HTTP response as far as it was received. `status` is 0 if nothing arrived.

    `headers` is a JSON object with secrets redacted. `version` is the HTTP version, such as 1.1 or
    2. `kept_max` limits the text that is stored; the `body` of a status response may be longer.
    """

    version: str = ""
    status: int = 0
    headers: str = "{}"
    body: bytes = b""
    total: int = 0
    cut: bool = False
    notes: ResponseMetadata = NO_METADATA
    kept_max: int = 0


NO_RESPONSE = ReceivedResponse()


def attempt_result(
    request: Request,
    prepared: Prepared,
    settings: HttpSettings,
    *,
    started_us: Instant,
    times: HttpTimings,
    received: ReceivedResponse,
    fault: AttemptFailure | None,
    reached: bool,
    resent: bool = False,
    is_final: bool = False,
) -> AttemptResult:
    """Build the result of a finished HTTP attempt.

    Args:
        request: the dispatch request for the attempt.
        prepared: the prepared HTTP request of the job.
        settings: the node's HTTP settings.
        started_us: wall time at which the attempt started.
        times: timings of the attempt's phases.
        received: the response, as far as it was received.
        fault: why the response is incomplete, or None if it is complete.
        reached: whether any part of the request was sent.
        resent: whether the request was sent again because the first connection was closing.
        is_final: whether another attempt would fail in the same way.
    """
    code = received.status
    finished_us = started_us + times.total_us
    retry_after_us: int | None = 0
    total_bytes = received.total
    if fault and fault[0] is AttemptOutcome.TIMEOUT and _is_stream(request.job, received):
        fault, total_bytes = None, total_bytes + 1  # no reader must take the body for the whole
    if fault is not None:
        outcome, error = fault
        retry_after_us = None if is_final else 0
    elif succeeded(code, prepared.webhook.success_codes):
        outcome, error = AttemptOutcome.SUCCESS, ""
    else:
        outcome, error = AttemptOutcome.FAILED, _status_error(received, prepared, settings)
        retry_after_us = retry_after_wait_us(received.notes, finished_us)
        if codes := prepared.webhook.retry_codes:
            retry_after_us = retry_after_us if succeeded(code, codes) else None
        elif not retry_after_us and code in PERMANENT_STATUS_CODES:
            retry_after_us = None
    lease: Lease | UnsetType = UNSET
    is_ambiguous = fault is not None and code != 0  # the response was cut short
    if prepared.webhook.accepted is not None:
        outcome, error, lease, is_unknown = async_targets.interpret_async_response(
            request,
            code,
            received.notes,
            received.body,
            (outcome, error),
            is_lasting=code in PERMANENT_STATUS_CODES,
            now_us=finished_us,
        )
        is_ambiguous = is_ambiguous or is_unknown
        # A retry would start the work again, with the same result.
        if error in (async_targets.UNREADABLE, async_targets.NO_STATE, async_targets.HTML_PAGE):
            retry_after_us = None
    execution = request.execution
    result = AttemptResult(
        execution_id=execution.id,
        attempt=execution.attempt,
        outcome=outcome,
        started_us=started_us,
        finished_us=finished_us,
        status_code=code,
        error=error,
        response=response_text(
            received.body[: received.kept_max], received.notes, received.kept_max
        ),
        trace=_trace(request, prepared, times, received, error, resent),
        reached=reached,
        retry_after_us=retry_after_us,
        lease=lease,
        is_ambiguous=is_ambiguous,
    )
    if execution.captures_output:
        whole = http_response(received.body, received.notes, total_bytes)
        return with_response(request, result, whole)
    return result


def _is_stream(job: Job, received: ReceivedResponse) -> bool:
    """Return whether the status of a response that has not ended decides the attempt."""
    webhook = job.spec.webhook
    if webhook.whole_response is not None:
        return not webhook.whole_response and received.status >= 200
    if received.total <= STREAM_BYTES_MIN:
        return False
    has_length = "content-length" in map(str.lower, _decode(received.headers))
    return webhook.method == "GET" and not has_length


def _status_error(received: ReceivedResponse, prepared: Prepared, settings: HttpSettings) -> str:
    """Return the error message for an HTTP response with an unsuccessful status code."""
    code, location = received.status, received.notes.location
    if code not in REDIRECTS or not location:
        return status_error(code)
    is_followed = follows_redirects_for(prepared.webhook, settings)
    followed = "it was not followed" if is_followed else "redirects are not followed"
    location = redacted_url(location)
    if len(location) > LOCATION_LENGTH_MAX:  # a truncated secret is easiest to detect at the end
        return f"HTTP {code}; {followed}: {location[:LOCATION_LENGTH_MAX]}"
    return f"HTTP {code} to {location}; {followed}"


def timed_out(
    total_us: int, timeout_us: int, *, reached: bool, has_status: bool = False
) -> AttemptFailure:
    """Return the outcome and error of an HTTP attempt that timed out after `total_us`."""
    limit = within_timeout(timeout_us)
    # The node's own limit for connecting can end an attempt before the job's timeout does.
    if not reached and total_us < timeout_us - TIMER_TOLERANCE_US:
        limit = f"within the node's connection timeout of {total_us / 1e6:.1f} s"
    if has_status:
        return AttemptOutcome.TIMEOUT, f"the response did not end {limit}"
    awaited = "answer" if reached else "connection"
    return AttemptOutcome.TIMEOUT, f"no {awaited} {limit}"


@lru_cache(maxsize=1024)
def succeeded(code: int, success_codes: tuple[int | str, ...]) -> bool:
    """Return whether an HTTP status code matches any of the given codes or ranges.

    >>> succeeded(204, ("200-299",)), succeeded(404, (200, "400-404")), succeeded(500, (200,))
    (True, True, False)
    """
    for entry in success_codes:
        if isinstance(entry, int):
            if code == entry:
                return True
        else:
            low, _, high = entry.partition("-")
            if int(low) <= code <= int(high):
                return True
    return False


def _trace(
    request: Request,
    prepared: Prepared,
    times: HttpTimings,
    received: ReceivedResponse,
    error: str,
    resent: bool,
) -> str:
    """Return an HTTP attempt's trace events as JSON, timed in microseconds from its start."""
    steps = [opening_steps(request.execution)]
    if prepared.webhook.auth is not None:
        steps.append(_step(("auth", 0, {"type": prepared.webhook.auth.type})))
    elif request.lines:
        steps.append(_step(("auth", 0, {"type": "signature"})))
    resent_field = ',"resent":true' if resent else ""
    steps.append(
        f'["request",{times.sent_us},{prepared.shown},"dns_us":{times.lookup_us}'
        f',"connect_us":{times.connected_us},"tls_us":{times.secured_us}{resent_field}}}]'
    )
    if received.status:
        cut = ',"cut":true' if received.cut else ""
        steps.append(
            f'["response",{times.first_us},{{"status":{received.status},"http":"{received.version}"'
            f',"headers":{received.headers}'
            f',"bytes":{received.total},"first_byte_us":{times.first_us}{cut}}}]'
        )
    if error:
        steps.append(_step(("error", times.total_us, {"error": error})))
    else:
        steps.append(f'["complete",{times.total_us},{{}}]')
    return f"[{','.join(steps)}]"


def _step(step: Step) -> str:
    return _encode(step).decode()
