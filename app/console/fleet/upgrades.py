"""In which order clusters are upgraded: who may be now, and what the others wait for."""

from __future__ import annotations

from typing import Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console, show_error
from app.console.widgets.format import counted, plain

COLORS: Final = {"next": "blue", "proving": "yellow", "waits": "gray", "done": "green"}


def upgrades(console: Console) -> None:
    """The order, for a version that somebody names."""
    wanted = st.text_input(
        "Version", key="version", bind="query-params", placeholder="that of this cluster"
    )
    try:
        order = console.client.upgrade_order(wanted.strip() or None)
    except ApiError as error:
        show_error(error)
        return
    version = plain(order["version"])
    if not order["clusters"]:
        st.caption("The fleet has no clusters.")
        return
    if order["done"]:
        st.markdown(f"All clusters are healthy on **{version}** or later.")
    elif order["next"]:
        names = ", ".join(map(plain, order["next"]))
        st.markdown(f"To be upgraded to **{version}** next: **{names}**")
    else:
        st.markdown(f"On the way to **{version}**, no cluster may be upgraded now.")
    found = order["clusters"]
    table = pd.DataFrame(
        {
            "wave": [one["wave"] for one in found],
            "cluster": [one["cluster"] for one in found],
            "version": [one["version"] for one in found],
            "state": [[one["state"]] for one in found],
            "why": [one["why"] for one in found],
        }
    )
    st.dataframe(
        table,
        key="fleet_order",
        hide_index=True,
        row_height=36,
        placeholder="–",
        alt=f"{counted(len(found), 'cluster')} in the order of their upgrade",
        column_config={
            "state": st.column_config.MultiselectColumn(
                options=list(COLORS), color=list(COLORS.values())
            )
        },
    )
