"""Compares the methods, paths, headers and bodies of two captured requests."""

from __future__ import annotations

import json
from typing import Any, Final

from analytics.replay.diff import find_differences
from app.features.webhook_studio.capture import Capture, display_headers, text_of
from app.features.webhook_studio.schemas import CaptureDifference
from engine.model.credentials.redaction import redacted_body, redacted_url

DIFFERENCES_MAX: Final = 1_000


def compare(left: Capture, right: Capture, *, revealed: bool) -> list[CaptureDifference]:
    """Return each field that differs between two captured requests, with both values.

    A value is null if that capture lacks the field.
    """
    left_fields, right_fields = (
        _comparable_fields(capture, revealed=revealed) for capture in (left, right)
    )
    differences: list[CaptureDifference] = [
        {
            "field": difference.field,
            "left": _restore_lists(difference.left),
            "right": _restore_lists(difference.right),
        }
        for difference in find_differences("", left_fields, right_fields, 0)
    ]
    if left.body != right.body and not any(
        difference["field"].startswith("body") for difference in differences
    ):
        descriptions = [
            f"{len(capture.body):,} bytes, different but with equivalent content"
            for capture in (left, right)
        ]
        differences.append({"field": "body", "left": descriptions[0], "right": descriptions[1]})
    return differences[:DIFFERENCES_MAX]


def _comparable_fields(capture: Capture, *, revealed: bool) -> dict[str, Any]:
    headers: dict[str, str] = {}
    for name, text in display_headers(capture.headers, revealed):
        lowered = name.lower()
        headers[lowered] = f"{headers[lowered]}, {text}" if lowered in headers else text
    return {
        "method": capture.method,
        "path": capture.path if revealed else redacted_url(capture.path),
        "headers": headers,
        "body": _parse_body(capture.body, revealed=revealed),
    }


def _parse_body(body: bytes, *, revealed: bool) -> Any:
    """Parse a body for comparison: JSON into values, and multi-line text into lines."""
    text = text_of(body)
    if text is None:
        return f"{len(body):,} bytes: {body[:64].hex(' ')}"
    visible_text = text if revealed else redacted_body(text)
    try:
        return _index_lists(json.loads(visible_text))
    except ValueError, RecursionError:
        return (
            dict(enumerate(visible_text.splitlines(), 1)) if "\n" in visible_text else visible_text
        )


class _IndexedList(dict[str, Any]):
    """A list stored as a dict by index, so that it is compared item by item."""


def _restore_lists(value: Any) -> Any:
    """Convert each `_IndexedList` in a value back into an ordinary list."""
    if isinstance(value, _IndexedList):
        return [_restore_lists(item) for item in value.values()]
    if isinstance(value, dict):
        return {name: _restore_lists(item) for name, item in value.items()}
    return value


def _index_lists(value: Any) -> Any:
    if isinstance(value, list):
        return _IndexedList((str(index), _index_lists(item)) for index, item in enumerate(value))
    if isinstance(value, dict):
        return {name: _index_lists(item) for name, item in value.items()}
    return value
