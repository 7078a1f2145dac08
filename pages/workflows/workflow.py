"""Console page for drawing a new workflow."""

from __future__ import annotations

from typing import Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.layout import header
from pages.jobs.definition import EDITOR_PARAMS
from pages.workflows.editor import workflow_draft, workflow_editor

PAGE = Page("New workflow", ":material/account_tree:", 20, "Jobs", hidden=True)
FORMER_TABS: Final = {
    "Graph": {"job_tab": "Definition"},
    "Editor": EDITOR_PARAMS,
    "Versions": {"job_tab": "Versions"},
}
"""The tabs that this page had for one workflow, and their parameters on the job's page."""


def render(console: Console) -> None:
    params = st.query_params.to_dict()
    if params.get("id"):  # a link of an earlier release
        replacement = FORMER_TABS.get(params.pop("workflow_tab", ""), {})
        if run := params.pop("run", ""):
            console.go("execution", **{**params, "id": run})
        console.go("job", **{**params, **replacement})
    elif "new" in params:
        with header("New workflow", parent=("Jobs", lambda: console.go("jobs"))):
            pass
        workflow_editor(console, workflow_draft(console, None), None)
    else:
        console.go("jobs", jobs_type="workflows")
