"""Fleet page section for baselines, the sets of documents enforced on several clusters.

It shows each cluster's sync status, and what a push would change.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.table import Cell, badge, static_table
from app.console.widgets.format import clock, plain, status_badge
from app.console.widgets.layout import confirm_button, empty_state, section

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PLAN: Final = "baseline_planned"
COLORS: Final = {
    "failing": "red",
    "drifted": "orange",
    "unknown": "gray",
    "waiting": "yellow",
    "unpushed": "blue",
    "synced": "green",
}


def baselines(console: Console) -> None:
    """Show the selected baseline, a set of documents enforced on several clusters.

    Its clusters are listed and, on request, what pushing it to them would change.
    """
    names = [baseline["name"] for baseline in console.client.baselines.list()]
    if not names:
        empty_state(
            "No baselines yet",
            "A baseline is a set of documents, such as policies and jobs, that is "
            "enforced on several clusters.",
            key="baselines",
        )
        return
    name = st.selectbox("Baseline", names, key="baseline", bind="query-params")
    status = console.client.baselines.status(name)
    st.caption(_summary(status))
    _clusters(console, status)
    with st.container(horizontal=True):
        if st.button("Preview push", icon=":material/difference:"):
            with st.spinner("Querying each cluster"):
                st.session_state[PLAN] = console.client.baselines.plan(name)
        console.link("Edit baseline", "resources", id=f"baseline/{name}")
    if st.session_state.get(PLAN, {}).get("baseline") == name:
        _plan(console, name)


def _summary(status: types.BaselineStatus) -> str:
    version = status.get("pushed_version")
    if version is None:
        return (
            "Pushed." if status["is_pushed"] else "This baseline is not enforced until you push it."
        )
    pending = "" if status["is_pushed"] else " The baseline or its clusters have changed since."
    return f"The last pushed version is {version}.{pending}"


def _clusters(console: Console, status: types.BaselineStatus) -> None:
    clusters = status["clusters"]
    if not clusters:
        st.caption("No cluster has the labels that this baseline selects.")
        return
    values: dict[str, Sequence[Cell]] = {
        "state": [
            badge(cluster["state"], COLORS.get(cluster["state"], "gray")) for cluster in clusters
        ],
        "cluster": [cluster["cluster"] for cluster in clusters],
        "checked": [clock(cluster.get("checked_at"), console.zone) for cluster in clusters],
        "differences": [", ".join(cluster["drifted"]) for cluster in clusters],
    }
    static_table(values, key="fleet_baseline", noun="cluster", wrapped=("differences",))
    for cluster in clusters:
        if cluster["why"]:  # shown below the table, because a cell would truncate it
            st.markdown(f"**{plain(cluster['cluster'])}**: {plain(cluster['why'])}")


def _plan(console: Console, name: str) -> None:
    """Show what pushing a configuration baseline would change on each cluster, and its button."""
    # A click reruns the page. It must push the plan that was shown, not a newer one.
    plan: types.BaselinePlan = st.session_state[PLAN]

    def push() -> None:
        version, plan_id = plan["version"], plan.get("plan_id")
        done = console.carry_out(
            f"push_{name}_{version}_{plan_id}",
            lambda key: console.client.baselines.push(
                name, {"version": version, "plan_id": plan_id}, idempotency_key=key
            ),
            "Pushed",
        )
        if done is not None:
            del st.session_state[PLAN]
            st.rerun()

    with section("Preview", f"what pushing {plain(name)} would change", key="baseline_plan"):
        for cluster_plan in plan["clusters"]:
            changes = [
                f"{change['result']} {change['resource']}" for change in cluster_plan["changes"]
            ]
            summary = cluster_plan["error"] or ", ".join(changes) or "no changes"
            badge = (
                status_badge("refused", "red")
                if cluster_plan.get("refused")
                else status_badge("unknown", "gray")
            )
            cluster = plain(cluster_plan["cluster"])
            st.markdown(
                f"- **{cluster}**: {badge if cluster_plan['error'] else ''} {plain(summary)}"
            )
        if console.may("baseline:update"):
            effect = "This version will be enforced on these clusters until the next push."
            confirm_button("Push", "push", effect, push, ":material/publish:")
