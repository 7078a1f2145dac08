"""The Stack tab of a run: the frames in which its Python code failed, with their variables."""

from __future__ import annotations

from collections import Counter
from html import escape
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.format import code_span, plain
from engine.core.english import counted
from pages.files.results import STYLE as RESULTS_STYLE
from pages.files.table import show_table

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COLUMNS: Final = (1, 3.2)
STYLE: Final = Path(__file__).with_suffix(".css")


def read_stack(console: Console, run: types.ExecutionDetail | None) -> list[types.StackException]:
    """Return the exceptions that a failed run with code has recorded."""
    if not (run and run.get("code") and run["status"] == "failed"):
        return []
    try:
        return console.client.executions.read_run_stack(run["id"])["exceptions"]
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:  # its files have been deleted
            raise
        return []


def run_stack(run: types.ExecutionDetail, exceptions: list[types.StackException]) -> None:
    """Show the frames, and the source and variables of the chosen one: at first, the innermost."""
    st.html(STYLE)
    st.html(RESULTS_STYLE)
    key = f"frame_of_{run['id']}"
    chosen = st.session_state.get(key, (0, len(exceptions[0]["frames"]) - 1))
    left, right = st.columns(COLUMNS, gap="medium")
    with left, st.container(gap=None, key="run_steps"):
        for number, exception in enumerate(exceptions):
            if number:
                st.caption(f"Caused by {plain(exception['type'])}")
            for index, frame in enumerate(exception["frames"]):
                _frame_button(frame, key, (number, index), is_chosen=(number, index) == chosen)
    with right:
        frame = exceptions[chosen[0]]["frames"][chosen[1]]
        _source(frame)
        _variables(frame["variables"])
        st.caption("To stop at this exception on your machine:")
        st.code(f"chronosctl run debug {run['id']}", language=None)


def _frame_button(
    frame: types.StackFrame, key: str, position: tuple[int, int], *, is_chosen: bool
) -> None:
    place = st.container(key="step_selected") if is_chosen else st
    place.button(
        f"{plain(frame['function'])} :gray[{plain(frame['file'])}:{frame['line']}]",
        key=f"select_frame_{position[0]}_{position[1]}",
        type="tertiary",
        width="stretch",
        on_click=st.session_state.update,
        args=({key: position},),
    )
    for package, count in Counter(frame["calls"]).items():
        st.caption(f"&nbsp; {counted(count, 'frame')} in {plain(package)}")


def _source(frame: types.StackFrame) -> None:
    rows = "".join(
        f'<div class="{"failed" if number == frame["line"] else ""}">'
        f"<span>{number}</span>{escape(text)}</div>"
        for number, text in enumerate(frame["source"], frame["first_line"])
    )
    label = escape(f"Source of {frame['file']}, which failed in line {frame['line']}")
    st.html(
        f'<div class="stack-source" tabindex="0" role="region" aria-label="{label}">{rows}</div>'
    )


def _variables(variables: list[types.StackVariable]) -> None:
    with st.container(gap="xsmall"):
        st.markdown("**Values**")
        if not variables:
            st.caption("None were recorded.")
        for variable in sorted(variables, key=lambda each: "table" in each):
            text, table = plain(variable["summary"]), variable.get("table")
            if table:
                rows, columns = table["row_count"], table["column_count"]
                text = f"{counted(rows, 'row')}, {counted(columns, 'column')}"
            st.markdown(f"{code_span(variable['name'])} :gray[{plain(variable['type'])}] {text}")
            if table:
                show_table(table["columns"], table["rows"], variable["name"])
