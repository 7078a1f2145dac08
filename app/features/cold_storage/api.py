"""Routes that show the status and contents of cold storage (`depot` resources)."""

from __future__ import annotations

from fastapi import Depends
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.envelope import errors
from app.api.problems import Reply, fetched
from app.api.resources import find_resource
from app.api.routing import ApiRouter
from app.features.cold_storage.schemas import DepotStates, DepotStatus
from app.node.services import Services
from engine.history.storage.schema import ATTEMPTS
from engine.model.kinds import KINDS
from engine.model.resource import DEPOT, Resource

router = ApiRouter(
    prefix="/api/v1/depots",
    needs="admin:cluster",
    tags=["depots"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/-/status")
async def list_depot_states(request: Request) -> Reply[DepotStates]:
    """Show the status of every cold storage location and how much history it holds."""
    services = services_of(request)
    statuses = [_status_document(services, depot) for depot in services.view.resources(DEPOT)]
    return fetched(request, {"depots": statuses, "total": len(statuses)})


@router.get("/{ref:jobref}/-/status", responses=errors(404))
async def depot_status(request: Request, ref: str) -> Reply[DepotStatus]:
    """Show the status of a cold storage location and how much history it holds."""
    services = services_of(request)
    return fetched(request, _status_document(services, find_resource(services, KINDS[DEPOT], ref)))


def _status_document(services: Services, depot: Resource) -> DepotStatus:
    elsewhere = services.history.elsewhere
    days = [day for day in elsewhere.days().values() if day.depot == depot.name and day.pieces]
    error = elsewhere.faults.get(depot.name, "")
    if error:
        state = "failing"
    elif depot.body.get("enabled", True):
        state = "kept" if days else "empty"
    else:
        state = "off"
    return {
        "depot": depot.name,
        "state": state,
        "first_day": days[0].day if days else None,
        "last_day": days[-1].day if days else None,
        "days": len(days),
        "attempts": sum(piece.rows for day in days for piece in day.of(ATTEMPTS.name)),
        "size_bytes": sum(piece.size for day in days for piece in day.pieces),
        "fault": error,
    }
