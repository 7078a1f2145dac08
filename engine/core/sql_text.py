"""Writes values into the text of SQL queries, for the cases that cannot use a parameter."""

from __future__ import annotations

import orjson


def quote_literal(text: str) -> str:
    """Return text as a SQL string literal."""
    return "'" + text.replace("'", "''") + "'"


def tag_condition(key: str, value: str | None) -> str:
    """Return the condition that the column `tags` has a tag, with any value if it is None."""
    if value is None:
        return f"list_contains(json_keys(tags), {quote_literal(key)})"
    return f"json_contains(tags, {quote_literal(orjson.dumps({key: value}).decode())})"
