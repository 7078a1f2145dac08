"""The `run JOB` chat command."""

from __future__ import annotations

from functools import partial
from typing import Final

from app.features.chatops.formatting import run_line
from app.features.chatops.registry import ChatContext, command
from app.features.chatops.replies import ChatReply, chat_reply
from app.features.executions.queries import wait_for_end
from engine.core.clock import SECOND_US
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution
from engine.model.runs.execution_document import execution_document

FIRST_REPLY_WAIT_US: Final = SECOND_US
"""A run that finishes within this time is reported in a single reply."""
FOLLOW_UP_WAIT_US: Final = 25 * 60 * SECOND_US
"""How long to wait for a run to finish. Slack accepts follow-up replies for 30 minutes."""


@command("run", "JOB")
async def run(asked: ChatContext, ref: str) -> ChatReply:
    """Run a job now and report the result."""
    job = await asked.job(ref)
    execution = await asked.services.gate.executions.trigger(
        job.id, actor=asked.caller, request_id=asked.request_id
    )
    return await _report_run(asked, job, execution, FIRST_REPLY_WAIT_US)


async def _report_run(
    context: ChatContext, job: Job, execution: Execution, patience_us: int
) -> ChatReply:
    """Wait up to `patience_us` for a run to finish, then reply with its status."""
    ended = await wait_for_end(context.services, execution, patience_us)
    now = context.services.view.execution(execution.id) or execution
    run = ended or execution_document(now, job)
    reply = chat_reply((context.link(job), ": ", *run_line(context, run)))
    if ended or patience_us == FOLLOW_UP_WAIT_US:
        return reply
    return reply._replace(
        follow_up=partial(_report_run, context, job, execution, FOLLOW_UP_WAIT_US)
    )
