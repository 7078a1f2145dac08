"""A table of resources with their states, in which the user selects one row."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, TypeVar

import pandas as pd
import streamlit as st

from app.console.widgets.row_selection import url_row_selection

S = TypeVar("S", bound=Mapping[str, Any])


def select_status(
    kind: str,
    statuses: Sequence[S],
    columns: Mapping[str, Sequence[Any]],
    colors: Mapping[str, str],
    about: str,
    *,
    labels: Mapping[str, str] | None = None,
) -> S:
    """Show a table of resources' state, name, `columns` and error; return the selected one."""
    names = [status[kind] for status in statuses]
    table = {"state": [status["state"] for status in statuses], kind: names, **columns}
    if "fault" in statuses[0]:
        table["why"] = [status["fault"] for status in statuses]
    chosen = select_from_state_table(kind, table, colors, about, labels=labels)
    return statuses[names.index(chosen)]


def select_from_state_table(
    kind: str,
    columns: Mapping[str, Sequence[Any]],
    colors: Mapping[str, str],
    about: str,
    *,
    labels: Mapping[str, str] | None = None,
) -> str:
    """Show a table of resource states; return the name in the selected row, or else the first.

    Args:
        kind: the column that holds the names, which is also the URL parameter.
        columns: the columns by title. Each row of `state` is a key of `colors`, or "".
        colors: the colour for each state.
        about: a description of the table for screen readers.
        labels: the text to show for states whose names in the API are not self-explanatory.
    """
    names: list[str] = list(columns[kind])
    labels = labels or {}
    states = [[labels.get(state, state)] if state else [] for state in columns["state"]]
    st.dataframe(
        pd.DataFrame({**columns, "state": states}),
        **url_row_selection(kind, names, f"{kind}_table"),
        hide_index=True,
        row_height=36,
        alt=f"{len(names)} {about}",
        column_config={
            "state": st.column_config.MultiselectColumn(
                options=[labels.get(state, state) for state in colors], color=list(colors.values())
            ),
            kind: "name",
            "why": "reason",
        },
    )
    chosen = st.query_params.get(kind, names[0])
    return chosen if chosen in names else names[0]
