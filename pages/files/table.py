"""Shows the first rows of a table that the node has read, with the type of each column."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping, Sequence
from html import escape
from typing import Any, Final

import streamlit as st

from engine.core.english import counted

COLUMNS_MAX: Final = 100
CELL_CHARS_MAX: Final = 200
DECIMALS_MAX: Final = 4
_NUMBER_TYPE: Final = re.compile(r"(?i)(u?int|float)\d+")
"""The types of a data frame's numbers, which a recorded frame has as text."""
_FIXED_POINT_RANGE: Final = (1e-3, 1e15)


def show_table(
    columns: Sequence[Mapping[str, Any]], rows: Sequence[Sequence[Any]], name: str
) -> None:
    """Show rows in a box that scrolls."""
    st.html(table_html(columns, rows, name))
    if len(columns) > COLUMNS_MAX:
        st.caption(f"These are the first {COLUMNS_MAX} of {len(columns):,} columns.")


def table_html(
    columns: Sequence[Mapping[str, Any]],
    rows: Sequence[Sequence[Any]],
    name: str,
    new_columns: Collection[str] = (),
) -> str:
    """Return the HTML of a table's first columns. The `new_columns` are marked."""
    head, cells = "", []
    for index, column in enumerate(columns[:COLUMNS_MAX]):
        values = [row[index] for row in rows]
        is_text = any(isinstance(value, str | list | dict) for value in values)
        is_number = not is_text or _NUMBER_TYPE.fullmatch(column["type"])
        align = "number" if is_number else ""
        kind = escape(column["type"].lower()[:CELL_CHARS_MAX])
        style = align
        if column["name"] in new_columns:
            style, kind = f"{align} new".strip(), f"{kind} · new"
        head += (
            f'<th scope="col"{_class(style)}>{escape(column["name"])} <small>{kind}</small></th>'
        )
        cells.append([f"<td{_class(align)}>{escape(text)}</td>" for text in format_column(values)])
    body = "".join(f"<tr>{''.join(row)}</tr>" for row in zip(*cells, strict=True))
    return (
        f'<div class="result-table" tabindex="0" role="region" aria-label="{escape(name)}">'
        f"<table><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table></div>"
    )


def _class(names: str) -> str:
    return f' class="{names}"' if names else ""


def describe_rows(shown: int, total: int | None) -> str:
    """Say how many rows a table has, and how many are shown. The node may not know the total.

    >>> describe_rows(24, 24), describe_rows(50, 1200), describe_rows(50, None)
    ('24 rows', 'first 50 of 1,200 rows', 'first 50 rows')
    """
    if total is None:
        return f"first {counted(shown, 'row')}"
    return counted(total, "row") if shown == total else f"first {shown} of {counted(total, 'row')}"


def format_column(values: Sequence[Any]) -> list[str]:
    """Format a column's values, with the same number of decimals for all of its fractions.

    Integers get no separators, because they are often years or IDs.

    >>> format_column([1893.4, 3120.75, 1e-9, None]), format_column([2027, True, ["a"]])
    (['1,893.40', '3,120.75', '1e-09', '–'], ['2027', 'true', '["a"]'])
    """
    low, high = _FIXED_POINT_RANGE
    fixed = {v for v in values if isinstance(v, float) and (v == 0 or low <= abs(v) < high)}
    fractions = (f"{value:.{DECIMALS_MAX}f}".rstrip("0").partition(".")[2] for value in fixed)
    decimals = max(map(len, fractions), default=0)

    def format_value(value: Any) -> str:
        if value is None:
            return "–"
        if isinstance(value, float):
            return f"{value:,.{decimals}f}" if value in fixed else f"{value:g}"
        text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
        return text if len(text) <= CELL_CHARS_MAX else f"{text[:CELL_CHARS_MAX]}…"

    return [*map(format_value, values)]
