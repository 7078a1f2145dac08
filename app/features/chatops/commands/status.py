"""The `status` and `status JOB` chat commands."""

from __future__ import annotations

from itertools import islice

from starlette.concurrency import run_in_threadpool

from app.features.chatops.formatting import pause_status_line
from app.features.chatops.registry import ID_SHOWN, SHOWN_MAX, ChatContext, command
from app.features.chatops.replies import Button, ChatReply, ChatTime, Line, Link, chat_reply
from engine.model.incident import Incident
from engine.model.jobs.job import Job


@command("status", "[JOB]")
async def status(asked: ChatContext, ref: str = "") -> ChatReply:
    """Show the status of a job, or a summary of all jobs and open incidents."""
    if ref:
        return _job_status(asked, await asked.job(ref))
    return await run_in_threadpool(_overall_status, asked)


def _job_status(context: ChatContext, job: Job) -> ChatReply:
    view = context.services.view
    last, next_us = view.last_run(job.id), view.next_run(job)
    name = f"{job.namespace}/{job.name}"
    now = context.services.clock.now_us()
    is_held = view.pause_at(job, now) is not None
    lines: list[str | Line] = [(context.link(job), ": ", *pause_status_line(context, job))]
    lines.append(f"Health: {view.health(job, now).label}")
    if last:
        in_a_row = f", {last.failures:,} in a row" if last.failures > 1 else ""
        lines.append(("Last run: ", last.status.value, ", ", ChatTime(last.scheduled_us), in_a_row))
    lines.append(("Next run: ", ChatTime(next_us) if next_us else "none"))
    buttons = [Button("Resume", f"resume {name}") if is_held else Button("Pause", f"pause {name}")]
    for run, step, question in islice(context.services.view.pending_approvals(job), SHOWN_MAX):
        typed = f"{run[:ID_SHOWN]} {step}"
        lines.append(f"{question or step} (approve {typed})")
        buttons.append(Button(f"Approve {step}", f"approve {typed}"))
        buttons.append(Button(f"Reject {step}", f"reject {typed}"))
    return chat_reply(*lines, buttons=tuple(buttons))


def _overall_status(context: ChatContext) -> ChatReply:
    view = context.services.view
    total, enabled = view.count_jobs()
    failing = len(view.failing_jobs(context.services.clock.now_us()))
    running = len(view.open_executions())
    open_incidents = [incident for incident in reversed(view.incidents()) if incident.is_open]
    remaining = len(open_incidents) - SHOWN_MAX
    return chat_reply(
        f"Jobs: {total:,}, {enabled:,} enabled, {failing:,} failing",
        f"Open runs: {running:,}",
        *(_incident_line(context, incident) for incident in open_incidents[:SHOWN_MAX]),
        *([f"and {remaining:,} more incidents"] if remaining > 0 else []),
        buttons=tuple(
            Button(f"Acknowledge: {incident.title}", f"ack {incident.id}")
            for incident in open_incidents[:SHOWN_MAX]
            if not incident.acknowledged_us
        ),
    )


def _incident_line(context: ChatContext, incident: Incident) -> Line:
    """Format an incident: its title, start time, and who acknowledged it or how to do so."""
    acknowledgement = (
        f"acknowledged by {incident.by}"
        if incident.acknowledged_us
        else f"ack {incident.id[:ID_SHOWN]}"
    )
    title = Link(incident.title, context.page("notifications", incident=incident.id))
    return (title, ", since ", ChatTime(incident.opened_us), f" ({acknowledgement})")
