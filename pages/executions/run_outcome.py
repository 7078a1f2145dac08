"""The top of a run's page: when it ran, how it ended, and the cause of a failure."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import duration
from app.console.session import Console
from app.console.widgets.format import (
    clock,
    full_reason,
    localize_timestamps,
    plain,
    status_badge,
)
from app.console.widgets.reasons import link_reason
from pages.executions.failure import show_cause
from pages.executions.fix_link import fix_link
from pages.executions.run_details import imported_under, is_synthetic
from pages.executions.run_table import FAILED, duration_ns, warnings_label
from pages.executions.shown_run import RunSteps, ShownRun, read_run
from pages.files.code_reference import describe_code
from pages.work.run_work import is_handled
from pages.workflows.states import first_failed_step

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

EFFECTS: Final = {
    "failure": (
        "Injected by the chaos experiment **{}**. This failure does not reflect the target's "
        "health."
    ),
    "delay": (
        "Affected by the chaos experiment **{}**. The outcome is real, but the duration is not."
    ),
}


def describe_run(console: Console, execution: types.ExecutionDetail) -> str:
    """Return when a run started and how long it took, or when it is due."""
    zone, started = console.zone_of(execution), execution["started_at"]
    time = clock(started or execution["scheduled_time"], zone)
    if not started:
        return f"Due {time}"
    took = duration_ns(execution)
    text = f"Started {time}" + ("" if took is None else f", took {duration(took)}")
    return f"{text} · synthetic" if is_synthetic(execution) else text


def run_outcome(console: Console, shown: ShownRun, work: types.Work | None) -> None:
    """Show the cause of a failure, the run's status and the reason for it, and any warnings."""
    execution = shown.execution
    with st.container(key="run_outcome", gap="xsmall"):
        with st.container(key="run_cause"):
            show_cause(_failed_step_run(console, shown) or execution)
        with st.container(horizontal=True, vertical_alignment="center"):
            st.markdown(_status_line(console, execution), width="content")
            link_reason(console, execution.get("reason_code", ""), execution["job_id"])
            if code := execution.get("code"):
                version = str(execution.get("job_version", ""))
                view = {"job_tab": "Code", "code_version": version}
                console.link(describe_code(code), "job", id=execution["job_id"], **view)
            has_failed = execution["status"] in FAILED and not is_handled(work)
            if has_failed and imported_under(execution) is None:
                fix_link(console, execution, is_workflow=bool(shown.steps))
        if shown.steps:
            _workflow_notes(console, shown.steps)
        run_warnings(execution)


def run_warnings(execution: types.ExecutionDetail) -> None:
    """Show a run's warnings, what a chaos experiment did to it, and why attempts are missing."""
    if warnings := execution.get("warnings"):
        st.warning("  \n".join(map(plain, warnings)), icon=":material/warning:")
    if chaos := execution.get("injected"):
        text = EFFECTS[chaos["effect"]].format(plain(chaos["experiment"]))
        st.info(text, icon=":material/science:")
    if missing := execution.get("attempts_missing"):
        st.warning(f"Attempts are missing: {plain(missing)}", icon=":material/warehouse:")


def _failed_step_run(console: Console, shown: ShownRun) -> types.ExecutionDetail | None:
    """Return the run of the step that made a workflow fail, because its log has the cause."""
    if not shown.steps or shown.execution["status"] not in FAILED:
        return None
    states = shown.steps.run["node_states"]
    name = first_failed_step(states)
    run = read_run(console, states[name].get("execution_id")) if name else None
    return run if run and run["status"] in FAILED else None  # a fan-out names its last entry


def _status_line(console: Console, execution: types.ExecutionDetail) -> str:
    error, reason = execution["error"], full_reason(execution)
    if error and error in reason:
        error, reason = reason, ""
    zone = console.zone_of(execution)
    headline, *notes = [
        plain(localize_timestamps(text, zone)) for text in (error, reason) if text
    ] or [""]
    warnings = (
        status_badge(warnings_label(execution), "orange") if execution.get("warnings") else ""
    )
    parts = [status_badge(execution["status"]), warnings, headline]
    parts += (f":gray[{note}]" for note in notes)
    return " &nbsp; ".join(filter(None, parts))


def _workflow_notes(console: Console, steps: RunSteps) -> None:
    """Show whether a run is cleaning up, was resumed, or used an earlier version."""
    run, used, current = steps.run, steps.run["workflow_version"], steps.current["version"]
    if run.get("cleaning_up"):
        st.info(f"Cleaning up: {plain(run['cleaning_up'])}", icon=":material/cleaning_services:")
    if run["replay_of"]:
        console.link(
            "Open the earlier run that this one continues", "execution", id=run["replay_of"]
        )
    for resume in run.get("resumed_as", ()):
        with st.container(horizontal=True, vertical_alignment="center"):
            text = f"**This run was resumed.** New run: {status_badge(resume['status'])}"
            st.markdown(text, width="content")
            console.link("Open that run", "execution", id=resume["id"])
    if steps.workflow["version"] != used:
        st.caption(
            f"This run used version {used}, which cannot be read. The steps are of {current}."
        )
    elif used != current:
        st.caption(f"This run used version {used}, shown below. New runs use version {current}.")
