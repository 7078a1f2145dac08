"""The `pause JOB [for 2h]` chat command."""

from __future__ import annotations

from app.features.chatops.formatting import pause_status_line
from app.features.chatops.registry import ChatContext, command
from app.features.chatops.replies import Button, ChatReply, chat_reply
from app.features.pauses.writes import PauseWrites
from engine.model.pause import ScopeKind


@command("pause", "JOB [for 2h]")
async def pause(asked: ChatContext, ref: str, *length: str) -> ChatReply:
    """Pause a job for a given time, or until it is resumed."""
    job = await asked.job(ref)
    services, name = asked.services, f"{job.namespace}/{job.name}"
    current = services.view.pause_at(job, services.clock.now_us())
    is_held = (
        current is not None and current.scope.kind is ScopeKind.JOB and current.until_us is None
    )
    if length or not is_held:  # a second click must not create another pause
        fields = {"scope": f"job:{job.id}", "for": "".join(length).removeprefix("for")}
        await services.gate.writer(PauseWrites).pause(
            {key: value for key, value in fields.items() if value},
            actor=asked.caller,
            request_id=asked.request_id,
        )
    line = (asked.link(job), ": ", *pause_status_line(asked, job))
    return chat_reply(line, buttons=(Button("Resume", f"resume {name}"),))
