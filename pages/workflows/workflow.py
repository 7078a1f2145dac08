"""Console page that lists workflows, and draws a new one."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.table import (
    Cell,
    Column,
    Link,
    badge,
    lines,
    table,
    text,
    when,
)
from app.console.widgets.layout import empty_state, header
from engine.timing.parse import MANUALLY
from pages.jobs.definition import EDITOR_PARAMS
from pages.workflows.editor import workflow_draft, workflow_editor

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Workflows",
    ":material/account_tree:",
    20,
    "Jobs",
    keywords="graph dag steps canvas builder yaml critical path approval",
)
SHOWN = 1_000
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
        with header("New workflow", parent=("Workflows", lambda: console.go("workflow"))):
            pass
        workflow_editor(console, workflow_draft(console, None), None)
    else:
        _list(console)


def _list(console: Console) -> None:
    with header("Workflows", console.times):
        may_create = console.may("workflow:create")
        if may_create and st.button("New workflow", type="primary", icon=":material/add:"):
            console.go("workflow", new="1")
    page = console.client.workflows.list(namespace=console.namespace or None, limit=SHOWN)
    workflows, total = page["workflows"], page["total"]
    if not workflows:
        hint = (
            "A workflow is a job with several steps that depend on each other. Draw one here, or "
            "write it in a file and run `chronosctl apply -f FILE`."
        )
        empty_state("No workflows yet", hint, key="workflows")
        return
    if total > len(workflows):
        st.caption(
            f"Showing the first {len(workflows):,} of {total:,} workflows. Use search to find the "
            "others."
        )
    columns: list[Column[types.Workflow]] = [
        Column(
            "Workflow",
            lambda row: lines(text(row["name"], Link("job", {"id": row["id"]})), row["namespace"]),
            order=itemgetter("name", "namespace"),
        ),
        Column(
            "Last result",
            lambda row: badge(row["last_status"]) if row["last_status"] else None,
            order=itemgetter("last_status"),
        ),
        Column(
            "Last run",
            lambda row: when(row["last_run"], console.zone_of(row)),
            order=itemgetter("last_run"),
        ),
        Column("Schedule", _schedule, is_minor=True),
        Column("Next run", lambda row: _next_run(console, row), order=itemgetter("next_run")),
        Column("Steps", lambda row: len(row["nodes"]), style="number", is_minor=True),
    ]
    identify = itemgetter("id", "name")
    table(
        console,
        workflows,
        columns,
        key="workflows",
        noun="workflow",
        identify=identify,
        is_main=True,
    )


def _schedule(workflow: types.Workflow) -> str:
    if workflow["schedule"] == MANUALLY:
        return "No schedule"
    return f"{workflow['schedule']} ({workflow['timezone']})"


def _next_run(console: Console, workflow: types.Workflow) -> Cell:
    if not workflow["enabled"] and workflow["schedule"] != MANUALLY:
        return "Disabled"
    return when(workflow["next_run"], console.zone_of(workflow))
