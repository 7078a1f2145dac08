"""Fleet page section that shows each cluster's health and links to its console."""

from __future__ import annotations

from collections.abc import Sequence
from operator import itemgetter
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console, show_error
from app.console.table import Column, Link, badge, lines, table, text, when
from app.console.widgets.format import clock, percent, plain, status_badge
from app.console.widgets.layout import empty_state, section, unreachable
from app.console.widgets.states import show_health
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
    states = [(LABELS[cluster["state"]], COLORS[cluster["state"]]) for cluster in fleet]
    show_health("cluster", states, key="fleet")
    unhealthy = [cluster for cluster in fleet if cluster["why"]]
    for cluster in unhealthy[:NOTICES_MAX]:
        _notice(console, cluster)
    if len(unhealthy) > NOTICES_MAX:
        st.caption(f"See the table for {counted(len(unhealthy) - NOTICES_MAX, 'other')}.")
    chosen = st.query_params.get(CHOSEN, "")
    _table(console, fleet, chosen)
    if shown := next((cluster for cluster in fleet if cluster["cluster"] == chosen), None):
        _cluster_details(console, shown)


def _notice(console: Console, cluster: types.FleetCluster) -> None:
    """Show what is wrong with a cluster, and since when."""
    state = status_badge(LABELS[cluster["state"]], COLORS[cluster["state"]])
    since = f"since {clock(cluster['since'], console.zone)}"
    st.markdown(
        f"{state} **{plain(cluster['cluster'])}** {since}: {plain('; '.join(cluster['why']))}"
    )


def _table(console: Console, fleet: Sequence[types.FleetCluster], chosen: str) -> None:
    columns: list[Column[types.FleetCluster]] = [
        Column(
            "Cluster",
            lambda row: lines(
                text(row["cluster"], Link("", {CHOSEN: row["cluster"]})),
                ", ".join(map("=".join, row["labels"].items())),
            ),
            order=itemgetter("cluster"),
        ),
        Column(
            "State",
            lambda row: badge(LABELS[row["state"]], COLORS[row["state"]]),
            order=itemgetter("state"),
        ),
        Column("Version", itemgetter("version"), is_minor=True),
        Column("Nodes", _nodes, is_minor=True),
        Column("Jobs", itemgetter("jobs"), order=itemgetter("jobs"), style="number", is_minor=True),
        Column(
            "Running",
            itemgetter("running"),
            order=itemgetter("running"),
            style="number",
            is_minor=True,
        ),
        Column("Failed (24 h)", itemgetter("failed"), order=itemgetter("failed"), style="number"),
        Column(
            "Success rate",
            lambda row: percent(row["success_rate"]),
            order=itemgetter("success_rate"),
            style="number",
            is_minor=True,
        ),
        Column(
            "Last seen",
            lambda row: when(row["seen_at"], console.zone),
            order=itemgetter("seen_at"),
            is_minor=True,
        ),
    ]
    table(
        console,
        fleet,
        columns,
        key="fleet_table",
        noun="cluster",
        identify=itemgetter("cluster", "cluster"),
        current=chosen,
    )


def _nodes(cluster: types.FleetCluster) -> str | None:
    return f"{cluster['nodes_up']} of {cluster['nodes']}" if cluster["nodes"] else None


def _cluster_details(console: Console, cluster: types.FleetCluster) -> None:
    """Show a cluster's details, with links to its own console."""
    url, name = cluster["console"].rstrip("/"), cluster["cluster"]
    with section(plain(name), cluster["version"] or "", key="fleet_cluster"):
        for reason in cluster["why"]:
            st.markdown(f":red[{plain(reason)}]")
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
