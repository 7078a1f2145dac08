"""Console page for the jobs that were installed from templates, and their upgrades."""

from __future__ import annotations

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header
from engine.core.english import counted

PAGE = Page("Installed", ":material/inventory_2:", 1, "Marketplace", keywords="templates upgrade")
STATES = {
    "upgradable": ":orange-badge[:material/upgrade: upgrade available]",
    "current": ":green-badge[up to date]",
    "version_unknown": ":gray-badge[version no longer available]",
    "gone": ":gray-badge[template withdrawn]",
}


def render(console: Console) -> None:
    with header("Installed templates"):
        pass
    listed = console.client.templates.list_instances(namespace=console.namespace or None)
    instances = listed["instances"]
    if listed["upgradable"]:
        st.caption(f"{counted(listed['upgradable'], 'job')} can be upgraded.")
    if not instances:
        empty_state(
            "Nothing installed yet",
            "Open a template, fill in its variables and install it. The job is then "
            "listed here, with a notice when a newer version of the template is "
            "available.",
            key="installed",
        )
        return
    order = list(STATES)
    for job in sorted(
        instances, key=lambda instance: (order.index(instance["state"]), instance["job_name"])
    ):
        with st.container(
            border=True, horizontal=True, vertical_alignment="center", key=f"made_{job['job_id']}"
        ):
            version = job["version"] or "no version"
            if job["state"] == "upgradable":
                version += f" → {job['latest_version']}"
            off = "" if job["enabled"] else " :gray-badge[disabled]"
            name = f"{job['namespace']}/{job['job_name']}"
            console.link(f"**{plain(name)}**", "job", id=job["job_id"])
            st.markdown(
                f"{STATES[job['state']]}{off} &nbsp;"
                f":gray[{plain(job['template'])} · {plain(version)}]",
                width="stretch",
            )
            if (
                console.may("job:update", job["namespace"])
                and job["state"] == "upgradable"
                and st.button("Upgrade", key=f"upgrade_{job['job_id']}", icon=":material/upgrade:")
            ):
                console.go("template", job=job["job_id"], version="newest")
