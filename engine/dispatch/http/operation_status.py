"""Reads the state of a long-running operation from the response of its status URL.

Services use many words for "not finished yet", and few for the end. So only the final states are
listed here, and every other state counts as still running.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from enum import Enum, auto
from typing import Any, Final

import msgspec

from engine.dispatch.http.response import READ_BYTES_MAX
from engine.dispatch.http.response_headers import ResponseMetadata, decode_body, decompress_body

FIELDS: Final = frozenset({"status", "runtimestatus", "state", "provisioningstate"})
SUCCESS_WORDS: Final = frozenset(
    {
        *("complete", "completed", "completedsuccessfully", "done", "finished", "fulfilled", "ok"),
        *("passed", "succeed", "succeeded", "success", "successful"),
    }
)
FAILURE_WORDS: Final = frozenset(
    {
        *("aborted", "canceled", "cancelled", "error", "errored", "expired", "failed", "failure"),
        *("faulted", "killed", "rejected", "terminated", "timedout", "timeout"),
    }
)
WORD_MAX: Final = 100
_PAGE: Final = re.compile(r"<(?:!doctype html|html|head|body)[\s>]", re.IGNORECASE)
_PAGE_START_CHARS: Final = 1_024
_SEPARATORS: Final = re.compile(r"[\s_-]")


class OperationState(Enum):
    """The state of an operation according to its status response."""

    RUNNING = auto()
    SUCCEEDED = auto()
    FAILED = auto()
    UNREADABLE = auto()
    ABSENT = auto()
    PAGE = auto()
    """An HTML page, as for a login or during maintenance."""


def operation_state(body: bytes, notes: ResponseMetadata) -> tuple[OperationState, str]:
    """Return the operation state in a status response, and the service's name for a failure."""
    plain = decompress_body(body, notes.coding, READ_BYTES_MAX) if notes.coding and body else body
    if plain is None:
        return OperationState.UNREADABLE, ""
    text = decode_body(plain, notes.charset)
    if _PAGE.search(text, 0, _PAGE_START_CHARS) and text.lstrip().startswith("<"):
        return OperationState.PAGE, ""
    if not text.lstrip().startswith("{"):
        return OperationState.ABSENT, ""
    try:
        states = list(_states(msgspec.json.decode(text)))
    except msgspec.DecodeError, RecursionError:
        return OperationState.UNREADABLE, ""
    if not states:
        return OperationState.ABSENT, ""
    # A response can have several state fields. One failure decides, but a success needs them all.
    for state in states:
        if _normalized(state) in FAILURE_WORDS:
            return OperationState.FAILED, state
    if all(_normalized(state) in SUCCESS_WORDS for state in states):
        return OperationState.SUCCEEDED, ""
    return OperationState.RUNNING, ""


def _states(document: dict[str, Any]) -> Iterator[str]:
    """Yield every state in a status document, with "" for a state that is not a string."""
    for name, value in document.items():
        if _normalized(name) in FIELDS:
            if isinstance(value, str):
                yield value[:WORD_MAX]
            else:
                yield from (list(_states(value)) if isinstance(value, dict) else []) or [""]
        elif name == "properties" and isinstance(value, dict):  # Azure Resource Manager
            if isinstance(state := value.get("provisioningState"), str):
                yield state[:WORD_MAX]
        elif name == "done" and isinstance(value, bool):  # Google's long-running operations
            yield ("error" if document.get("error") else "done") if value else "running"


def _normalized(word: str) -> str:
    return _SEPARATORS.sub("", word).lower()
