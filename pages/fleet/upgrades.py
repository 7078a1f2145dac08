"""Fleet page section that shows which clusters can be upgraded now, and which must wait."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console, show_error
from app.console.table import Cell, badge, static_table
from app.console.widgets.format import plain

COLORS: Final = {"next": "blue", "proving": "yellow", "waits": "gray", "done": "green"}
LABELS: Final = {
    "next": "upgrade now",
    "proving": "under observation",
    "waits": "waiting",
    "done": "upgraded",
}


def upgrades(console: Console) -> None:
    """Show the order in which to upgrade the clusters to the version that the user enters."""
    target_version = st.text_input(
        "Upgrade to version",
        key="version",
        bind="query-params",
        placeholder="this cluster's version",
    )
    try:
        order = console.client.fleet.upgrade_order(version=target_version.strip() or None)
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
        st.markdown(f"Upgrade these clusters to **{version}** next: **{names}**")
    else:
        st.markdown(f"No cluster can be upgraded to **{version}** right now.")
    clusters = order["clusters"]
    values: dict[str, Sequence[Cell]] = {
        "wave": [cluster["wave"] for cluster in clusters],
        "cluster": [cluster["cluster"] for cluster in clusters],
        "version": [cluster["version"] for cluster in clusters],
        "state": [
            badge(LABELS[cluster["state"]], COLORS[cluster["state"]]) for cluster in clusters
        ],
        "reason": [cluster["why"] for cluster in clusters],
    }
    static_table(values, key="fleet_order", noun="cluster", wrapped=("reason",))
