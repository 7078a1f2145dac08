"""The internal route by which a node asks the leader whether an attempt has been sent."""

from __future__ import annotations

from starlette.requests import Request

from app.api.deps import node_of
from app.api.internal import internal_router
from app.api.problems import Reply, answer

router = internal_router()


@router.get("/slot-wait")
async def slot_wait(request: Request, run: str) -> Reply[bool]:
    """Return whether a run waits for a slot of this node's dispatcher, without forwarding."""
    return answer(node_of(request).dispatch.worker.is_queued(run))
