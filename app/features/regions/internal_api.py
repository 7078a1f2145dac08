"""Internal routes by which nodes exchange the status and the messages of other regions."""

from __future__ import annotations

from starlette.requests import Request
from starlette.responses import Response

from app.api.body import accepts, read_object
from app.api.deps import node_of
from app.api.internal import internal_router
from app.api.problems import answer
from app.features.regions.wiring import coordinator
from engine.core import limits

router = internal_router()


@router.get("/regions")
async def regions(request: Request) -> Response:
    """Return the status of other regions as this node sees them, without forwarding."""
    return answer(await node_of(request).get(coordinator).membership_status(forward=False))


@router.post("/regions")
@accepts(limits.BULK_BODY)
async def region(request: Request) -> Response:
    """Handle a message from another region that a node of this cluster forwarded.

    The message is never forwarded a second time.
    """
    message = await read_object(request)
    regions = node_of(request).get(coordinator)
    return answer(await regions.take(str(message.get("what")), message.get("said"), forward=False))
