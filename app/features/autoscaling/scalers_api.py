"""REST routes that show how many workers each autoscaler currently requests."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, node_of, node_services, services_of
from app.api.envelope import errors
from app.api.problems import Reply, fetched
from app.api.resources import find_resource
from app.api.routing import ApiRouter
from app.features.autoscaling.decisions import Decision, scope_of
from app.features.autoscaling.schemas import ScalerStates, ScalerStatus
from app.features.autoscaling.wiring import applier, decider
from app.node.services import Services
from app.writes.refused import suspended
from engine.core.errors import NotReady
from engine.model.kinds import KINDS
from engine.model.resource import SCALER, Resource

router = ApiRouter(
    prefix="/api/v1/scalers",
    needs="scaler:read",
    tags=["scalers"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/-/status")
async def list_scaler_states(request: Request) -> Reply[ScalerStates]:
    """List all autoscalers with the number of workers that each one requests."""
    applied = await _applied_counts(request)
    scalers = services_of(request).view.resources(SCALER)
    statuses = [
        await _status_document(node_services(request), scaler, applied) for scaler in scalers
    ]
    return fetched(request, {"scalers": statuses, "total": len(statuses)})


@router.get("/{ref:jobref}/-/status", responses=errors(404, 409))
async def scaler_status(request: Request, ref: str) -> Reply[ScalerStatus]:
    """Show the number of workers that an autoscaler requests."""
    scaler = find_resource(services_of(request), KINDS[SCALER], ref)
    if reason := services_of(request).view.suspension(scaler.key):
        # fail instead of returning 0, which would remove all workers
        raise suspended(scaler.name, reason)
    applied = await _applied_counts(request)
    return fetched(request, await _status_document(node_services(request), scaler, applied))


async def _applied_counts(request: Request) -> Mapping[str, Mapping[str, Any]]:
    """Return the worker counts that were applied, by autoscaler.

    Only the leader has this data, so the result is empty while there is no leader.
    """
    try:
        node = node_of(request)
        return await node.leader_state("/internal/scalers", lambda: node.get(applier).told)
    except NotReady:
        return {}


async def _status_document(
    services: Services, scaler: Resource, applied: Mapping[str, Mapping[str, Any]]
) -> ScalerStatus:
    """Return an autoscaler's status, based on the whole cluster whoever the caller is."""
    now_us, spec = services.clock.now_us(), scope_of(scaler).spec
    sent = applied.get(scaler.key, {})
    if error := services.view.suspension(scaler.key):
        decision = Decision(now_us, 0, 0, 0)
    else:
        decision = await run_in_threadpool(services.context.get(decider).decide, scaler, now_us)
        error = sent.get("fault", "")
    if not spec.enabled:
        state = "off"
    elif error:
        state = "failing"
    else:
        state = "told" if spec.connection or spec.url else "asked"
    return {
        "scaler": scaler.key.partition("/")[2],
        "state": state,
        "strategy": spec.strategy,
        "workers": decision.workers,
        "planned": decision.planned,
        "needed": decision.needed,
        "told": sent.get("workers"),
        "told_at": sent.get("at"),
        "fault": error,
    }
