"""The internal route by which other nodes get the leader's progress in anomaly detection."""

from __future__ import annotations

from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_of
from app.api.internal import internal_router
from app.api.problems import answer
from app.features.anomalies.wiring import anomaly_monitor

router = internal_router()


@router.get("/anomalies")
async def analysis_progress(request: Request) -> Response:
    """Return how far this node's anomaly detection has come, without forwarding."""
    return answer(node_of(request).get(anomaly_monitor).progress_document())
