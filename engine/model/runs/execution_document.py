"""Formats an unfinished run for the API."""

from __future__ import annotations

from engine.core.clock import rfc3339
from engine.model.jobs.job import (
    Document,
    Job,
)
from engine.model.runs.change import change_document, job_with_change
from engine.model.runs.context import Trigger
from engine.model.runs.execution import Execution, Status
from engine.model.runs.public_request import public_request
from engine.model.runs.reason import Reason


def execution_document(execution: Execution, job: Job | None) -> Document:
    """Return an unfinished run as an API document. Finished runs come from the history."""
    spec = job_with_change(job, execution.change).spec if job else None
    label = execution.injection
    return {
        "id": execution.id,
        "job_id": execution.job_id,
        "job_name": job.name if job else "",
        "namespace": job.namespace if job else "",
        "job_version": execution.job_version,
        "timezone": job.spec.timezone if job else "",
        "scheduled_time": rfc3339(execution.scheduled_us),
        "started_at": rfc3339(execution.started_us or None),
        "completed_at": None,
        "status": execution.status.value,
        "reason": _pending_reason(execution),
        "reason_code": str(execution.wait_reason or ""),
        "outcome": "open",
        "attempts": execution.attempt,
        "status_code": 0,
        "response": execution.said,
        "error": "",
        "duration": 0,
        "node_id": execution.node,
        "trigger": execution.trigger.value,
        "request": public_request(spec) if spec else None,
        "replay_of": execution.replay_of,
        "change": change_document(execution.change),
        "replay_count": 0,
        "injected": {"experiment": label.experiment, "effect": label.effect} if label else None,
    }


def _pending_reason(execution: Execution) -> str:
    """Return what a pending run is waiting for, or "" if it is not pending."""
    if execution.status is not Status.PENDING:
        return ""
    if execution.waits_for:
        return f"waits for {execution.waits_for}"
    if execution.failures:
        due = rfc3339(execution.due_us // 1_000_000 * 1_000_000)
        return f"waits for its next attempt, due at {due}"
    if execution.wait_reason is Reason.START_TIME and execution.trigger is Trigger.SCHEDULE:
        return f"starts at {rfc3339(execution.planned_us)}, a random time in its job's window"
    return ""
