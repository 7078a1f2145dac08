"""The read-only graph of a saved workflow."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from app.formats.document import write_yaml
from pages.workflows.canvas.component import canvas
from pages.workflows.canvas.graph import graph_of
from pages.workflows.editor import edit_step_link

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


@st.fragment(key="workflow_graph")
def workflow_graph(console: Console, workflow: types.Workflow, selected: str) -> None:
    """Show a workflow's graph, and the definition of the selected step or else of the first."""
    identity = f"graph_{workflow['id']}_{workflow['version']}"
    left, right = st.columns([5, 2])
    with left:
        graph = {**graph_of(workflow), "of": identity, "taken": 0}
        chosen = canvas(graph, key=identity, label="Graph of the workflow", selected=selected)
    first = min(graph["nodes"], key=lambda node: (node["y"], node["x"]))["id"]
    name = chosen or selected or first
    step = workflow["nodes"][name]
    with right:
        with section(plain(step.get("name") or name), plain(step["type"]), key="workflow_step"):
            fields = {field: value for field, value in step.items() if field != "position"}
            st.code(write_yaml(fields), language="yaml", wrap_lines=True)
            edit_step_link(console, workflow, name)
        st.caption("Choose a step in the graph to see its definition.")
