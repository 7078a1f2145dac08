"""Shows a frame in which a run's Python code failed: its source and its variables."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from html import escape
from pathlib import Path
from typing import Final

import streamlit as st
from pygments.lexers.python import PythonLexer

from engine.core.english import counted
from engine.model.runs.stack import StackFrame, StackVariable
from pages.files.results import STYLE as RESULTS_STYLE
from pages.files.table import table_html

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
    calls = (f"{counted(count, 'frame')} in {name}" for name, count in Counter(frame.calls).items())
    then = f"Then {', '.join(calls)}" if frame.calls else ""
    _source(frame, then)
    variables = sorted(frame.variables, key=lambda variable: variable.table is not None)
    tables = [variable for variable in variables if variable.table]
    rows = (
        _variable(variable, new_columns, is_open=variable in tables[-1:]) for variable in variables
    )
    listed = "".join(rows) or "<div><span>None were recorded.</span></div>"
    st.html(f'<div class="stack-values"><b>Values</b>{listed}</div>')


def _variable(variable: StackVariable, new_columns: Collection[str], *, is_open: bool) -> str:
    """Return the HTML of a variable's row. A table is below its row, which folds it."""
    name = f"<code>{escape(variable.name)}</code> <span>{escape(variable.type)}</span>"
    if not (table := variable.table):
        return f"<div>{name} {escape(variable.summary)}</div>"
    size = f"{counted(table.row_count, 'row')}, {counted(table.column_count, 'column')}"
    columns = [{"name": column.name, "type": column.type} for column in table.columns]
    rows = [row for row in table.rows if len(row) == len(columns)]  # a file is untrusted
    html = table_html(columns, rows, variable.name, new_columns)
    return f"<details{' open' * is_open}><summary>{name} {size}</summary>{html}</details>"


def _source(frame: StackFrame, note: str) -> None:
    rows = "".join(
        f'<div class="{"failed" if number == frame.line else ""}">'
        f'<span class="number">{number}</span>{html}</div>'
        for number, html in enumerate(_highlighted(frame.source), frame.first_line)
    )
    if note:
        rows += f'<div class="note"><span class="number"></span>{escape(note)}</div>'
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
