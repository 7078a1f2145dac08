"""The job page's Definition tab: the YAML, and for a workflow also its graph and its editor."""

from __future__ import annotations

from typing import Final

import streamlit as st

from app.console.session import Console
from pages.jobs.definition import VIEW_KEY, show_definition
from pages.jobs.shown_job import ShownJob
from pages.workflows.definition import workflow_graph
from pages.workflows.editor import workflow_draft, workflow_editor

WORKFLOW_VIEWS: Final = ("Graph", "YAML", "Editor")


def definition_tab(console: Console, shown: ShownJob) -> None:
    """Show a job's definition."""
    workflow = shown.workflow
    if workflow is None:
        show_definition(console, shown.job)
        return
    view = st.segmented_control(
        "View",
        WORKFLOW_VIEWS,
        default="Graph",
        required=True,
        key=VIEW_KEY,
        bind="query-params",
        label_visibility="collapsed",
    )
    if view == "Editor":
        workflow_editor(console, workflow_draft(console, workflow), workflow)
    elif view == "YAML":
        show_definition(console, shown.job)
    else:
        workflow_graph(console, workflow, shown.step)
