"""What is reported of an HTTP attempt: its outcome by the job's success codes, and its steps."""

from __future__ import annotations

from functools import lru_cache
from typing import Final

import msgspec
from msgspec import UNSET, UnsetType

from engine.core.ids import Instant
from engine.dispatch import later
from engine.dispatch.dispatcher import Request
from engine.dispatch.notes import NOTHING_NOTED, Notes, asked_wait_us, text_of
from engine.dispatch.outbound import HttpSettings
from engine.dispatch.prepared import Prepared
from engine.dispatch.redirects import REDIRECTS, follows
from engine.dispatch.step_outputs import http_output, with_output
from engine.model.execution import AttemptOutcome, AttemptResult, Lease
from engine.model.job import NO_RETRY_POLICY
from engine.model.redaction import redacted_url
from engine.model.steps import Step, opening_steps

_encode = msgspec.json.Encoder().encode

Fault = tuple[AttemptOutcome, str]

LOCATION_SHOWN: Final = 300

LASTING: Final = frozenset(
    {
        *(301, 308, 400, 401, 402, 403, 404, 405, 406, 407, 410, 411, 413, 414, 415, 416, 417),
        *(422, 426, 428, 431, 451, 501, 505),
    }
)
"""Status codes that the same request gets again. Others may pass: a conflict (409), a lock (423), a
limit (429), a fault of the server."""


class Times(msgspec.Struct, frozen=True, gc=False):
    """When things happened, microseconds since the attempt began; 0 for what did not."""

    lookup_us: int
    connected_us: int
    secured_us: int
    sent_us: int
    first_us: int
    total_us: int


class Received(msgspec.Struct, frozen=True, gc=False):
    """What came back: `status` 0 where nothing did; `headers` is a JSON object without secrets.

    `version` is that of HTTP, such as 1.1 or 2.
    `kept_max` bounds the text that is stored; the `body` of a status response may be longer.
    """

    version: str = ""
    status: int = 0
    headers: str = "{}"
    body: bytes = b""
    total: int = 0
    cut: bool = False
    notes: Notes = NOTHING_NOTED
    kept_max: int = 0


NOTHING = Received()


def attempt_result(
    request: Request,
    prepared: Prepared,
    settings: HttpSettings,
    *,
    started_us: Instant,
    times: Times,
    received: Received,
    fault: Fault | None,
    reached: bool,
    resent: bool = False,
    is_final: bool = False,
) -> AttemptResult:
    """The report of an attempt that is over.

    Args:
        request: what was asked for.
        prepared: of the request's job.
        settings: of the node.
        started_us: when it began, wall time.
        times: of its moments.
        received: the answer, as far as it came.
        fault: why there is no whole answer; None where there is one.
        reached: whether something of the request left.
        resent: whether it left a second time, since the first met a connection that was closing.
        is_final: whether another attempt would meet the same fault.
    """
    code = received.status
    finished_us = started_us + times.total_us
    again_us: int | None = 0
    if fault is not None:
        outcome, error = fault
        again_us = None if is_final else 0
    elif succeeded(code, prepared.webhook.success_codes):
        outcome, error = AttemptOutcome.SUCCESS, ""
    else:
        outcome, error = AttemptOutcome.FAILED, _refusal(received, prepared, settings)
        again_us = asked_wait_us(received.notes, finished_us)
        if codes := prepared.webhook.retry_codes:
            again_us = again_us if succeeded(code, codes) else None
        elif not again_us and code in LASTING:
            # A job with a policy of its own is tried again as that says, whatever the answer.
            again_us = None if NO_RETRY_POLICY in request.job.spec.written else 0
    lease: Lease | UnsetType = UNSET
    is_ambiguous = fault is not None and code != 0  # the response broke off
    if prepared.webhook.accepted is not None:
        outcome, error, lease, is_unknown = later.judged(
            request,
            code,
            received.notes,
            received.body,
            (outcome, error),
            is_lasting=code in LASTING,
            now_us=finished_us,
        )
        is_ambiguous = is_ambiguous or is_unknown
        # A retry would start the work again, with the same result.
        if error in (later.UNREADABLE, later.NO_STATE):
            again_us = None
    execution = request.execution
    result = AttemptResult(
        execution_id=execution.id,
        attempt=execution.attempt,
        outcome=outcome,
        started_us=started_us,
        finished_us=finished_us,
        status_code=code,
        error=error,
        response=text_of(received.body[: received.kept_max], received.notes, received.kept_max),
        trace=_trace(request, prepared, times, received, error, resent),
        reached=reached,
        retry_after_us=again_us,
        lease=lease,
        is_ambiguous=is_ambiguous,
    )
    if execution.captures_output:
        return with_output(result, http_output(received.body, received.notes, received.total))
    return result


def _refusal(received: Received, prepared: Prepared, settings: HttpSettings) -> str:
    """What is wrong with an answer that is no success."""
    code, location = received.status, received.notes.location
    if code not in REDIRECTS or not location:
        return f"HTTP {code}"
    is_followed = follows(prepared.webhook, settings)
    followed = "it was not followed" if is_followed else "redirects are not followed"
    location = redacted_url(location)
    if len(location) > LOCATION_SHOWN:  # a truncated secret is recognised best at the end of a text
        return f"HTTP {code}; {followed}: {location[:LOCATION_SHOWN]}"
    return f"HTTP {code} to {location}; {followed}"


def timed_out(total_us: int, *, reached: bool) -> Fault:
    """The fault of an attempt whose time ran out."""
    wanted = "answer" if reached else "connection"
    return AttemptOutcome.TIMEOUT, f"no {wanted} within {total_us / 1e6:.1f} s"


@lru_cache(maxsize=1024)
def succeeded(code: int, success_codes: tuple[int | str, ...]) -> bool:
    """Whether a status code is among those that count as success, or as something else.

    >>> succeeded(204, ("200-299",)), succeeded(404, (200, "400-404")), succeeded(500, (200,))
    (True, True, False)
    """
    for wanted in success_codes:
        if isinstance(wanted, int):
            if code == wanted:
                return True
        else:
            low, _, high = wanted.partition("-")
            if int(low) <= code <= int(high):
                return True
    return False


def _trace(
    request: Request,
    prepared: Prepared,
    times: Times,
    received: Received,
    error: str,
    resent: bool,
) -> str:
    """The steps as JSON; offsets in microseconds from the attempt's start."""
    steps = [opening_steps(request.execution)]
    if prepared.webhook.auth is not None:
        steps.append(_step(("auth", 0, {"type": prepared.webhook.auth.type})))
    elif request.lines:
        steps.append(_step(("auth", 0, {"type": "signature"})))
    again = ',"resent":true' if resent else ""
    steps.append(
        f'["request",{times.sent_us},{prepared.shown},"dns_us":{times.lookup_us}'
        f',"connect_us":{times.connected_us},"tls_us":{times.secured_us}{again}}}]'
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
