"""Reply lines shared by chat commands: a run's result and a job's pause status."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from analytics.charts.units import duration
from app.features.chatops.registry import ChatContext
from app.features.chatops.replies import ChatTime, Line, Link
from engine.core.failure_text import failure_text
from engine.model.jobs.job import Job

REASON_LENGTH_MAX: Final = 200


def run_line(context: ChatContext, run: Mapping[str, Any]) -> Line:
    """Format a run's status, linked to its page, with its duration and error or reason."""
    status = Link(run["status"], context.page("execution", id=run["id"]))
    took = f" after {duration(run['duration'])}" if run["duration"] else ""
    reason = "" if run["status"] == "success" else failure_text(run)
    return (status, took, f": {' '.join(reason.split())[:REASON_LENGTH_MAX]}" if reason else "")


def pause_status_line(context: ChatContext, job: Job) -> Line:
    """Format whether a job is enabled, disabled or paused, and by whom until when."""
    pause = context.services.view.pause_at(job, context.services.clock.now_us())
    if pause is not None:
        until = ChatTime(pause.until_us) if pause.until_us else "it is resumed"
        return (f"paused by {pause.by} ({pause.scope.kind}) until ", until)
    job = context.services.view.job(job.id) or job
    return ("enabled" if job.enabled else "disabled",)
