"""Shows the first rows of a table that the node has read, with the type of each column."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping, Sequence
from html import escape
from typing import Any, Final

import streamlit as st

from engine.core.english import counted

COLUMNS_MAX: Final = 100
CELL_CHARS_MAX: Final = 200
DECIMALS_MAX: Final = 4
_FIXED_POINT_RANGE: Final = (1e-3, 1e15)


def show_table(
    columns: Sequence[Mapping[str, Any]],
    rows: Sequence[Sequence[Any]],
    name: str,
    new_columns: Collection[str] = (),
) -> None:
    """Show rows in a box that scrolls. The `new_columns` are marked."""
    head, cells = "", []
    for index, column in enumerate(columns[:COLUMNS_MAX]):
        values = [row[index] for row in rows]
        is_text = any(isinstance(value, str | list | dict) for value in values)
        align = "" if is_text else ' class="number"'
        kind = escape(column["type"].lower()[:CELL_CHARS_MAX])
        style = align
        if column["name"] in new_columns:
            style, kind = ' class="new"', f"{kind} · new"
        head += f'<th scope="col"{style}>{escape(column["name"])} <small>{kind}</small></th>'
        cells.append([f"<td{align}>{escape(text)}</td>" for text in format_column(values)])
    body = "".join(f"<tr>{''.join(row)}</tr>" for row in zip(*cells, strict=True))
    st.html(
        f'<div class="result-table" tabindex="0" role="region" aria-label="{escape(name)}">'
        f"<table><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table></div>"
    )
    if len(columns) > COLUMNS_MAX:
        st.caption(f"These are the first {COLUMNS_MAX} of {len(columns):,} columns.")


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
