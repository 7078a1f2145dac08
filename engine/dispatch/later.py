"""Targets that work on after they answered: how they report, and how they are asked meanwhile.

A job says by `webhook.accepted` that `202 Accepted` means "not done yet". Then its target is given
a token by which it reports, and if the response names a status URL, that URL is polled until it
reports the end.
"""

from __future__ import annotations

from typing import Final, NamedTuple, Protocol
from urllib.parse import urljoin, urlsplit

from msgspec import UNSET, UnsetType, structs

from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant
from engine.dispatch.answer import READ_BYTES_MAX
from engine.dispatch.dispatcher import Request, Unsendable
from engine.dispatch.notes import Notes, asked_wait_us
from engine.dispatch.redirects import SEE_OTHER, next_webhook
from engine.model.execution import AttemptOutcome, AttemptResult, Lease

ACCEPTED: Final = 202
RESULT_CODES: Final = (201, 303)
"""The status codes that mean success without a state. A 302 may lead to a login page instead."""
URL_HEADER: Final = "X-Chronos-Callback"
TOKEN_HEADER: Final = "X-Chronos-Token"  # noqa: S105  # a name
ASK_US: Final = 10 * SECOND_US
"""So often a status is asked whose target names no `Retry-After`."""
ASK_US_MIN, ASK_US_MAX = SECOND_US, 3600 * SECOND_US
QUESTION_US_MAX: Final = 30 * SECOND_US
URL_MAX: Final = 8_000
UNREADABLE: Final = (
    f"the status response cannot be read: it is not valid JSON, or is over {READ_BYTES_MAX:,} bytes"
)
NO_STATE: Final = (
    "the status response has no state, so the outcome is unknown; check the work at the target, "
    'and have its status URL end with a state such as {"status": "succeeded"} or a 303 redirect'
)


class Verdict(NamedTuple):
    """The meaning of a response for an attempt.

    Attributes:
        outcome: how the attempt ended.
        error: why it failed.
        lease: set if the attempt has not ended, because its target is still working.
        is_ambiguous: the attempt failed, but the work may have succeeded or may still be running.
    """

    outcome: AttemptOutcome
    error: str = ""
    lease: Lease | UnsetType = UNSET
    is_ambiguous: bool = False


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
        codes = (*webhook.success_codes, "200-299")
        webhook = structs.replace(webhook, method="GET", body="", success_codes=codes)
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
) -> Verdict:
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
    is_success, lease = ended[0] is AttemptOutcome.SUCCESS, request.execution.lease
    if status == ACCEPTED or (lease is None and is_success and notes.operation):
        url = notes.operation or notes.location
        return _running(request, notes, now_us, url, expects_state=bool(notes.operation))
    if lease is None:
        return Verdict(*ended)
    if not is_success and status not in SEE_OTHER:
        if is_lasting:
            return Verdict(AttemptOutcome.FAILED, f"its status says {ended[1]}", is_ambiguous=True)
        # The work may go on although its status is not available.
        return _running(request, notes, now_us, notes.location, is_heard=False)
    from engine.dispatch.operation_status import OperationState, operation_state

    state, word = operation_state(body, notes)
    if state is OperationState.RUNNING:  # a `Location` here is that of the future result
        return _running(request, notes, now_us, notes.operation, expects_state=True)
    if state is OperationState.FAILED:
        return Verdict(AttemptOutcome.FAILED, f"its target says: {word}")
    if state is OperationState.UNREADABLE:
        return Verdict(AttemptOutcome.FAILED, UNREADABLE, is_ambiguous=True)
    is_result = status in RESULT_CODES or not lease.expects_state
    if state is OperationState.ABSENT and not is_result:
        return Verdict(AttemptOutcome.FAILED, NO_STATE, is_ambiguous=True)
    return Verdict(AttemptOutcome.SUCCESS)


def _running(
    request: Request,
    notes: Notes,
    now_us: Instant,
    status_url: str,
    *,
    is_heard: bool = True,
    expects_state: bool = False,
) -> Verdict:
    """The verdict that the target is still working; `status_url` is what to poll next, if new."""
    execution, webhook = request.execution, request.job.spec.webhook
    assert webhook.accepted is not None
    location = urljoin(webhook.url, status_url) if status_url else ""
    if execution.lease is not None and not location:
        location = webhook.url  # where it was asked
    if execution.lease is not None and location == webhook.url:
        expects_state = expects_state or execution.lease.expects_state
    if urlsplit(location).scheme not in ("http", "https") or len(location) > URL_MAX:
        location = ""
    wait_us = asked_wait_us(notes, now_us) or ASK_US
    lease = Lease(
        until_us=execution.attempt_started_us + webhook.accepted.timeout_us,
        silence_us=webhook.accepted.silence_us,
        heard_us=now_us if is_heard else 0,
        status_url=location,
        ask_us=now_us + min(max(wait_us, ASK_US_MIN), ASK_US_MAX) if location else 0,
        expects_state=expects_state,
    )
    return Verdict(AttemptOutcome.SUCCESS, lease=lease)


def sealed(result: AttemptResult, callbacks: Callbacks) -> AttemptResult:
    """The same, with the address of its status as the log may have it."""
    lease = result.lease
    if lease is UNSET or not lease.status_url:
        return result
    kept = structs.replace(lease, status_url=callbacks.seal(lease.status_url))
    return structs.replace(result, lease=kept)
