"""Adds a step's output to the result of an attempt, separately from the response shown to users."""

from __future__ import annotations

from msgspec import structs

from engine.dispatch.dispatcher import STEP_RESPONSE_MAX
from engine.dispatch.http.response_headers import ResponseMetadata, decode_body, decompress_body
from engine.model.runs.execution import AttemptResult
from engine.model.workflows.step_output import OUTPUT_BYTES_MAX, TOO_LARGE, text_output, unavailable


def with_output(result: AttemptResult, output: str) -> AttemptResult:
    """Return the attempt result with its step output set and its response shortened."""
    return structs.replace(result, response=result.response[:STEP_RESPONSE_MAX], output=output)


def replaced_output(result: AttemptResult, body: str) -> str:
    """Return a step's output after a plugin has replaced the response body.

    A plugin sees only the shortened response, so the output is unavailable if that was cut off.
    """
    if len(result.response) >= STEP_RESPONSE_MAX:
        return unavailable(
            f"was rewritten by a plugin from its first {STEP_RESPONSE_MAX >> 10} KiB"
        )
    return reply_output(body)


def http_output(body: bytes, notes: ResponseMetadata, total_bytes: int) -> str:
    """Return an HTTP step's output. `body` is the stored part of `total_bytes` received."""
    if total_bytes > len(body):
        return TOO_LARGE
    if notes.coding and body:
        plain = decompress_body(body, notes.coding, OUTPUT_BYTES_MAX + 1)
        if plain is None:
            return unavailable(f"cannot be decompressed (Content-Encoding: {notes.coding[:40]!r})")
        body = plain
    if len(body) > OUTPUT_BYTES_MAX:
        return TOO_LARGE
    return text_output(decode_body(body, notes.charset).replace("\x00", "\ufffd"))


def reply_output(reply: str | bytes) -> str:
    """Return the output of a workflow step whose target replied with text."""
    data = reply.encode(errors="replace") if isinstance(reply, str) else reply
    if len(data) > OUTPUT_BYTES_MAX:
        return TOO_LARGE
    return text_output(data.decode(errors="replace").replace("\x00", "\ufffd"))
