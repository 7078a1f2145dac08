"""Tables whose rows open a page."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any

import pandas as pd
import streamlit as st

from app.console.session import Console


def linked_table(
    console: Console,
    table: pd.DataFrame,
    page: str,
    ids: Sequence[str],
    *,
    key: str,
    alt: str,
    **options: Any,
) -> None:
    """Show a table, and open a row's page when the user clicks its first cell or selects it.

    The rows may have changed in the meantime, so a selection refers to the row that was shown when
    it was made.

    Args:
        console: the context of the current page run.
        table: the data to show.
        page: the page that a row opens.
        ids: the value of that page's `id` parameter for each row.
        key: the Streamlit key of the table.
        alt: a description of the table for screen readers.
        options: more arguments for `st.dataframe`.
    """
    links = dict.fromkeys(table.columns[:1], link_column(console, page, ids, key=key))
    options["column_config"] = links | options.get("column_config", {})
    st.dataframe(
        table,
        key=key,
        hide_index=True,
        on_select=partial(_store_selected_id, key, tuple(ids)),
        selection_mode="single-row",
        row_height=36,
        alt=alt,
        **options,
    )


def link_column(console: Console, page: str, ids: Sequence[str], *, key: str) -> Any:
    """Return the configuration of a table column whose cells open `page` with their row's ID.

    It uses buttons, because Streamlit's link column opens a new browser tab with a new session.
    A cell whose ID is empty opens nothing.
    """
    if chosen := st.session_state.pop(f"{key}_opened", None):
        console.go(page, id=chosen)
    return st.column_config.ButtonColumn(
        type="tertiary",
        alignment="left",
        key=f"{key}_link",
        on_click=partial(_store_clicked_id, key, tuple(ids)),
    )


def _store_clicked_id(key: str, ids: Sequence[str]) -> None:
    click = st.session_state[f"{key}_link"]
    if click and click["row"] < len(ids):
        st.session_state[f"{key}_opened"] = ids[click["row"]]


def _store_selected_id(key: str, ids: Sequence[str]) -> None:
    rows = st.session_state[key]["selection"]["rows"]
    if rows and rows[0] < len(ids):
        st.session_state[f"{key}_opened"] = ids[rows[0]]
