"""Stores a table's selected row in the URL, so that it survives reloads and can be linked.

The URL is the source of truth, and the table's selection follows it. The URL is written only when
the user selects a row, so that the Back button works, and it refers to the rows that the user saw.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Literal, TypedDict

import streamlit as st


class RowSelectionArguments(TypedDict):
    """`st.dataframe` arguments for a table in which one row can be selected."""

    key: str
    on_select: Callable[[], None]
    selection_mode: Literal["single-row"]


def url_row_selection(
    name: str, rows: Sequence[str], key: str, *forgotten: str
) -> RowSelectionArguments:
    """Return the `st.dataframe` arguments that tie a table's selected row to the URL.

    Example: `st.dataframe(table, **choosing("risk", ids, "risks"))`.

    Args:
        name: the name of the URL parameter.
        rows: the parameter's value for each row.
        key: the Streamlit key of the table.
        forgotten: other URL parameters to remove when another row is selected.
    """
    chosen = st.query_params.get(name)
    ticked = [rows.index(chosen)] if chosen in rows else []
    if ticked != _selected_rows(key):
        st.session_state[key] = {"selection": {"rows": ticked}}
    remember = partial(_store_selection, name, tuple(rows), key, forgotten)
    return {"key": key, "on_select": remember, "selection_mode": "single-row"}


def _selected_rows(key: str) -> list[int]:
    state = st.session_state.get(key)
    return list(state["selection"]["rows"]) if state else []


def _store_selection(name: str, rows: Sequence[str], key: str, forgotten: Sequence[str]) -> None:
    """Write the selected row to the URL, with as few changes as possible.

    Each change of the URL adds an entry to the browser's history.
    """
    ticked = _selected_rows(key)
    for parameter in forgotten if ticked else (name, *forgotten):
        st.query_params.pop(parameter, None)
    for index in ticked:
        st.query_params[name] = rows[index]
