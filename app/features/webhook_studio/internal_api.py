"""Internal routes by which nodes exchange the requests that bins captured."""

from __future__ import annotations

from msgspec import to_builtins
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_of
from app.api.internal import internal_router, read_message
from app.api.problems import answer
from app.features.webhook_studio.studio import CaptureQuery
from app.features.webhook_studio.wiring import request_bins

router = internal_router()


@router.post("/captures")
async def captures(request: Request) -> Response:
    """Return the requests that a request bin captured on this node, without forwarding."""
    question = await read_message(
        request, CaptureQuery, "bin", "send a query in the format of this Chronos release"
    )
    return answer(to_builtins(await node_of(request).get(request_bins).query_local(question)))
