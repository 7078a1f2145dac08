"""Routes that show the status of cold storage (`depot` resources), and take it over."""

from __future__ import annotations

from starlette.requests import Request

from app.api.deps import Key, actor_of, node_of, services_of
from app.api.envelope import errors
from app.api.problems import Reply, answer
from app.api.resources import find_resource
from app.api.status import StatusRouter, each
from app.features.backups.take_over import take_over
from app.features.cold_storage.schemas import DepotStates, DepotStatus
from app.node.services import Services
from engine.history.storage.schema import ATTEMPTS
from engine.model.kinds import KINDS
from engine.model.resource import DEPOT, Resource

router = StatusRouter(DEPOT, needs="admin:cluster")


@router.post("/{ref:jobref}/-/take-over", responses=errors(400, 404, 409, 503))
async def take_over_depot(request: Request, ref: str, key: Key) -> Reply[DepotStatus]:
    """Make this cluster the owner of the location. Its former owner stops writing to it."""
    resource = find_resource(services_of(request), KINDS[DEPOT], ref)
    await take_over(node_of(request), resource, actor_of(request), key)
    return answer(_status_document(services_of(request), resource))


def _status_document(services: Services, depot: Resource) -> DepotStatus:
    elsewhere = services.history.cold_storage
    days = [day for day in elsewhere.days().values() if day.depot == depot.name and day.pieces]
    error = elsewhere.errors.get(depot.name, "")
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
        "attempts": sum(piece.rows for day in days for piece in day.pieces_for(ATTEMPTS.name)),
        "size_bytes": sum(piece.size for day in days for piece in day.pieces),
        "error": error,
    }


router.add_status_list(DepotStates, each(_status_document))
router.add_status(DepotStatus, each(_status_document))
