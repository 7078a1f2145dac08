"""Replaces known secret values with `***` in any text that a run stores, logs or sends.

`SecretMatcher` finds all spans in the original text before anything is replaced, so masking one
secret cannot keep another from matching. Secrets whose values are unknown are redacted separately,
by their field names.
"""

from __future__ import annotations

import re
import traceback
from collections.abc import Iterable
from functools import lru_cache
from itertools import filterfalse
from typing import TYPE_CHECKING, Any, Final

import msgspec
import structlog
from msgspec import structs

from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.hidden_commands import may_be_ordinary_data
from engine.model.runs.execution import AttemptResult, WholeResponse
from engine.model.runs.redaction_marks import with_changes_marked
from engine.model.runs.report import AttemptReport
from engine.model.validation.texts import convert_texts
from engine.model.workflows.step_output import NestedTooDeeply, parse_output, value_output

if TYPE_CHECKING:
    from engine.dispatch.dispatcher import Request
    from engine.dispatch.secrets.secret_matcher import SecretMatcher, Span
    from engine.model.connection import Connection

log = structlog.get_logger(__name__)

_BARE_VALUE: Final = re.compile(r'("(?:[^"\\]++|\\.)*+"?)|-?\*\*\*')
"""Matches a JSON string as its group, or else a redacted number."""


def credentials_of(server: Connection | None) -> tuple[str, ...]:
    """Return the secret values of a connection."""
    if server is None or not (server.password or server.private_key or server.vaulted):
        return ()
    vaulted = (value for _, value in server.vaulted)
    return tuple(
        filter(None, (server.password, server.private_key, server.session_token, *vaulted))
    )


def secrets_of(request: Request) -> tuple[str, ...]:
    """Return the secret values of a resolved request."""
    return (*request.secrets.values(), *credentials_of(request.server))


def redact(text: str, secrets: Iterable[str]) -> str:
    """Redact a text that users read. It may be truncated, so parts of secrets are masked too."""
    values = tuple(filter(None, secrets))
    return _masked(text, _text_matcher(values).find(text)) if values and text else text


def redact_data(text: str, secrets: tuple[str, ...]) -> str:
    """Redact a text that a program reads. Only whole secrets are masked: a part may be data."""
    return _masked(text, _matcher(secrets).find_complete(text)) if secrets else text


def _redact_document(text: str, secrets: tuple[str, ...]) -> str:
    """Redact a text that may be JSON. A number that is a secret becomes a string, to keep it so."""
    redacted = redact_data(text, secrets)
    if redacted == text or not text.lstrip().startswith(("{", "[")):
        return redacted
    quoted = _BARE_VALUE.sub(lambda match: match[1] or f'"{HIDDEN}"', redacted)
    try:
        msgspec.json.decode(quoted)
    except msgspec.DecodeError, RecursionError:
        return redacted
    return quoted


def redact_output(output: str, secrets: tuple[str, ...]) -> str:
    """Redact a step's encoded output, and mark the changed parts, which no step may read."""
    return _marked_output(output, _redact_document(output, with_inner_passwords(secrets)))


def with_asterisks_marked(output: str) -> str:
    """Mark each part with `***` in an output that was computed from a redacted response."""
    return _marked_output(output.replace(HIDDEN, "?"), output)


def _marked_output(original: str, redacted: str) -> str:
    if redacted == original:
        return original
    try:
        return value_output(with_changes_marked(parse_output(original), parse_output(redacted)))
    except NestedTooDeeply:  # no step can read it
        return redacted


@lru_cache(maxsize=1024)
def with_inner_passwords(secrets: tuple[str, ...]) -> tuple[str, ...]:
    """Add the passwords in secrets such as connection strings, unless they may be ordinary data."""
    if not secrets:
        return ()
    from engine.dispatch.secrets.secret_matcher import passwords_in  # most nodes never need it

    return *secrets, *unmistakable_secrets(
        word for secret in secrets for word in passwords_in(secret)
    )


def unmistakable_secrets(secrets: Iterable[str]) -> tuple[str, ...]:
    """Return the secrets that cannot be a name or a number in a job's data."""
    return tuple(filterfalse(may_be_ordinary_data, secrets))


def log_exception(event: str, error: Exception, secrets: Iterable[str], **fields: str) -> None:
    """Log an unexpected error with its traceback, whose messages may quote a secret."""
    exception = "".join(traceback.format_exception(error)).rstrip()
    log.error(event, exception=redact(exception, secrets), **fields)


def log_protocol_failure(request: Request, error: Exception, secrets: Iterable[str]) -> None:
    """Log an unexpected error raised by a request's protocol, with secrets redacted."""
    secrets = (*secrets, *request.sensitive)
    log_exception("a protocol failed", error, secrets, protocol=request.job.spec.protocol)


def redact_result(result: AttemptResult, secrets: tuple[str, ...]) -> AttemptResult:
    """Redact the error, response, trace, output and report of an attempt."""
    if not secrets:
        return result
    trace = result.trace
    if _text_matcher(secrets).may_match_json(trace):
        steps = msgspec.json.decode(trace)
        steps = [[*step[:2], *_redact_json(step[2:], secrets)] for step in steps]
        trace = msgspec.json.encode(steps).decode()
    return structs.replace(
        result,
        error=redact(result.error, secrets),
        response=redact(result.response, secrets),
        trace=trace,
        output=result.output and redact_output(result.output, secrets),
        whole=result.whole and _redact_whole(result.whole, secrets),
        report=result.report and redact_report(result.report, secrets),
    )


def redact_report(report: AttemptReport, secrets: tuple[str, ...]) -> AttemptReport:
    """Redact a report. An output keeps its name if only an ordinary word in it is a secret."""
    in_names, in_values = unmistakable_secrets(secrets), with_inner_passwords(secrets)
    outputs = {
        redact_data(name, in_names): redact_data(text, in_values)
        for name, text in report.outputs.items()
    }
    unchanged = {name for name, text in report.outputs.items() if outputs.get(name) == text}
    return structs.replace(
        report,
        outputs=outputs,
        metrics={name: value for name, value in report.metrics.items() if name in unchanged},
        warnings=tuple(redact(text, secrets) for text in report.warnings),
        cause_line=redact(report.cause_line, secrets),
        lost_outputs=redact(report.lost_outputs, secrets),
    ).as_redaction_of(report)


def _redact_whole(whole: WholeResponse, secrets: tuple[str, ...]) -> WholeResponse:
    headers = {name: redact_data(value, secrets) for name, value in whole.headers.items()}
    body = _redact_document(whole.body, secrets)
    return WholeResponse(
        headers=headers,
        body=body,
        output=redact_output(whole.output, secrets),
        is_redacted=whole.is_redacted or (headers, body) != (whole.headers, whole.body),
    )


def _redact_json(value: Any, secrets: tuple[str, ...]) -> Any:
    return convert_texts(value, lambda text: redact(text, secrets))


@lru_cache(maxsize=1024)
def _matcher(secrets: tuple[str, ...]) -> SecretMatcher:
    from engine.dispatch.secrets.secret_matcher import SecretMatcher  # most nodes never need it

    return SecretMatcher(secrets)


@lru_cache(maxsize=1024)
def _text_matcher(secrets: tuple[str, ...]) -> SecretMatcher:
    """Return the matcher for texts that users read, which also finds the password of a URL."""
    from engine.dispatch.secrets.secret_matcher import passwords_in  # as above

    return _matcher((*secrets, *(word for secret in secrets for word in passwords_in(secret))))


def _masked(text: str, spans: Iterable[Span]) -> str:
    """Replace each span of the text with `***`. Spans must be sorted and must not overlap."""
    parts, position = [], 0
    for start, end in spans:
        parts.append(text[position:start])
        position = end
    return HIDDEN.join([*parts, text[position:]])


class StreamRedactor:
    """Redacts a text that arrives in chunks, including secrets that span several of them."""

    def __init__(self, secrets: Iterable[str]):
        values = tuple(filter(None, secrets))
        self._matcher = _text_matcher(values) if values else None
        self._buffer = ""
        self._returned = 0
        """Length of the buffer prefix that was already returned and is kept only for matching."""
        self._is_at_start = True
        self._ends_masked = False

    @property
    def held(self) -> str:
        """The text that has been held back, without redaction."""
        return self._buffer[self._returned :]

    def feed(self, chunk: str) -> str:
        """Add a chunk and return the redacted text, holding back a possible start of a secret."""
        if self._matcher is None or not chunk:
            return chunk
        text = self._buffer = self._buffer + chunk
        earliest = len(text) - self._matcher.span_max  # or endless whitespace would fill the buffer
        skipped = max(0, earliest - self._matcher.CONTEXT)
        end = text[skipped:]
        stop = pending = max(earliest, skipped + self._matcher.pending_start(end, shortest=1))
        if text.endswith("\n"):  # do not delay a line whose last letter is the first of a secret
            stop = max(earliest, skipped + self._matcher.pending_start(end))
        spans = self._matcher.find(text, is_start=self._is_at_start, is_end=False)
        released = self._release(spans, stop)
        if (dropped := pending - self._matcher.CONTEXT) > 0:
            self._buffer, self._is_at_start = text[dropped:], False
            self._returned -= dropped
        return released

    def flush(self) -> str:
        """Redact and return the text that was held back. Call this at the end of the stream."""
        if self._matcher is None:
            return ""
        spans = self._matcher.find(self._buffer, is_start=self._is_at_start)
        released = self._release(spans, len(self._buffer))
        self._buffer, self._returned = "", 0
        return released

    def _release(self, spans: Iterable[Span], stop: int) -> str:
        """Return the buffered text up to `stop`, or to the end of a secret that spans `stop`."""
        parts: list[str] = []
        for start, end in spans:
            if end <= self._returned or start >= stop:
                continue
            if start > self._returned or not self._ends_masked:
                parts += self._buffer[self._returned : start], HIDDEN
            self._returned, self._ends_masked = end, True
        if stop > self._returned:
            parts.append(self._buffer[self._returned : stop])
            self._returned, self._ends_masked = stop, False
        return "".join(parts)
