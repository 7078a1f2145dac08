"""Console page for editing workflows as a graph or as text, and for watching their runs."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pandas as pd
import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import clock
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.rows import linked_table
from app.console.widgets.started_by import started_by
from pages.workflows.editor import workflow_editor
from pages.workflows.runs import workflow_run

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Workflows",
    ":material/account_tree:",
    0,
    "Workflows",
    keywords="graph dag steps canvas builder yaml critical path approval",
)
SHOWN = 1_000
RUNS_SHOWN = 20
PACE_S = 2.0


def render(console: Console) -> None:
    identity, run = st.query_params.get("id", ""), st.query_params.get("run", "")
    if not identity and "new" not in st.query_params:
        _list(console)
        return
    stored = console.client.workflows.read(identity) if identity else None
    if stored and run:
        workflow_run(console, stored, run)
        return
    workflow_editor(console, stored)
    if stored:
        _runs(console, stored)


def _list(console: Console) -> None:
    page = console.client.workflows.list(limit=SHOWN)
    workflows, total = page["workflows"], page["total"]
    with header("Workflows", "jobs with several steps that depend on each other"):
        if st.button("New", type="primary", icon=":material/add:"):
            console.go("workflow", new="1")
    if not workflows:
        text = "Draw a workflow here, or write it in a file and run `chronosctl apply -f FILE`."
        empty_state("No workflow yet", text, key="workflows")
        return
    table = pd.DataFrame(
        {
            "name": [f"{workflow['namespace']}/{workflow['name']}" for workflow in workflows],
            "steps": [len(workflow["nodes"]) for workflow in workflows],
            "schedule": [workflow["schedule"] for workflow in workflows],
            "last run": [workflow["last_status"] or "–" for workflow in workflows],
            "next run": [
                clock(workflow["next_run"], console.zone_of(workflow)) for workflow in workflows
            ],
        }
    )
    ids = [workflow["id"] for workflow in workflows]
    if total > len(workflows):
        st.caption(
            f"Showing the first {len(workflows):,} of {total:,} workflows. Use search to find the "
            "others."
        )
    linked_table(console, table, "workflow", ids, key="workflows", alt="Workflows by name")


@st.fragment(key="workflow_runs")
def _runs(console: Console, workflow: types.Workflow) -> None:
    """Show a workflow's latest runs, updating as new ones start."""
    identity = workflow["id"]
    runs = console.client.workflows.list_runs(identity, limit=RUNS_SHOWN).first()["runs"]
    named = {"q": workflow["name"], "namespace": workflow["namespace"]}
    with card("Runs", console.times, key="workflow_runs"):
        redraw_on_changes("workflow_changes", pace_s=PACE_S, filters=named)
        started_by(console, workflow)
        if not runs:
            st.caption("It has not run yet.")
        for run in runs:
            with st.container(horizontal=True, vertical_alignment="center", gap="small"):
                began = clock(run["started_at"] or run["scheduled_time"], console.zone)
                console.link(f"{began} {run['status']}", "workflow", id=identity, run=run["id"])
