"""The link from a failed run to what may fix it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from analytics.advice.causes import rule_for
from app.console.session import Console
from engine.model.runs.execution import AttemptOutcome
from engine.model.workflows.workflow import is_step, workflow_id
from pages.jobs.definition import EDITOR_PARAMS

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def fix_link(console: Console, run: types.ExecutionDetail, *, is_workflow: bool) -> None:
    """Link to the job's editor after a timeout, or to the fixes if the failure has a known one."""
    last = next(reversed(run.get("attempts_detail", [])), None)
    method = run["request"]["method"] if run["request"] else ""
    has_timed_out = last is not None and last["outcome"] == AttemptOutcome.TIMEOUT
    # A heartbeat that stays silent has exceeded its grace period, and not a timeout.
    if has_timed_out and method != "PING" and console.may("job:update", run["namespace"]):
        _editor_link(console, run["job_id"], is_workflow=is_workflow or is_step(run["job_id"]))
        return
    rule = rule_for(run["status_code"], run["error"], run.get("cause_line", ""), method)
    if rule and rule.has_fix:
        view = {"job_tab": "Runs", "runs_view": "Troubleshoot"}
        console.link("Show suggested fixes", "job", id=run["job_id"], **view)


def _editor_link(console: Console, job_id: str, *, is_workflow: bool) -> None:
    label = "Change the timeout"
    if is_workflow:
        console.link(label, "job", id=workflow_id(job_id), **EDITOR_PARAMS)
    else:
        console.link(label, "editor", id=job_id)
