"""Baselines: what clusters have in common, what pushing one would change, and who keeps to it."""

from __future__ import annotations

from typing import Any, Final

import pandas as pd
import streamlit as st

from app.console.session import Console
from app.console.widgets.format import clock, counted, plain
from app.console.widgets.layout import card, confirmed, empty_state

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
    """One of them, with its clusters; and its plan, once somebody asks for it."""
    names = [one["name"] for one in console.client.resources("baselines")]
    if not names:
        empty_state(
            "Clusters have nothing in common yet",
            "A baseline has documents, such as policies and jobs, that all of them keep to.",
            key="baselines",
        )
        return
    name = st.selectbox("Baseline", names, key="baseline", bind="query-params")
    status = console.client.baseline_status(name)
    st.caption(_summary(status))
    _clusters(console, status)
    with st.container(horizontal=True):
        if st.button("Plan", icon=":material/difference:"):
            with st.spinner("Asking each cluster"):
                st.session_state[PLAN] = console.client.baseline_plan(name)
        console.link("Edit it", "resources", id=f"baseline/{name}")
    if st.session_state.get(PLAN, {}).get("baseline") == name:
        _plan(console, name)


def _summary(status: dict[str, Any]) -> str:
    version = status.get("pushed_version")  # an older node does not report it
    if version is None:
        return "Pushed." if status["is_pushed"] else "Nothing is enforced until it is pushed."
    pending = "" if status["is_pushed"] else " The baseline or its clusters have changed since."
    return f"Version {version} was pushed last.{pending}"


def _clusters(console: Console, status: dict[str, Any]) -> None:
    found = status["clusters"]
    if not found:
        st.caption("No cluster has the labels that it wants.")
        return
    table = pd.DataFrame(
        {
            "state": [[one["state"]] for one in found],
            "cluster": [one["cluster"] for one in found],
            "checked": [clock(one.get("checked_at"), console.zone) for one in found],
            "changed there": [one["drifted"] for one in found],
        }
    )
    st.dataframe(
        table,
        key="fleet_baseline",
        hide_index=True,
        row_height=36,
        alt=f"{counted(len(found), 'cluster')}, and how each keeps to the baseline",
        column_config={
            "state": st.column_config.MultiselectColumn(
                options=list(COLORS), color=list(COLORS.values())
            ),
            "changed there": st.column_config.ListColumn(),
        },
    )
    for one in found:
        if one["why"]:  # a cell would cut it off
            st.markdown(f"**{plain(one['cluster'])}**: {plain(one['why'])}")


def _plan(console: Console, name: str) -> None:
    """What a push would change on each cluster, and the button that pushes."""
    # A click reruns the page. It must push the plan that was shown, not a newer one.
    plan = st.session_state[PLAN]

    def push() -> None:
        version, plan_id = plan["version"], plan.get("plan_id")
        done = console.carry_out(
            f"push_{name}_{version}_{plan_id}",
            lambda key: console.client.push_baseline(
                name, version, plan_id=plan_id, idempotency_key=key
            ),
            "Pushed",
        )
        if done is not None:
            del st.session_state[PLAN]
            st.rerun()

    with card("Plan", f"what pushing {plain(name)} changes", key="baseline_plan"):
        for one in plan["clusters"]:
            changes = [f"{change['result']} {change['thing']}" for change in one["changes"]]
            said = one["fault"] or ", ".join(changes) or "nothing"
            badge = ":red-badge[refused] " if one.get("refused") else ":gray-badge[unknown] "
            cluster = plain(one["cluster"])
            st.markdown(f"- **{cluster}**: {badge if one['fault'] else ''}{plain(said)}")
        if console.may("baseline:update"):
            effect = "This version will be enforced on these clusters until the next push."
            confirmed("Push", "push", effect, push, ":material/publish:")
