"""The `approve RUN STEP` and `reject RUN STEP` chat commands."""

from __future__ import annotations

from starlette.concurrency import run_in_threadpool

from app.api.problems import not_found
from app.features.chatops.registry import ChatContext, command
from app.features.chatops.replies import ChatReply, chat_reply


@command("approve", "RUN STEP")
async def approve(asked: ChatContext, run: str, step: str) -> ChatReply:
    """Approve a waiting workflow step, so that the workflow continues."""
    return await _answer_approval(asked, run, step, is_approved=True)


@command("reject", "RUN STEP")
async def reject(asked: ChatContext, run: str, step: str) -> ChatReply:
    """Reject a workflow step that is waiting for approval, so that it fails."""
    return await _answer_approval(asked, run, step, is_approved=False)


async def _answer_approval(
    context: ChatContext, begun: str, step: str, *, is_approved: bool
) -> ChatReply:
    runs = await run_in_threadpool(context.services.view.flows)
    matches = [run_id for run_id in runs if run_id.startswith(begun)]
    flow = context.services.view.flow(matches[0]) if len(matches) == 1 else None
    if flow is None:
        raise not_found("open run", begun, "type status JOB to list the steps waiting for approval")
    await context.services.gate.executions.answer_step(
        matches[0],
        step,
        is_approved=is_approved,
        note="",
        actor=context.caller,
        request_id=context.request_id,
    )
    return chat_reply(
        (context.link(flow.workflow), f": {step} {'approved' if is_approved else 'rejected'}")
    )
