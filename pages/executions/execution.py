"""Console page for one run of a job or workflow: its outcome, steps, logs, results and details."""

from __future__ import annotations

from collections.abc import Callable
from datetime import date
from functools import partial
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import Unreachable
from app.client.run_summary import is_workflow_run, progress_words, runs_a_command
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.comments import comments
from app.console.widgets.format import local_time, plain, short_day
from app.console.widgets.layout import empty_state, header, section
from engine.model.runs.stack import STACK_FILE, is_hidden
from pages.changes.changes import show_changes
from pages.executions.run_actions import run_actions
from pages.executions.run_details import imported_under, run_details
from pages.executions.run_log import reported_values, run_log
from pages.executions.run_outcome import describe_run, run_outcome
from pages.executions.run_table import FAILED, OPEN
from pages.executions.shown_run import ShownRun, read_shown_run
from pages.files.file_card import ResultFile
from pages.files.results import show_results
from pages.replay.stepper import replay_tab
from pages.work.run_work import read_work, work_banner
from pages.workflows.run_graph import run_graph
from pages.workflows.step_list import step_list
from pages.workflows.step_panel import step_panel
from pages.workflows.timeline import run_timeline

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Run", ":material/receipt_long:", 10, "Runs", hidden=True)
STEP_COLUMNS: Final = (1, 3.2)


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    if not identity:
        empty_state("No run chosen", "Open one from the list of runs.", key="execution")
        console.link("All runs", "executions")
        return
    shown = read_shown_run(console, identity)
    execution, work = shown.execution, read_work(console, shown.execution["id"])
    fired = local_time(execution["scheduled_time"], console.zone_of(execution))
    title = short_day(date.fromisoformat(work["date"].partition(" ")[0]) if work else fired.date())
    open_job = partial(console.go, "job", id=execution["job_id"])
    parent = execution["job_name"] or execution["job_id"], open_job
    ended_work = None if execution["status"] in OPEN else work
    listed = _list_files(console, execution)
    has_frames = execution["status"] in FAILED and any(
        file["name"].endswith(STACK_FILE) and file["digest"] for file in listed
    )
    with header(title, describe_run(console, execution), parent=parent):
        if has_frames:
            _debug_menu(execution["id"])
        run_actions(console, shown, ended_work)
    with st.container():  # always drawn, so that a notice does not rebuild the open tab
        resumes = shown.steps.run.get("resumed_as", []) if shown.steps else []
        if all(resume["status"] in FAILED for resume in resumes):  # else the outcome says it all
            work_banner(console, execution, ended_work)
        run_outcome(console, shown, ended_work)
        if execution["status"] in OPEN:
            _watch(console, shown, identity)
        elif execution["status"] in FAILED and _is_comparable(execution):
            show_changes(console, execution)
    views = _views(console, shown, work, listed)
    if has_frames:
        views = {"Replay": partial(replay_tab, console, execution["id"]), **views}
    if execution["status"] == "success" and _is_comparable(execution):
        views["Changes"] = partial(show_changes, console, execution)
    links_to_log = "line" in st.query_params or "step" in st.query_params
    first = "Log" if links_to_log else None
    tabs = st.tabs(list(views), default=first, key="run_tab", bind="query-params")
    for tab, draw in zip(tabs, views.values(), strict=True):
        if tab.open:  # only fetch and draw the open tab
            with tab:
                draw()
    comments(console, f"run/{execution['id']}", execution["namespace"])


def _is_comparable(execution: types.ExecutionDetail) -> bool:
    return bool(execution["started_at"]) and imported_under(execution) is None


def _debug_menu(identity: str) -> None:
    with st.popover("Debug on my machine"):
        st.caption("This runs the failed step on the same data, and stops at its exception:")
        st.code(f"chronosctl run debug {identity}", language=None)
        st.caption("To try a fix from the current folder, add `--code .`")


def _views(
    console: Console, shown: ShownRun, work: types.Work | None, listed: list[types.RunFile]
) -> dict[str, Callable[[], None]]:
    """Return the page's tabs. The first one opens by default."""
    steps, results = shown.steps, {}
    run = shown.execution["id"], shown.execution["namespace"], shown.execution["job_name"]
    if files := [ResultFile(*run, file) for file in listed if not is_hidden(file["name"])]:
        results["Results"] = partial(show_results, console, files, key="run_results")
    if steps is None:
        return {
            "Log": partial(run_log, console, shown.execution),
            **results,
            "Details": partial(run_details, console, shown.execution, work),
        }

    def beside_steps(show_run: Callable[[types.ExecutionDetail], None]) -> None:
        left, right = st.columns(STEP_COLUMNS, gap="medium")
        with left:
            step_list(console, steps)
        with right:
            step_panel(console, steps, show_run)

    def details() -> None:
        beside_steps(lambda step_run: run_details(console, step_run, None, key="step"))
        st.markdown("#### Whole run", anchors=False)
        reported_values(shown.execution)
        run_details(console, shown.execution, work)

    return {
        "Log": partial(beside_steps, partial(run_log, console)),
        **results,
        "Details": details,
        "Graph": partial(run_graph, console, steps),
        "Timeline": partial(run_timeline, steps.run),
    }


def _list_files(console: Console, execution: types.ExecutionDetail) -> list[types.RunFile]:
    if not (runs_a_command(execution) or is_workflow_run(execution)):
        return []
    return console.client.executions.list_run_files(execution["id"], hidden=True)["files"]


@st.fragment(run_every="1s")
def _watch(console: Console, shown: ShownRun, identity: str) -> None:
    """Show an open run's progress, and redraw the page when a status or an attempt changes."""
    try:
        now = read_shown_run(console, identity)
    except Unreachable:  # try again at the next refresh
        return
    if now.stage != shown.stage:
        st.rerun()
    run = (now.steps and now.steps.step_run) or now.execution
    if progress := run.get("progress"):
        ends = console.time_of(run, progress["ends_at"])
        with section(
            "Progress", f"ends about {ends}" if progress["ends_at"] else "", key="progress"
        ):
            st.progress(progress["share"], plain(progress_words(progress)))
