"""The `status` and `status JOB` chat commands."""

from __future__ import annotations

from itertools import islice

from starlette.concurrency import run_in_threadpool

from app.api.chat.answers import Answer, At, Button, Line, Link, say
from app.api.chat.asking import ID_SHOWN, SHOWN_MAX, Asked, command
from app.api.chat.commands.approve import awaited
from app.api.chat.telling import held_line
from engine.model.incident import Incident
from engine.model.job import Job


@command("status", "[JOB]")
async def status(asked: Asked, ref: str = "") -> Answer:
    """Show the status of a job, or a summary of all jobs and open incidents."""
    if ref:
        return _of_job(asked, await asked.job(ref))
    return await run_in_threadpool(_of_all, asked)


def _of_job(context: Asked, job: Job) -> Answer:
    view = context.services.view
    last, next_us = view.last_run(job.id), view.next_run(job)
    name = f"{job.namespace}/{job.name}"
    is_held = view.pause_at(job, context.services.clock.now_us()) is not None
    lines: list[str | Line] = [(context.link(job), ": ", *held_line(context, job))]
    if last:
        in_a_row = f", {last.failures:,} in a row" if last.failures > 1 else ""
        lines.append(("Last run: ", last.status.value, ", ", At(last.scheduled_us), in_a_row))
    lines.append(("Next run: ", At(next_us) if next_us else "none"))
    buttons = [Button("Resume", f"resume {name}") if is_held else Button("Pause", f"pause {name}")]
    for run, step, question in islice(awaited(context, job), SHOWN_MAX):
        typed = f"{run[:ID_SHOWN]} {step}"
        lines.append(f"{question or step} (approve {typed})")
        buttons.append(Button(f"Approve {step}", f"approve {typed}"))
        buttons.append(Button(f"Reject {step}", f"reject {typed}"))
    return say(*lines, buttons=tuple(buttons))


def _of_all(context: Asked) -> Answer:
    view = context.services.view
    total, enabled = view.count_jobs()
    failing, running = view.count_failing(), len(view.open_executions())
    open_incidents = [incident for incident in reversed(view.incidents()) if incident.is_open]
    remaining = len(open_incidents) - SHOWN_MAX
    return say(
        f"Jobs: {total:,}, {enabled:,} enabled, {failing:,} failing",
        f"Open runs: {running:,}",
        *(_of_incident(context, incident) for incident in open_incidents[:SHOWN_MAX]),
        *([f"and {remaining:,} more incidents"] if remaining > 0 else []),
        buttons=tuple(
            Button(f"Acknowledge: {incident.title}", f"ack {incident.id}")
            for incident in open_incidents[:SHOWN_MAX]
            if not incident.acknowledged_us
        ),
    )


def _of_incident(context: Asked, incident: Incident) -> Line:
    """Format an incident: its title, start time, and who acknowledged it or how to do so."""
    acknowledgement = (
        f"acknowledged by {incident.by}"
        if incident.acknowledged_us
        else f"ack {incident.id[:ID_SHOWN]}"
    )
    title = Link(incident.title, context.page("notifications", incident=incident.id))
    return (title, ", since ", At(incident.opened_us), f" ({acknowledgement})")
