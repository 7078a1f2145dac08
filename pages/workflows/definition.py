"""Read-only views of a saved workflow's definition: its graph and its versions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import card
from app.console.widgets.versions import earlier_version
from app.formats.document import write_yaml
from app.formats.workflow_text import workflow_source_text
from engine.model.workflows.workflow_document import as_workflow
from pages.workflows.canvas.component import canvas
from pages.workflows.canvas.graph import graph_of
from pages.workflows.editor import edit_step_link

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


@st.fragment(key="workflow_graph")
def workflow_graph(console: Console, workflow: types.Workflow) -> None:
    """Show a workflow's graph, and the definition of the selected step or else of the first."""
    identity = f"graph_{workflow['id']}_{workflow['version']}"
    left, right = st.columns([5, 2])
    with left:
        graph = {**graph_of(workflow), "of": identity, "taken": 0}
        chosen = canvas(graph, key=identity, label="Graph of the workflow")
    name = chosen or min(graph["nodes"], key=lambda node: (node["y"], node["x"]))["id"]
    step = workflow["nodes"][name]
    with right:
        with card(plain(step.get("name") or name), plain(step["type"]), key="workflow_step"):
            fields = {field: value for field, value in step.items() if field != "position"}
            st.code(write_yaml(fields), language="yaml", wrap_lines=True)
            edit_step_link(console, workflow, name)
        st.caption("Choose a step in the graph to see its definition.")


def workflow_versions(console: Console, workflow: types.Workflow) -> None:
    """Show how an earlier version differs from the current one, and offer to roll back to it."""
    identity = workflow["id"]
    number = earlier_version(
        console.client.jobs.list_versions(identity)["versions"],
        _version_lines,
        key="workflow",
        may_roll_back=console.may("job:update", workflow["namespace"]),
        zone=console.zone_of(workflow),
        language="yaml",
    )
    if not number:
        return
    console.submit(
        f"rollback_{identity}_{workflow['version']}_{number}",
        lambda key: console.client.jobs.roll_back(identity, number, idempotency_key=key),
        f"Rolled back to version {number}",
    )


def _version_lines(job: Mapping[str, Any]) -> list[str]:
    if (job.get("dispatch") or {}).get("type") != "workflow":  # it was an ordinary job then
        return write_yaml(job).splitlines()
    return workflow_source_text(as_workflow(job)).splitlines()
