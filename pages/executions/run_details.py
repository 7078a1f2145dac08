"""The Details tab of a run or step: its times, inputs and request, and the related runs."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import duration, format_metric
from app.client.errors import ApiError
from app.client.run_summary import is_heartbeat_run, is_workflow_run
from app.console.session import Console
from app.console.table import value_table
from app.console.widgets.format import plain, status_badge
from app.console.widgets.layout import section
from pages.executions.run_table import TRIGGERS, warnings_label
from pages.files.code_reference import commit_label

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RECENT_RUNS: Final = 6


def run_details(
    console: Console, execution: types.ExecutionDetail, work: types.Work | None, key: str = "run"
) -> None:
    """Show everything about a run except its output. `key` tells a step's from its workflow's."""
    left, right = st.columns(2, gap="medium")
    with left:
        value_table(_facts(console, execution, work), key=f"{key}_facts", noun="property")
    with right:
        if (context := execution.get("context")) and context["inputs"]:
            with section("Inputs", key=f"{key}_inputs"):
                st.code(
                    json.dumps(context["inputs"], indent=2, ensure_ascii=False), language="json"
                )
        sends_nothing = is_heartbeat_run(execution) or is_workflow_run(execution)
        if execution.get("request") and not sends_nothing and imported_under(execution) is None:
            with section("Request", "secrets are redacted", key=f"{key}_request"):
                st.code(
                    json.dumps(execution["request"], indent=2), language="json", wrap_lines=True
                )
        _related_runs(console, execution, key)
        if key == "run":
            _recent_runs(console, execution)


def _facts(
    console: Console, execution: types.ExecutionDetail, work: types.Work | None
) -> dict[str, str]:
    facts = {
        "ID": execution["id"],
        **({"For date": work["date"]} if work and work["kind"] == "fire_time" else {}),
        "Scheduled": console.time_of(execution, execution["scheduled_time"]),
        "Started": console.time_of(execution, execution["started_at"]),
        "Ended": console.time_of(execution, execution["completed_at"]),
        "Duration": duration(execution["duration"] if execution["completed_at"] else None),
        **_resource_use(execution),
        "Attempts": str(execution["attempts"]),
        "Trigger": TRIGGERS.get(execution["trigger"]) or execution["trigger"],
        "Namespace": execution["namespace"],
        "Job version": str(execution.get("job_version") or "–"),
        **_code_facts(execution),
        "Node": execution["node_id"] or "–",
    }
    if context := execution.get("context"):
        people = {"Started by": context["initiator"], "Repeated by": context["requested_by"]}
        facts |= {label: name for label, name in people.items() if name}
    return facts


def _code_facts(execution: types.ExecutionDetail) -> dict[str, str]:
    if not (code := execution.get("code")):
        return {}
    facts = {"Code": code["digest"][:12], "Commit": commit_label(code)}
    return {name: value for name, value in facts.items() if value}


def _resource_use(execution: types.ExecutionDetail) -> dict[str, str]:
    measured = [
        ("CPU time", execution.get("cpu_ms"), "ms"),
        ("Peak memory", execution.get("peak_memory_bytes"), "bytes"),
    ]
    return {name: format_metric(value, unit) for name, value, unit in measured if value is not None}


def _recent_runs(console: Console, execution: types.ExecutionDetail) -> None:
    """Link to the job's latest runs, which show whether a failure persists."""
    try:
        page = console.client.executions.list(job_id=execution["job_id"], limit=RECENT_RUNS).first()
    except ApiError:  # the run is a workflow step, or its job has been deleted
        return
    runs = page["executions"]
    if all(run["id"] == execution["id"] for run in runs):
        return
    with section("Latest runs", "of this job", key="recent_runs"), st.container(gap=None):
        for run in runs:
            label = f"{status_badge(run['status'])} {console.time_of(run, run['scheduled_time'])}"
            if run.get("warnings"):
                label += " :orange[:material/warning:]"
            if run["id"] == execution["id"]:
                label += " · **this run**"
            hint = warnings_label(run) or None
            if st.button(label, type="tertiary", key=f"recent_{run['id']}", help=hint):
                console.go("execution", id=run["id"])


def _related_runs(console: Console, execution: types.ExecutionDetail, key: str) -> None:
    """Link to a run's parent workflow, its original and its replays."""
    identity, original = execution["id"], execution["replay_of"]
    if key == "run" and (step := execution.get("step_of")):
        with section("Step", "of a workflow run", key="step_of"):
            label = f"{plain(step['step'])} of {step['run_id']}"
            console.link(label, "execution", id=step["run_id"], step=step["step"])
    if original:
        with section("Repeat", "of an earlier run", key=f"{key}_replay_of"):
            if not execution["differences"] and execution["change"] is None:
                st.caption("The job ran again without changes.")
            with st.container(horizontal=True):
                console.link("Open original run", "execution", id=original)
                console.link("Compare runs", "replay", id=original, other=identity)
    if execution["replays"]:
        with section("Later runs", "of the same work", key=f"{key}_replays"):
            for replay in execution["replays"]:
                scheduled = console.time_of(execution, replay["scheduled_time"])
                console.link(f"{replay['status']} · {scheduled}", "execution", id=replay["id"])


def imported_under(execution: types.ExecutionDetail) -> str | None:
    """Return the label under which a run was imported, or None if it ran in this cluster."""
    kind, colon, label = execution["node_id"].partition(":")
    return label if colon and kind == "import" and not is_synthetic(execution) else None


def is_synthetic(execution: types.ExecutionDetail) -> bool:
    """Return whether the demo has recorded a run. Unlike other imports, it has a job version."""
    return execution["node_id"].startswith("import:") and bool(execution.get("job_version"))
