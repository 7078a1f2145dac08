"""The types of history rows, and the conversion of values to valid UTF-8 text and JSON."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, TypeAlias

import orjson

from engine.core.ids import Instant

Row: TypeAlias = tuple[Any, ...]
Rows: TypeAlias = dict[str, list[Row]]
"""History rows by table name, each in the column order of the table's schema."""


def make_row(head: tuple[int, Instant], position: int, values: Iterable[object]) -> Row:
    """Build a row of a low-volume table, with valid UTF-8 text and collections as JSON."""
    return (
        head[0],
        position,
        head[1],
        *(
            clean_text(value)
            if isinstance(value, str)
            else to_json(value)
            if isinstance(value, dict | list | tuple)
            else value
            for value in values
        ),
    )


def clean_text(text: str) -> str:
    """Replace lone surrogates in a text, which cannot be UTF-8 and would stop the history."""
    if text.isascii():
        return text
    return text.encode("utf-8", "replace").decode()


def to_json(value: object) -> str:
    try:
        return orjson.dumps(value).decode()
    except orjson.JSONEncodeError:  # a lone surrogate in a user's text
        return orjson.dumps(_cleaned(value), default=str).decode()


def _cleaned(value: object) -> object:
    if isinstance(value, str):
        return clean_text(value)
    if isinstance(value, dict):
        return {clean_text(str(key)): _cleaned(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_cleaned(item) for item in value]
    return value
