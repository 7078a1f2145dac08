"""The error of an unsuccessful HTTP response, and the message in its body."""

from __future__ import annotations

import re
from contextlib import suppress
from functools import lru_cache
from typing import Final

import msgspec

from engine.model.runs.error_lines import CandidateLine, find_error_line
from engine.model.runs.log_text import plain_line, plain_lines

_MESSAGES: Final = [
    re.compile(rf'"{key}" ?: ?("(?:[^"\\]|\\.)+")', re.IGNORECASE)
    for key in ("message", "detail", "error_description", "error")
]
"""The JSON fields with a message, most specific first. A stored response may be cut off."""


def status_error(status_code: int) -> str:
    """Return the error of a response of which only the status code is wrong."""
    return f"HTTP {status_code}"


@lru_cache(maxsize=256)
def response_message(body: str) -> str:
    """Return the message in an HTTP response. HTML and other JSON have none.

    >>> response_message('{"message": "queue 7 is full"}')
    'queue 7 is full'
    """
    lines = [line.strip() for line in plain_lines(body) if line.strip()]
    for pattern in _MESSAGES:
        if match := pattern.search(" ".join(lines)):
            with suppress(msgspec.DecodeError, UnicodeError):
                return plain_line(" ".join(msgspec.json.decode(match[1], type=str).split()))
    if not lines or lines[0].startswith(("<", "{", "[")):
        return ""
    found = find_error_line([CandidateLine(*line) for line in enumerate(lines, 1)])
    return found.text if found else ""
