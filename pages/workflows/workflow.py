"""Console page that lists workflows, and shows the runs, graph, editor and versions of each."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING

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
from app.console.widgets.button_keys import is_click_current, subject_key
from app.console.widgets.layout import confirm_button, empty_state, header
from app.console.widgets.run_inputs import run_button_with_inputs
from app.console.widgets.started_by import started_by
from engine.timing.parse import MANUALLY
from pages.jobs.review import review_notice
from pages.triggers.job_trigger import new_trigger_button
from pages.work.run_work import offer_repair
from pages.workflows.definition import workflow_graph, workflow_versions
from pages.workflows.editor import workflow_draft, workflow_editor
from pages.workflows.grid import runs_grid
from pages.workflows.prerequisites import show_missing_prerequisites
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


def render(console: Console) -> None:
    identity, run = st.query_params.get("id", ""), st.query_params.get("run", "")
    if identity and run:
        workflow_run(console, console.client.workflows.read(identity), run)
    elif identity:
        _workflow(console, console.client.workflows.read(identity))
    elif "new" in st.query_params:
        with header("New workflow"):
            _back_button(console)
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
            lambda row: lines(
                text(row["name"], Link("workflow", {"id": row["id"]})), row["namespace"]
            ),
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


def _workflow(console: Console, workflow: types.Workflow) -> None:
    """Show a saved workflow, and draw only the tab that is open."""
    top = st.container()
    runs, graph, editor, versions = st.tabs(
        ["Runs", "Graph", "Editor", "Versions"], key="workflow_tab", bind="query-params"
    )
    draft = workflow_draft(console, workflow) if editor.open else None
    namespace = workflow["namespace"]
    schedule = console.client.jobs.next_fires(workflow["id"], count=1)["words"]
    caption = f"{schedule} · version {workflow['version']}"
    with top:
        with header(f"{namespace}/{workflow['name']}", caption):
            _back_button(console)
            new_trigger_button(console, workflow)
            if console.may("workflow:delete", namespace):
                _delete_button(console, workflow)
            if console.may("job:trigger", namespace):
                _run_button(console, workflow, is_changed=bool(draft and draft.is_changed))
        review_notice(console, workflow)
        if runs.open and workflow["schedule"] != MANUALLY:
            offer_repair(console, workflow)
        started_by(console, workflow)
        if not draft:  # the editor checks the unsaved text instead
            show_missing_prerequisites(console, workflow)
    if draft:
        with editor:
            workflow_editor(console, draft, workflow)
    elif graph.open:
        with graph:
            workflow_graph(console, workflow)
    elif versions.open:
        with versions:
            workflow_versions(console, workflow)
    else:
        with runs:
            runs_grid(console, workflow)


def _back_button(console: Console) -> None:
    if st.button("All workflows", icon=":material/arrow_back:"):
        console.go("workflow")


def _run_button(console: Console, stored: types.Workflow, *, is_changed: bool) -> None:
    """Show the button that runs the saved workflow, after asking for its inputs."""
    icon = ":material/play_arrow:"
    inputs = run_button_with_inputs(stored, "Run", icon, disabled=is_changed)
    if not is_click_current(inputs is not None, "run_workflow", stored["id"]):
        return
    run = console.carry_out(
        f"run_{stored['id']}_{hash(str(inputs))}",
        lambda key: console.client.workflows.trigger(
            stored["id"], {"inputs": inputs or {}}, idempotency_key=key
        ),
        "Running",
    )
    if run is not None:
        console.go("workflow", id=stored["id"], run=run["id"])


def _delete_button(console: Console, stored: types.Workflow) -> None:
    def delete() -> None:
        done = console.carry_out(
            f"delete_{stored['id']}",
            lambda key: console.client.workflows.delete(stored["id"], idempotency_key=key),
            "Deleted",
        )
        if done is not None:
            console.go("workflow")

    effect = "The workflow's active runs will be cancelled. Their history is kept."
    confirm_button(
        "Delete",
        subject_key("delete_workflow", stored["id"], stored["version"]),
        effect,
        delete,
        ":material/delete:",
    )
