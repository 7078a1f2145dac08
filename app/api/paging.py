"""Cursor-based pagination of in-memory lists."""

from __future__ import annotations

import base64
import binascii
from bisect import bisect_right
from collections.abc import Callable, Iterable
from typing import Any

import orjson

from app.api.problems import invalid

Part = str | int | float


def page_of[T](
    items: Iterable[T],
    key: Callable[[T], tuple[Part, ...]],
    limit: int,
    cursor: str | None,
    offset: int = 0,
) -> tuple[list[T], str | None]:
    """Return one page of items in ascending key order, and the cursor of the next page.

    The page starts after `cursor`, or after `offset` items. Keys must be unique. With a cursor,
    items that are added or removed between pages do not shift the others.

    Raises:
        InvalidDocument: the cursor did not come from an earlier page of the same list.
    """
    rows = sorted(((key(item), item) for item in items), key=lambda row: row[0])
    keys = [row[0] for row in rows]
    begin = offset
    if cursor is not None:
        kinds = tuple(type(part) for part in keys[0]) if keys else None
        begin = bisect_right(keys, decode_cursor(cursor, kinds))
    page = rows[begin : begin + limit]
    has_more = begin + limit < len(rows)
    return [item for _, item in page], encode_cursor(*page[-1][0]) if has_more and page else None


def encode_cursor(*parts: Part) -> str:
    """Encode a position in a list as an opaque cursor."""
    return base64.urlsafe_b64encode(orjson.dumps(parts)).decode().rstrip("=")


def decode_cursor(text: str, kinds: tuple[type, ...] | None) -> tuple[Any, ...]:
    """Decode a cursor. `kinds` is None for an empty list, which accepts any cursor.

    Raises:
        InvalidDocument: the cursor did not come from an earlier page of the same list.
    """
    try:
        parts = orjson.loads(base64.urlsafe_b64decode(text.encode() + b"=" * (-len(text) % 4)))
    except binascii.Error, ValueError:
        parts = None
    if not isinstance(parts, list) or (
        kinds is not None and tuple(type(part) for part in parts) != kinds
    ):
        raise invalid(
            "cursor", "is not a cursor of this list", "use next_cursor from the previous page"
        )
    return tuple(parts)
