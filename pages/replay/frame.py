"""Shows a frame in which a run's Python code failed: its source and its variables."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from html import escape
from pathlib import Path
from typing import Final

import streamlit as st
from pygments.lexers.python import PythonLexer

from app.console.widgets.format import code_span, plain
from engine.core.english import counted
from engine.model.runs.stack import StackFrame, StackTable
from pages.files.results import STYLE as RESULTS_STYLE
from pages.files.table import show_table

STYLE: Final = Path(__file__).with_suffix(".css")
_TOKEN_CLASSES: Final = {
    "Token.Keyword": "keyword",
    "Token.Operator.Word": "keyword",
    "Token.Literal.String": "string",
    "Token.Comment": "comment",
}
"""The CSS classes for Pygments' kinds of token, which include the kinds below them."""


def show_frame(frame: StackFrame, new_columns: Collection[str]) -> None:
    """Show a frame. In its tables, the columns that the last success did not have stand out."""
    st.html(STYLE)
    st.html(RESULTS_STYLE)
    _source(frame)
    if calls := Counter(frame.calls):
        counts = (f"{counted(count, 'frame')} in {plain(name)}" for name, count in calls.items())
        st.caption(f"Then {', '.join(counts)}")
    with st.container(gap="xsmall"):
        st.markdown("**Values**")
        if not frame.variables:
            st.caption("None were recorded.")
        for variable in sorted(frame.variables, key=lambda each: each.table is not None):
            text, table = plain(variable.summary), variable.table
            if table:
                text = f"{counted(table.row_count, 'row')}, {counted(table.column_count, 'column')}"
            st.markdown(f"{code_span(variable.name)} :gray[{plain(variable.type)}] {text}")
            if table:
                _table(variable.name, table, new_columns)


def _source(frame: StackFrame) -> None:
    rows = "".join(
        f'<div class="{"failed" if number == frame.line else ""}">'
        f'<span class="number">{number}</span>{html}</div>'
        for number, html in enumerate(_highlighted(frame.source), frame.first_line)
    )
    label = escape(f"Source of {frame.file}, which failed in line {frame.line}")
    st.html(
        f'<div class="stack-source" tabindex="0" role="region" aria-label="{label}">{rows}</div>'
    )


def _highlighted(source: Sequence[str]) -> list[str]:
    """Return each line of Python as HTML. A string can span several lines."""
    lines = [""]
    for _, token, text in PythonLexer().get_tokens_unprocessed("\n".join(source)):
        styles = (name for kind, name in _TOKEN_CLASSES.items() if str(token).startswith(kind))
        style = next(styles, "")
        first, *others = (
            f'<span class="{style}">{escape(part)}</span>' if style else escape(part)
            for part in text.split("\n")
        )
        lines[-1] += first
        lines += others
    return lines if source else []


def _table(name: str, table: StackTable, new_columns: Collection[str]) -> None:
    columns = [{"name": column.name, "type": column.type} for column in table.columns]
    rows = [row for row in table.rows if len(row) == len(columns)]  # a file is untrusted
    show_table(columns, rows, name, new_columns)
