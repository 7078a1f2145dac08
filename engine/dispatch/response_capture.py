"""Captures a whole response, separately from the shortened text that users see.

Later workflow steps, success conditions and response plugins all read it. A protocol only checks
`Execution.captures_output`, and passes what it received to `with_response`.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from msgspec import structs

from engine.core import limits
from engine.dispatch.dispatcher import STEP_RESPONSE_MAX, Request
from engine.dispatch.http.response_headers import ResponseMetadata, decode_body, decompress_body
from engine.model.runs.execution import AttemptResult, WholeResponse
from engine.model.workflows.step_output import TOO_LARGE, text_output, unavailable

LOG_PROTOCOLS: Final = ("command", "ssh", "container", "kubernetes")
"""The protocols that show a log, whose length the job sets, in place of a response."""
OVER_LIMIT: Final = unavailable(f"exceeds the limit of {limits.RESPONSE.amount}")


def with_capture(request: Request, *, has_plugin: bool = False) -> Request:
    """Make an attempt capture its whole response if a condition, metric or plugin reads it."""
    if not (has_plugin or request.job.spec.success_condition or request.job.spec.metrics):
        return request
    return structs.replace(
        request,
        execution=structs.replace(request.execution, captures_output=True),
        checks_response=True,
        discards_output=not request.execution.captures_output,
    )


def with_response(request: Request, result: AttemptResult, whole: WholeResponse) -> AttemptResult:
    """Add the whole response to a result, in the forms that the attempt's readers need."""
    if request.stores_output:
        result = with_output(result, step_output(whole))
    return structs.replace(result, whole=whole) if request.checks_response else result


def with_output(result: AttemptResult, output: str) -> AttemptResult:
    """Return the attempt result with its step output set and its response shortened."""
    return structs.replace(result, response=result.response[:STEP_RESPONSE_MAX], output=output)


def step_output(whole: WholeResponse) -> str:
    """Return the encoded value that later workflow steps receive."""
    if whole.output:
        return TOO_LARGE if whole.output == OVER_LIMIT else whole.output
    return (
        TOO_LARGE
        if len(whole.body.encode()) > limits.STEP_OUTPUT.maximum
        else text_output(whole.body)
    )


def http_response(body: bytes, notes: ResponseMetadata, total_bytes: int) -> WholeResponse:
    """Return a whole HTTP response. `body` is the stored part of `total_bytes` received."""
    if total_bytes > len(body):
        is_poll = len(body) < limits.RESPONSE.maximum  # less of a status response is kept
        return WholeResponse(headers=notes.headers, output=TOO_LARGE if is_poll else OVER_LIMIT)
    if notes.coding and body:
        plain = decompress_body(body, notes.coding, limits.RESPONSE.maximum + 1)
        if plain is None:
            reason = f"cannot be decompressed (Content-Encoding: {notes.coding[:40]!r})"
            return WholeResponse(headers=notes.headers, output=unavailable(reason))
        body = plain
    if len(body) > limits.RESPONSE.maximum:
        return WholeResponse(headers=notes.headers, output=OVER_LIMIT)
    return text_response(decode_body(body, notes.charset), headers=notes.headers)


def text_response(
    text: str | bytes, output: str = "", headers: Mapping[str, str] | None = None
) -> WholeResponse:
    """Return the whole response of a target that replied with text."""
    by_name = {name.lower(): value for name, value in (headers or {}).items()}
    if len(text) > limits.RESPONSE.maximum:
        return WholeResponse(headers=by_name, output=output or OVER_LIMIT)
    data = text.encode(errors="replace") if isinstance(text, str) else text
    body = data.decode(errors="replace").replace("\x00", "\ufffd")
    return WholeResponse(headers=by_name, body=body, output=output)
