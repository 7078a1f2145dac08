"""Internal routes by which nodes exchange faults to inject, and their effects."""

from __future__ import annotations

from msgspec import to_builtins
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_of
from app.api.internal import internal_router, read_message
from app.api.problems import answer
from app.features.chaos.faults import FaultOrder
from app.features.chaos.wiring import fault_injector

router = internal_router()


@router.post("/faults")
async def faults(request: Request) -> Response:
    """Inject a fault on this node for a few seconds, as instructed by the leader."""
    order = await read_message(
        request,
        FaultOrder,
        "fault",
        "send a fault instruction in the format of this Chronos release",
    )
    node_of(request).get(fault_injector).apply_order(order)
    return answer({})


@router.get("/faults")
async def fault_effects(request: Request) -> Response:
    """Return the effects of injected faults that this node has observed."""
    return answer(to_builtins(node_of(request).get(fault_injector).effects()))
