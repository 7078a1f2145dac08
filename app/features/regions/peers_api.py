"""Routes that regions call on each other for per-second heartbeats and for consensus."""

from __future__ import annotations

from typing import Any, Final

from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import node_of
from app.api.problems import Reply, answer
from app.api.routing import ApiRouter
from app.features.regions.wiring import coordinator
from engine.core import limits

MESSAGE_BODY: Final[dict[str, Any]] = {"requestBody": {"content": {"application/json": {}}}}

router = ApiRouter(
    prefix="/api/v1/regions", needs="admin:cluster", tags=["regions"], include_in_schema=False
)


@router.post("/-/beat", openapi_extra=MESSAGE_BODY)
@accepts(limits.BULK_BODY)
async def take_beat(request: Request) -> Reply[object]:
    """Receive a heartbeat with the status of another region."""
    return await _handle_message(request, "beat")


@router.post("/-/prepare", openapi_extra=MESSAGE_BODY)
@accepts(limits.BULK_BODY)
async def take_proposal(request: Request) -> Reply[object]:
    """Handle another region's proposal to replace the agreed value (prepare phase)."""
    return await _handle_message(request, "prepare")


@router.post("/-/accept", openapi_extra=MESSAGE_BODY)
@accepts(limits.BULK_BODY)
async def take_value(request: Request) -> Reply[object]:
    """Handle the value that another region proposes for agreement (accept phase)."""
    return await _handle_message(request, "accept")


@router.post("/-/reports", openapi_extra=MESSAGE_BODY)
@accepts(limits.BULK_BODY)
async def job_reports(request: Request) -> Reply[object]:
    """Return this region's reports on shared jobs that changed after a cursor."""
    return await _handle_message(request, "reports")


async def _handle_message(request: Request, message_type: str) -> Reply[object]:
    """Pass a message from another region to the federation layer and return its reply."""
    document = await read_object(request)
    return answer(await node_of(request).get(coordinator).take(message_type, document.get("said")))
