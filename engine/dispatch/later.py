"""Targets that work on after they answered: how they report, and how they are asked meanwhile.

A job says by `webhook.accepted` that `202 Accepted` means "not done yet". Then its target is given
a token by which it reports, and where the answer has a `Location`, that is asked until it tells the
end, as the services of Azure and others have it.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple, Protocol
from urllib.parse import urljoin, urlsplit

import msgspec
from msgspec import UNSET, UnsetType, structs

from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant
from engine.dispatch.dispatcher import Request, Unsendable
from engine.dispatch.notes import Notes, asked_wait_us
from engine.dispatch.redirects import next_webhook
from engine.model.execution import AttemptOutcome, AttemptResult, Lease

ACCEPTED: Final = 202
SEE_OTHER: Final = (302, 303)
"""What a status answers whose work is done, and whose result lies elsewhere."""
URL_HEADER: Final = "X-Chronos-Callback"
TOKEN_HEADER: Final = "X-Chronos-Token"  # noqa: S105  # a name
ASK_US: Final = 10 * SECOND_US
"""So often a status is asked whose target names no `Retry-After`."""
ASK_US_MIN, ASK_US_MAX = SECOND_US, 3600 * SECOND_US
QUESTION_US_MAX: Final = 30 * SECOND_US
URL_MAX: Final = 8_000
STATE_FIELDS: Final = ("status", "runtimeStatus", "state")
WORKING: Final = frozenset(
    {
        *("accepted", "creating", "inprogress", "notstarted", "pending", "processing", "queued"),
        *("running", "started", "submitted", "updating", "working"),
    }
)
FAILED: Final = frozenset({"aborted", "canceled", "cancelled", "error", "failed", "terminated"})

Judged = tuple[AttemptOutcome, str, Lease | UnsetType]
"""How an attempt ended and what was wrong; with a lease it did not end."""


class Callback(NamedTuple):
    """Where a target reports an attempt, and the token that it shows there."""

    url: str
    token: str


class Callbacks(Protocol):
    """Makes tokens, and keeps the addresses of targets as secrets are kept."""

    def of(self, execution_id: ExecutionId, attempt: int) -> Callback:
        """How an attempt is reported.

        Raises:
            ChronosError: there is no key for tokens yet.
        """

    def seal(self, url: str) -> str:
        """An address as the log may have it."""

    def open(self, sealed: str) -> str:
        """The address itself."""


class NoCallbacks:
    """Where nobody takes reports."""

    def of(self, execution_id: ExecutionId, attempt: int) -> Callback:
        """As in `Callbacks`."""
        raise ChronosError("nobody here takes reports of attempts")

    def seal(self, url: str) -> str:
        """As in `Callbacks`."""
        return url

    def open(self, sealed: str) -> str:
        """As in `Callbacks`."""
        return sealed


def with_callback(request: Request, callbacks: Callbacks) -> tuple[Request, str]:
    """The request as it is sent to a target that may work on, and what of it must not be shown.

    That is a question where the target works on already.

    Raises:
        Unsendable: there is no token to be had, or nothing to ask.
    """
    execution, job = request.execution, request.job
    webhook, spec = job.spec.webhook, job.spec
    if execution.lease is None:
        try:
            callback = callbacks.of(execution.id, execution.attempt)
        except ChronosError as error:
            raise Unsendable(str(error)) from error
        headers = {URL_HEADER: callback.url, TOKEN_HEADER: callback.token}
        webhook = structs.replace(webhook, headers=webhook.headers | headers)
        secret = callback.token
    else:
        try:
            secret = callbacks.open(execution.lease.status_url)
            webhook = next_webhook(webhook, 303, secret)
        except (ChronosError, ValueError) as error:
            raise Unsendable(f"its status cannot be asked: {error}") from error
        webhook = structs.replace(webhook, method="GET", body="")
        spec = structs.replace(spec, timeout_us=min(spec.timeout_us, QUESTION_US_MAX))
        execution = structs.replace(execution, asks_first=False)
    # What attempts of a version share is kept by its number: these have one of their own.
    job = structs.replace(job, spec=structs.replace(spec, webhook=webhook), version=-job.version)
    return structs.replace(request, execution=execution, job=job), secret


def judged(
    request: Request,
    status: int,
    notes: Notes,
    body: bytes,
    ended: tuple[AttemptOutcome, str],
    *,
    is_lasting: bool,
    now_us: Instant,
) -> Judged:
    """What an answer means where the target may work on.

    Args:
        request: as it was sent.
        status: of the answer; 0 where there is none.
        notes: of its headers.
        body: of the answer.
        ended: what it would mean otherwise.
        is_lasting: whether the same question would get the same answer.
        now_us: when it came.
    """
    if status == ACCEPTED:
        return (AttemptOutcome.SUCCESS, "", _lease(request, notes, now_us))
    if request.execution.lease is None:
        return (*ended, UNSET)
    if ended[0] is not AttemptOutcome.SUCCESS and status not in SEE_OTHER:
        if is_lasting:
            return (AttemptOutcome.FAILED, f"its status says {ended[1]}", UNSET)
        # Who cannot be asked may work on all the same.
        return (AttemptOutcome.SUCCESS, "", _lease(request, notes, now_us, is_heard=False))
    state = _state(body)
    if state.lower() in WORKING:
        return (AttemptOutcome.SUCCESS, "", _lease(request, notes, now_us))
    if state.lower() in FAILED:
        return (AttemptOutcome.FAILED, f"its target says: {state}", UNSET)
    return (AttemptOutcome.SUCCESS, "", UNSET)


def _lease(request: Request, notes: Notes, now_us: Instant, *, is_heard: bool = True) -> Lease:
    execution, webhook = request.execution, request.job.spec.webhook
    assert webhook.accepted is not None
    location = urljoin(webhook.url, notes.location) if notes.location else ""
    if execution.lease is not None and not location:
        location = webhook.url  # where it was asked
    if urlsplit(location).scheme not in ("http", "https") or len(location) > URL_MAX:
        location = ""
    wait_us = asked_wait_us(notes, now_us) or ASK_US
    return Lease(
        until_us=execution.attempt_started_us + webhook.accepted.timeout_us,
        silence_us=webhook.accepted.silence_us,
        heard_us=now_us if is_heard else 0,
        status_url=location,
        ask_us=now_us + min(max(wait_us, ASK_US_MIN), ASK_US_MAX) if location else 0,
    )


def _state(body: bytes) -> str:
    """What a status says of the work, in one word; empty where it says none."""
    try:
        said: Any = msgspec.json.decode(body)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return ""
    if not isinstance(said, dict):
        return ""
    found = (said.get(name) for name in STATE_FIELDS)
    return next((one for one in found if isinstance(one, str)), "")


def sealed(result: AttemptResult, callbacks: Callbacks) -> AttemptResult:
    """The same, with the address of its status as the log may have it."""
    lease = result.lease
    if lease is UNSET or not lease.status_url:
        return result
    kept = structs.replace(lease, status_url=callbacks.seal(lease.status_url))
    return structs.replace(result, lease=kept)
