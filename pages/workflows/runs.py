"""View of a workflow run: its graph with each step's status, and the available actions."""

from __future__ import annotations

import json
from functools import partial
from typing import TYPE_CHECKING, Any, Final, cast

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import clock, plain, status_badge
from app.console.widgets.layout import card, confirm_button, header
from engine.model.runs.log_text import plain_lines
from engine.model.workflows.workflow_document import as_workflow
from pages.executions.failure import show_cause
from pages.work.run_work import is_handled, read_work, repair_button, work_banner
from pages.workflows.canvas.component import canvas
from pages.workflows.canvas.graph import DETAIL_MAX, detail_of, graph_of
from pages.workflows.editor import PAGE, edit_step_link
from pages.workflows.resume import resume_button
from pages.workflows.states import (
    COLORS,
    FAILED,
    OPEN,
    duration_of,
    is_approval_step,
    short_error,
    step_needing_attention,
)
from pages.workflows.step_marks import mark_step_form
from pages.workflows.timeline import run_timeline
from pages.workflows.worker_results import worker_results

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LOG_LINES_SHOWN: Final = 12
LOG_CHARS_SHOWN: Final = 1_000


def workflow_run(console: Console, workflow: types.Workflow, identity: str) -> None:
    """Show a workflow run, refreshing it every second while it is in progress."""
    run = console.client.workflows.read_run(workflow["id"], identity)
    if run["status"] in OPEN:
        _live(console, workflow, identity)
    else:
        _draw(console, workflow, run)


@st.fragment(run_every="1s")
def _live(console: Console, workflow: types.Workflow, identity: str) -> None:
    run = console.client.workflows.read_run(workflow["id"], identity)
    if run["status"] not in OPEN:
        st.rerun()
    _draw(console, workflow, run)


def _draw(console: Console, workflow: types.Workflow, run: types.WorkflowRun) -> None:
    work = None if run["status"] in (*OPEN, "success") else read_work(console, run["id"])
    with header(f"{workflow['namespace']}/{workflow['name']}", f"run {run['id']}"):
        if st.button("Workflow", icon=":material/arrow_back:"):
            console.go(PAGE, id=workflow["id"])
        if st.button("Replay", icon=":material/slow_motion_video:"):
            console.go("replay", id=run["id"])
        _actions(console, workflow, run, work)
    work_banner(console, run, work)
    _summary(console, run)
    as_run = _version_of_run(console, workflow, run)
    worker_results(console, run)
    graph, timeline = st.tabs(["Graph", "Timeline"], key="run_tab", bind="query-params")
    if timeline.open:
        with timeline:
            run_timeline(run)
        return
    left, right = graph.columns([5, 3])
    with left:
        chosen = canvas(_graph(as_run, run), key=f"run_{run['id']}", label="Steps of the run")
    with right:
        name = chosen or st.query_params.get("step") or _default_step(console, as_run, run)
        _step(console, as_run, run, name)


def _default_step(console: Console, workflow: types.Workflow, run: types.WorkflowRun) -> str:
    """Return the step that needs attention, but never swap one approval for another.

    A refresh would otherwise put the next approval's button under the user's pointer.
    """
    name = step_needing_attention(workflow, run)
    if not name or not is_approval_step(workflow, name):
        return name
    shown: str = st.session_state.setdefault(f"_approval_of_{run['id']}", name)
    if shown != name:
        label = f"Open the next approval: {plain(name)}"
        console.link(label, PAGE, id=workflow["id"], run=run["id"], step=name)
    return shown


def _version_of_run(
    console: Console, workflow: types.Workflow, run: types.WorkflowRun
) -> types.Workflow:
    """Return the workflow as the run used it, and say so if it has been changed since."""
    used, current = run["workflow_version"], workflow["version"]
    if used == current:
        return workflow
    try:
        job = console.client.jobs.read_version(workflow["id"], used)["config"]
    except ApiError:
        st.caption(
            f"This run used version {used}, which cannot be read. The graph shows {current}."
        )
        return workflow
    st.caption(f"This run used version {used}, shown below. New runs use version {current}.")
    return cast("types.Workflow", {**workflow, **as_workflow(job)})


def _summary(console: Console, run: types.WorkflowRun) -> None:
    started = f"started {clock(run['started_at'], console.zone)}" if run["started_at"] else ""
    took = f"took {duration}" if (duration := duration_of(run)) else ""
    st.markdown(f"{status_badge(run['status'])} {', '.join(filter(None, (started, took)))}")
    _related_runs(console, run)
    if run["error"]:
        st.error(plain(run["error"]), icon=":material/error:")
    if run.get("cleaning_up"):
        st.info(f"Cleaning up: {plain(run['cleaning_up'])}", icon=":material/cleaning_services:")


def _related_runs(console: Console, run: types.WorkflowRun) -> None:
    """Link to the run that this one resumed, and to the runs that resumed this one."""
    if run["replay_of"]:
        label = "Open the earlier run that this one continues"
        console.link(label, PAGE, id=run["workflow_id"], run=run["replay_of"])
    for resume in run.get("resumed_as", ()):
        with st.container(border=True, horizontal=True, vertical_alignment="center"):
            text = f"**This run was resumed.** New run: {status_badge(resume['status'])}"
            st.markdown(text, width="content")
            console.link(f"Open run {resume['id']}", PAGE, id=run["workflow_id"], run=resume["id"])


def _graph(workflow: types.Workflow, run: types.WorkflowRun) -> dict[str, Any]:
    graph = graph_of(workflow)
    states = run["node_states"]
    nodes = [{**node, **_state(states.get(node["id"]))} for node in graph["nodes"]]
    return {**graph, "nodes": nodes, "of": run["id"], "taken": 0}


def _state(state: types.NodeState | None) -> dict[str, Any]:
    if state is None:
        return {}
    items = state.get("items")
    progress = f"{items['succeeded']} of {items['total']}" if items else ""
    return {
        "state": state["status"],
        "color": COLORS.get(state["status"]),
        "note": progress or duration_of(state),
        "error": short_error(state)[:DETAIL_MAX],
    }


def _step(console: Console, workflow: types.Workflow, run: types.WorkflowRun, name: str) -> None:
    state = run["node_states"].get(name)
    if state is None:
        st.caption("Choose a step to see its result.")
        return
    with card(plain(name), key="workflow_step"):
        st.markdown(f"{status_badge(state['status'])} {duration_of(state)}")
        if is_approval_step(workflow, name):
            question = workflow["nodes"][name].get("config", {}).get("message")
            st.markdown(plain(question or "Should the workflow continue?"))
        elif detail := detail_of(workflow["nodes"].get(name, {})):
            st.code(detail, language=None, wrap_lines=True)
        for label, time in (
            ("Started", state.get("started_at")),
            ("Ended", state.get("ended_at")),
            ("Continues", state.get("due_at")),
        ):
            if time:
                st.caption(f"{label} {clock(time, console.zone)}")
        if items := state.get("items"):
            st.caption(f"Entries: {items['total']:,}, failed: {items['failed']:,}")
        if state.get("note"):
            decision = "Skipped" if state["status"] == "skipped" else "Marked as done"
            st.info(f"{decision}: {plain(state['note'])}", icon=":material/edit_note:")
        if state.get("error"):
            st.error(plain(state["error"]), icon=":material/error:")
        has_failed, identity = state["status"] in FAILED, state.get("execution_id")
        with st.container(horizontal=True):
            if identity:
                label = "Open the last entry's run" if items else "Open the step's run"
                console.link(label, "execution", id=identity)
            if has_failed:
                failed_run = run["id"] if _is_resumable_once_ended(run) else ""
                edit_step_link(console, workflow, name, failed_run=failed_run)
        if has_failed and identity and not items:
            _end_of_output(console, identity)
        elif state.get("output") is not None:
            st.code(json.dumps(state["output"], indent=2, ensure_ascii=False), language="json")
        if state["status"] == "waiting":
            _approval_form(console, workflow, run, name)
        mark_step_form(console, workflow, run, name)


def _end_of_output(console: Console, identity: str) -> None:
    """Show the cause of a step's failure, and the last lines of its log or response."""
    try:
        run = console.client.executions.read(identity)
    except ApiError as error:
        st.caption(f"The output cannot be read: {plain(error.message)}")
        return
    show_cause(run)
    lines = plain_lines(run["response"])
    if tail := "\n".join(lines[-LOG_LINES_SHOWN:])[-LOG_CHARS_SHOWN:]:
        st.caption("Output" if tail == "\n".join(lines) else "End of the output")
        st.code(tail, language=None, wrap_lines=True)


def _approval_form(
    console: Console, workflow: types.Workflow, run: types.WorkflowRun, name: str
) -> None:
    if not is_approval_step(workflow, name) or not console.may(
        "workflow:approve", run["namespace"]
    ):
        return
    note = st.text_input("Note", key=f"note_{run['id']}_{name}")
    step = workflow["id"], run["id"], name
    buttons = st.container(horizontal=True)
    if buttons.button("Approve", type="primary", key=subject_key("approve_step", step)):
        console.submit(
            f"Approve_{run['id']}_{name}",
            lambda key: console.client.workflows.approve_step(
                *step, {"note": note}, idempotency_key=key
            ),
            "Done",
        )
    if buttons.button("Reject", key=subject_key("reject_step", step)):
        console.submit(
            f"Reject_{run['id']}_{name}",
            lambda key: console.client.workflows.reject_step(
                *step, {"note": note}, idempotency_key=key
            ),
            "Done",
        )


def _actions(
    console: Console, workflow: types.Workflow, run: types.WorkflowRun, work: types.Work | None
) -> None:
    ref, identity = workflow["id"], run["id"]

    def cancel(key: str) -> types.WorkflowRun:
        return console.client.workflows.cancel_run(ref, identity, idempotency_key=key)

    if run["status"] in OPEN:
        if console.may("execution:cancel", run["namespace"]):
            cleans_up = workflow.get("cleanup_timeout") and not run.get("cleaning_up")
            effect = (
                "Cleanup steps and compensations still run" if cleans_up else "Nothing is undone"
            )
            confirm_button(
                "Cancel",
                identity,
                f"Unfinished steps are cancelled. {effect}.",
                partial(console.submit, f"cancel_{identity}", cancel, "Done"),
                ":material/stop_circle:",
            )
        return
    if is_handled(work) or not console.may("execution:replay", run["namespace"]):
        return
    repair_button(console, work, is_primary=False)
    if _is_resumable_once_ended(run):
        resume_button(console, workflow, run)


def _is_resumable_once_ended(run: types.WorkflowRun) -> bool:
    return run["status"] != "success" and not run.get("resumed_as")
