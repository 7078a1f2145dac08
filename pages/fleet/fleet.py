"""Console page for the fleet of other clusters that this cluster manages."""

from __future__ import annotations

from typing import Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.layout import header, view_tabs
from app.console.widgets.resource_form import new_resource_button
from pages.fleet.baselines import baselines
from pages.fleet.clusters import clusters
from pages.fleet.upgrades import upgrades

PAGE = Page(
    "Fleet",
    ":material/lan:",
    11,
    "Settings",
    needs="cluster:read",
    keywords="clusters members regions control plane versions upgrade order baselines",
    kinds=("cluster", "baseline"),
)
CLUSTERS: Final = "Clusters"
UPGRADES: Final = "Upgrades"
BASELINES: Final = "Baselines"
NEW: Final = {CLUSTERS: ("cluster", "New cluster"), BASELINES: ("baseline", "New baseline")}


def render(console: Console) -> None:
    with header("Fleet", f"other clusters and their health · {console.times}"):
        actions = st.container(width="content")
    views = (
        [CLUSTERS, UPGRADES, BASELINES] if console.may("baseline:read") else [CLUSTERS, UPGRADES]
    )
    view, tab = view_tabs(views, key="fleet_view")
    if view in NEW:
        with actions:
            new_resource_button(console, *NEW[view], is_primary=True)
    with tab:
        if view == UPGRADES:
            upgrades(console)
        elif view == BASELINES:
            baselines(console)
        else:
            clusters(console)
