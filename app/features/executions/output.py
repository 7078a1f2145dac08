"""Prepares the output of a run for display, and finds its error line."""

from __future__ import annotations

import re
from typing import Final

LOG_METHODS: Final = ("RUN", "PING")
"""The request methods of commands and heartbeats, whose output is a log and not a response."""
ERROR_LINE_CHARS_MAX: Final = 200
LINES_SEARCHED: Final = 20
_ERROR: Final = re.compile(r"(error|exception|fatal|panic)\b", re.IGNORECASE)
_MESSAGE: Final = re.compile(r'"(?:message|error|detail)": ?"((?:[^"\\]|\\.)+)"')
_UNPRINTABLE: Final = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]|[\x00-\x08\x0b-\x1f\x7f-\x9f]")


def output_lines(output: str) -> list[str]:
    r"""Split output into lines, without terminal colour codes and control characters.

    >>> output_lines("10%\r\x1b[31mdisk full\x1b[0m\r\n")
    ['10%', 'disk full']
    """
    return _UNPRINTABLE.sub("", re.sub(r"\r\n?", "\n", output)).rstrip().splitlines()


def error_line(output: str, method: str) -> str:
    r"""Return the part of a failed run's output that most likely says what went wrong.

    For a log, this is the last line near its end that mentions an error, or else the last line. For
    a response, it is the message in its JSON, or else its beginning, unless that is HTML or XML.

    >>> error_line("copying\nERROR: disk full\ncleaning up\n", "RUN")
    'ERROR: disk full'
    >>> error_line("copying\nno such file\n\n", "RUN")
    'no such file'
    >>> error_line('{\n  "message": "overloaded"\n}', "POST"), error_line("<html>", "GET")
    ('overloaded', '')
    """
    lines = [line.strip() for line in output_lines(output) if line.strip()]
    if not lines:
        return ""
    if method in LOG_METHODS:
        text = next(filter(_ERROR.search, reversed(lines[-LINES_SEARCHED:])), lines[-1])
    elif message := _MESSAGE.search(" ".join(lines)):
        text = message[1]
    else:
        text = "" if lines[0].startswith("<") else " ".join(lines)
    return text if len(text) <= ERROR_LINE_CHARS_MAX else f"{text[: ERROR_LINE_CHARS_MAX - 1]}…"
