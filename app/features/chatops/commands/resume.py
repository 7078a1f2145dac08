"""The `resume JOB` chat command."""

from __future__ import annotations

from app.features.chatops.formatting import pause_status_line
from app.features.chatops.registry import ChatContext, command
from app.features.chatops.replies import ChatReply, chat_reply
from app.features.pauses.writes import PauseWrites
from engine.core.ids import sub_request_id
from engine.model.pause import Scope, ScopeKind


@command("resume", "JOB")
async def resume(asked: ChatContext, ref: str) -> ChatReply:
    """Resume a paused job."""
    job = await asked.job(ref)
    services = asked.services
    now, scope = services.clock.now_us(), Scope(ScopeKind.JOB, job.id)
    job_pauses = [
        pause for pause in services.view.pauses() if pause.scope == scope and pause.holds(now)
    ]
    for pause in job_pauses:
        await services.gate.writer(PauseWrites).resume(
            pause.id, actor=asked.caller, request_id=sub_request_id(asked.request_id, pause.id)
        )
    wider = services.view.pause_at(job, now) if not job_pauses else None
    notes = (
        [f"This pause covers other jobs too. To end it, run: chronosctl job resume {wider.id}"]
        if wider
        else []
    )
    return chat_reply((asked.link(job), ": ", *pause_status_line(asked, job)), *notes)
