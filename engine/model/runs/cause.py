"""The cause of a failure: the line that a person would point to, with what varies masked."""

from __future__ import annotations

import re
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec

from engine.model.runs.error_lines import CandidateLine, find_error_line
from engine.model.runs.log_text import mask, plain_line, plain_lines

if TYPE_CHECKING:
    from engine.model.runs.execution import AttemptResult

LOG_METHODS: Final = ("RUN", "PING")
"""The request methods of commands and heartbeats, whose response is the excerpt of a log."""
CAUSE_CHARS_MAX: Final = 300
FALSE_CONDITION: Final = "the success condition is false: "
"""How the error of an attempt that does not meet its success condition starts."""
_HTTP_STATUS: Final = re.compile(r"HTTP \d+")
_UNEXPLAINED: Final = re.compile(r"exit status \d+(?:$|; the sandbox)|it reported a failure")
_PROGRAM_NAME: Final = re.compile(r"^(?:psql|pg_\w+): (?=error: )")
"""The clients of PostgreSQL report the same errors, each under its own name."""
_MESSAGES: Final = [
    re.compile(rf'"{key}" ?: ?("(?:[^"\\]|\\.)+")', re.IGNORECASE)
    for key in ("message", "detail", "error_description", "error")
]
"""The JSON fields with a message, most specific first. A stored response may be cut off."""


class Cause(NamedTuple):
    """Why a run failed. Equal failures have the same `masked` text. `line` is the original."""

    masked: str
    line: str

    @classmethod
    def of_line(cls, line: str) -> Cause:
        masked = _PROGRAM_NAME.sub("", mask(line[: 4 * CAUSE_CHARS_MAX]))
        return cls(_shortened(masked), _shortened(line))

    @property
    def is_explained(self) -> bool:
        """Whether the cause says more than that a program failed."""
        return not _UNEXPLAINED.match(self.line)

    @property
    def is_false_condition(self) -> bool:
        """Whether a success condition was false, which unrelated jobs can have in common."""
        return self.line.startswith(FALSE_CONDITION)


def cause_of(result: AttemptResult, method: str) -> Cause:
    """Return the cause of an attempt that did not succeed. `method` is that of its job."""
    if result.report and result.report.cause_line:
        return Cause.of_line(result.report.cause_line)
    if result.report and result.report.log and not result.report.log.missing_bytes:
        return cause_in_response(result.error, "", method)  # no line of the log explains it
    return cause_in_response(result.error, result.response, method)


@lru_cache(maxsize=256)
def cause_in_response(error: str, response: str, method: str) -> Cause:
    r"""Return the cause of a failure that has no log, from its error and its stored response.

    >>> cause_in_response("HTTP 503", '{"message": "queue 7 is full"}', "POST")
    Cause(masked='HTTP 503: queue <n> is full', line='HTTP 503: queue 7 is full')
    >>> cause_in_response("exit status 1", "copying\nERROR: disk full\ndone\n", "PING").line
    'ERROR: disk full'
    """
    if method in LOG_METHODS and _UNEXPLAINED.match(error):
        lines = [CandidateLine(*line) for line in enumerate(plain_lines(response), 1)]
        if found := find_error_line(lines):
            return Cause.of_line(found.text)
    elif _HTTP_STATUS.fullmatch(error) and (message := _message(response)):
        return Cause.of_line(f"{error}: {message}")
    return Cause.of_line(" ".join(error.split()))


def _message(body: str) -> str:
    """Return the message in an HTTP response. HTML and other JSON have none."""
    lines = [line.strip() for line in plain_lines(body) if line.strip()]
    for pattern in _MESSAGES:
        if match := pattern.search(" ".join(lines)):
            with suppress(msgspec.DecodeError, UnicodeError):
                return plain_line(" ".join(msgspec.json.decode(match[1], type=str).split()))
    if not lines or lines[0].startswith(("<", "{", "[")):
        return ""
    found = find_error_line([CandidateLine(*line) for line in enumerate(lines, 1)])
    return found.text if found else ""


def _shortened(text: str) -> str:
    return text if len(text) <= CAUSE_CHARS_MAX else f"{text[: CAUSE_CHARS_MAX - 1]}…"
