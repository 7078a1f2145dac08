"""Fleet page section that shows each cluster's health and links to its console."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console, show_error
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import card, empty_state, unreachable
from app.console.widgets.row_selection import url_row_selection
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CHOSEN: Final = "cluster"
REFRESH_INTERVAL: Final = "5s"
COLORS: Final = {"unreachable": "red", "ailing": "orange", "new": "blue", "healthy": "green"}
LABELS: Final = {state: state for state in COLORS} | {"ailing": "unhealthy"}
NOTICES_MAX: Final = 10


@st.fragment(run_every=REFRESH_INTERVAL, key="fleet_live")
def clusters(console: Console) -> None:
    """Show all clusters, unhealthy ones first, and the details of the selected cluster."""
    try:
        fleet = console.client.fleet.show()["clusters"]
    except Unreachable as error:
        unreachable(error)
        return
    except ApiError as error:  # only the leader monitors the clusters, and there may be none
        show_error(error)
        return
    if not fleet:
        empty_state(
            "This cluster manages no other clusters",
            "Choose **New cluster** to see another cluster's health, jobs and failures here.",
            key="fleet",
        )
        return
    unhealthy = [cluster for cluster in fleet if cluster["why"]]
    for cluster in unhealthy[:NOTICES_MAX]:
        _notice(console, cluster)
    if len(unhealthy) > NOTICES_MAX:
        st.caption(f"See the table for {counted(len(unhealthy) - NOTICES_MAX, 'other')}.")
    names = _table(console, fleet)
    chosen = st.query_params.get(CHOSEN)
    if chosen in names:
        _cluster_details(console, fleet[names.index(chosen)])


def _notice(console: Console, cluster: types.FleetCluster) -> None:
    """Show what is wrong with a cluster, and since when."""
    badge = f":{COLORS[cluster['state']]}-badge[{LABELS[cluster['state']]}]"
    since = f"since {clock(cluster['since'], console.zone)}"
    st.markdown(
        f"{badge} **{plain(cluster['cluster'])}** {since}: {plain('; '.join(cluster['why']))}"
    )


def _table(console: Console, fleet: Sequence[types.FleetCluster]) -> list[str]:
    """Show a table with one row per cluster, and return the cluster names."""
    names = [cluster["cluster"] for cluster in fleet]
    table = pd.DataFrame(
        {
            "state": [[LABELS[cluster["state"]]] for cluster in fleet],
            "cluster": names,
            "labels": [[f"{k}={v}" for k, v in cluster["labels"].items()] for cluster in fleet],
            "version": [cluster["version"] for cluster in fleet],
            "nodes": [_nodes(cluster) for cluster in fleet],
            "jobs": [cluster["jobs"] for cluster in fleet],
            "running": [cluster["running"] for cluster in fleet],
            "failed (24 h)": [cluster["failed"] for cluster in fleet],
            "success rate": [cluster["success_rate"] for cluster in fleet],
            "last seen": [clock(cluster["seen_at"], console.zone) for cluster in fleet],
            "console": [cluster["console"] or None for cluster in fleet],
        }
    )
    st.dataframe(
        table,
        **url_row_selection(CHOSEN, names, "fleet_table"),
        hide_index=True,
        row_height=36,
        placeholder="–",
        alt=f"{counted(len(fleet), 'cluster')} with their state, version, jobs and failures",
        column_config={
            "state": st.column_config.MultiselectColumn(
                options=list(LABELS.values()), color=list(COLORS.values())
            ),
            "labels": st.column_config.ListColumn(),
            "success rate": st.column_config.NumberColumn(format="percent"),
            "console": st.column_config.LinkColumn(display_text="open"),
        },
    )
    return names


def _nodes(cluster: types.FleetCluster) -> str | None:
    return f"{cluster['nodes_up']} of {cluster['nodes']}" if cluster["nodes"] else None


def _cluster_details(console: Console, cluster: types.FleetCluster) -> None:
    """Show a cluster's details, with links to its own console."""
    url, name = cluster["console"].rstrip("/"), cluster["cluster"]
    with card(plain(name), cluster["version"] or "", key="fleet_cluster"):
        for text in cluster["why"]:
            st.markdown(f":red[{plain(text)}]")
        if cluster["failing"]:
            st.markdown("Failing jobs on this cluster:")
        for job in cluster["failing"]:
            label = plain(job)
            st.markdown(f"- [{label}]({url}/job?id={quote(job, safe='')})" if url else f"- {label}")
        row = st.container(horizontal=True)
        if url:
            row.link_button("Show jobs", f"{url}/jobs", icon=":material/list_alt:")
            row.link_button("Open console", url, icon=":material/open_in_new:")
        else:
            row.caption("Set this cluster's console URL to get links to it.")
        with row:
            console.link("Edit cluster", "resources", id=f"cluster/{name}")
