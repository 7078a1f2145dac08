"""Support for asynchronous targets, which keep working after they respond.

With `webhook.accepted`, a job treats `202 Accepted` as "not finished yet". Its target receives a
token with which to report the result. If the response names a status URL, that URL is polled until
it reports a final state.
"""

from __future__ import annotations

from typing import Final, NamedTuple, Protocol
from urllib.parse import urljoin, urlsplit

from msgspec import UNSET, UnsetType, structs

from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant
from engine.dispatch.dispatcher import Request, Unsendable
from engine.dispatch.http.redirects import SEE_OTHER, next_webhook
from engine.dispatch.http.response import READ_BYTES_MAX
from engine.dispatch.http.response_headers import ResponseMetadata, retry_after_wait_us
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Lease

ACCEPTED: Final = 202
RESULT_CODES: Final = (201, 303)
"""The status codes that mean success without a state. A 302 may lead to a login page instead."""
URL_HEADER: Final = "X-Chronos-Callback"
TOKEN_HEADER: Final = "X-Chronos-Token"  # a header name, not a secret
POLL_INTERVAL_US: Final = 10 * SECOND_US
"""How often a status URL is polled if the target sends no `Retry-After`."""
POLL_INTERVAL_US_MIN, POLL_INTERVAL_US_MAX = SECOND_US, 3600 * SECOND_US
POLL_TIMEOUT_US_MAX: Final = 30 * SECOND_US
URL_MAX: Final = 8_000
UNREADABLE: Final = (
    f"the status response cannot be read: it is not valid JSON, or is over {READ_BYTES_MAX:,} bytes"
)
HTML_PAGE: Final = (
    "the response is an HTML page, as for a login or during maintenance, so the outcome is "
    "unknown; check the work at the target, and have it end with JSON or a 303 redirect"
)
NO_STATE: Final = (
    "the status response has no state, so the outcome is unknown; check the work at the target, "
    'and have its status URL end with a state such as {"status": "succeeded"} or a 303 redirect'
)


class Verdict(NamedTuple):
    """What a response from an asynchronous target means for an attempt.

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
    """The URL to which a target reports an attempt's result, and the token to send with it."""

    url: str
    token: str


class Callbacks(Protocol):
    """Issues callback tokens, and encrypts status URLs for storage like secrets."""

    def for_attempt(self, execution_id: ExecutionId, attempt: int) -> Callback:
        """Return the callback URL and token for an attempt.

        Raises:
            ChronosError: the key for signing tokens does not exist yet.
        """

    def seal(self, url: str) -> str:
        """Encrypt a status URL for storage in the Raft log."""

    def open(self, sealed: str) -> str:
        """Decrypt a status URL that `seal` encrypted."""


class NoCallbacks:
    """A `Callbacks` implementation for dispatchers that cannot receive callbacks."""

    def for_attempt(self, execution_id: ExecutionId, attempt: int) -> Callback:
        raise ChronosError("this node does not accept callbacks for attempts")

    def seal(self, url: str) -> str:
        return url

    def open(self, sealed: str) -> str:
        return sealed


def with_callback(request: Request, callbacks: Callbacks) -> tuple[Request, str]:
    """Prepare a request for an asynchronous target, and return it with the secret to redact.

    If the target is already working on the attempt, the request polls its status URL instead.

    Raises:
        Unsendable: no callback token is available, or the status URL is unusable.
    """
    execution, job = request.execution, request.job
    webhook, spec = job.spec.webhook, job.spec
    if execution.lease is None:
        try:
            callback = callbacks.for_attempt(execution.id, execution.attempt)
        except ChronosError as error:
            raise Unsendable(str(error)) from error
        headers = {URL_HEADER: callback.url, TOKEN_HEADER: callback.token}
        webhook = structs.replace(webhook, headers=webhook.headers | headers)
        secret = callback.token
    else:
        try:
            secret = callbacks.open(execution.lease.status_url)
            webhook = next_webhook(request, 303, secret)
        except (ChronosError, ValueError) as error:
            raise Unsendable(f"the status URL cannot be polled: {error}") from error
        codes = (*webhook.success_codes, "200-299")
        webhook = structs.replace(webhook, method="GET", body="", success_codes=codes)
        spec = structs.replace(spec, timeout_us=min(spec.timeout_us, POLL_TIMEOUT_US_MAX))
        execution = structs.replace(execution, asks_first=False)
    # Prepared requests are cached by job version, so these use the negated version.
    job = structs.replace(job, spec=structs.replace(spec, webhook=webhook), version=-job.version)
    return structs.replace(request, execution=execution, job=job), secret


def interpret_async_response(
    request: Request,
    status: int,
    notes: ResponseMetadata,
    body: bytes,
    ended: tuple[AttemptOutcome, str],
    *,
    is_lasting: bool,
    now_us: Instant,
) -> Verdict:
    """Interpret a response from a target that may still be working.

    Args:
        request: the request as it was sent.
        status: the response's status code, or 0 if there was no response.
        notes: the parsed response headers.
        body: the response body.
        ended: the outcome and error that the response would have for an ordinary target.
        is_lasting: whether repeating the request would get the same response.
        now_us: when the response arrived.
    """
    is_success, lease = ended[0] is AttemptOutcome.SUCCESS, request.execution.lease
    if status == ACCEPTED or (lease is None and is_success and notes.operation):
        url = notes.operation or notes.location
        return _still_running(request, notes, now_us, url, expects_state=bool(notes.operation))
    from engine.dispatch.http.operation_status import OperationState, operation_state

    state, state_name = operation_state(body, notes)
    is_page = state is OperationState.PAGE and status not in RESULT_CODES
    if is_page and (is_success or (lease and status in SEE_OTHER)):
        return Verdict(AttemptOutcome.FAILED, HTML_PAGE, is_ambiguous=True)
    if lease is None:
        return Verdict(*ended)
    if not is_success and status not in SEE_OTHER:
        if is_lasting:
            return Verdict(
                AttemptOutcome.FAILED,
                f"polling the status URL failed: {ended[1]}",
                is_ambiguous=True,
            )
        # The work may go on although its status is not available.
        return _still_running(request, notes, now_us, notes.location, is_heard=False)
    if state is OperationState.RUNNING:  # a `Location` here is that of the future result
        return _still_running(request, notes, now_us, notes.operation, expects_state=True)
    if state is OperationState.FAILED:
        return Verdict(AttemptOutcome.FAILED, f"the target reported the state: {state_name}")
    if state is OperationState.UNREADABLE:
        return Verdict(AttemptOutcome.FAILED, UNREADABLE, is_ambiguous=True)
    is_result = status in RESULT_CODES or not lease.expects_state
    if state is OperationState.ABSENT and not is_result:
        return Verdict(AttemptOutcome.FAILED, NO_STATE, is_ambiguous=True)
    return Verdict(AttemptOutcome.SUCCESS)


def _still_running(
    request: Request,
    notes: ResponseMetadata,
    now_us: Instant,
    status_url: str,
    *,
    is_heard: bool = True,
    expects_state: bool = False,
) -> Verdict:
    """Return the verdict that the target is still working, and when and where to poll next."""
    execution, webhook = request.execution, request.job.spec.webhook
    assert webhook.accepted is not None
    location = urljoin(webhook.url, status_url) if status_url else ""
    if execution.lease is not None and not location:
        location = webhook.url  # keep polling the same URL
    if execution.lease is not None and location == webhook.url:
        expects_state = expects_state or execution.lease.expects_state
    if urlsplit(location).scheme not in ("http", "https") or len(location) > URL_MAX:
        location = ""
    wait_us = retry_after_wait_us(notes, now_us) or POLL_INTERVAL_US
    lease = Lease(
        until_us=execution.attempt_started_us + webhook.accepted.timeout_us,
        silence_us=webhook.accepted.silence_us,
        heard_us=now_us if is_heard else 0,
        status_url=location,
        ask_us=now_us + min(max(wait_us, POLL_INTERVAL_US_MIN), POLL_INTERVAL_US_MAX)
        if location
        else 0,
        expects_state=expects_state,
    )
    return Verdict(AttemptOutcome.SUCCESS, lease=lease)


def seal_status_url(result: AttemptResult, callbacks: Callbacks) -> AttemptResult:
    """Return an attempt's result with its status URL encrypted for the Raft log."""
    lease = result.lease
    if lease is UNSET or not lease.status_url:
        return result
    encrypted = structs.replace(lease, status_url=callbacks.seal(lease.status_url))
    return structs.replace(result, lease=encrypted)
