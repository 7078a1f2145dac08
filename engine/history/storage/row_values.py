"""The types of history rows, and the conversion of values to JSON."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import orjson

from engine.core.ids import Instant

type Row = tuple[Any, ...]
type Rows = dict[str, list[Row]]
"""History rows by table name, each in the column order of the table's schema."""


def make_row(head: tuple[int, Instant], position: int, values: Iterable[object]) -> Row:
    """Build a row of a low-volume table, with collections as JSON."""
    return (
        head[0],
        position,
        head[1],
        *(to_json(value) if isinstance(value, dict | list | tuple) else value for value in values),
    )


def to_json(value: object) -> str:
    try:
        return orjson.dumps(value).decode()
    except orjson.JSONEncodeError:  # a lone surrogate in a user's text
        return orjson.dumps(_cleaned(value), default=str).decode()


def _cleaned(value: object) -> object:
    if isinstance(value, str):
        return value.encode(errors="replace").decode()
    if isinstance(value, dict):
        return {_cleaned(str(key)): _cleaned(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_cleaned(item) for item in value]
    return value
