"""REST routes that replicate edits between regions and let users resolve conflicts."""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import Key, actor_of, confirm_read, node_services
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, not_found
from app.api.routing import ApiRouter
from app.features.regions.conflicts import apply_overruled_edit, conflicts_of
from app.features.regions.edit_feed import DOCUMENTS_PER_REQUEST_MAX, documents_of, edits_after
from app.features.regions.edits_schemas import (
    DecidedConflict,
    Decision,
    RegionConflicts,
    RegionEdits,
    SharedDocuments,
    Things,
)
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import sub_request_id
from engine.state.messages.replicas import DecideConflict
from engine.state.replicas import DECIDED, OPEN

LIMIT_MAX: Final = 1_000

router = ApiRouter(
    prefix="/api/v1/regions/-",
    needs="admin:cluster",
    tags=["regions"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/edits")
async def region_edits(
    request: Request,
    after: Annotated[
        int, Query(ge=-1, description="Cursor: the `upto` value of the previous response.")
    ] = -1,
) -> Reply[RegionEdits]:
    """List the edits made in this region or received from others, for replication."""
    services = node_services(request)
    edits = await run_in_threadpool(edits_after, services.view, after)
    return fetched(request, {"now_us": services.clock.now_us(), **edits})


@router.post(
    "/documents",
    responses=errors(400),
    openapi_extra=json_body(Things),
)
@accepts(limits.BULK_BODY)
async def shared_documents(request: Request) -> Reply[SharedDocuments]:
    """Return shared documents that another region is missing.

    The response may omit some; the calling region then requests those again.
    """
    requested = (await read_object(request)).get("things")
    is_list = isinstance(requested, list) and len(requested) <= DOCUMENTS_PER_REQUEST_MAX
    keys = [key for key in requested or () if isinstance(key, str) and key.count("/") > 1]
    if not is_list or len(keys) != len(requested or ()):
        hint = f"send up to {DOCUMENTS_PER_REQUEST_MAX} keys, such as job/default/backup"
        raise InvalidDocument([Problem("things", "is not a list of job or resource keys", hint)])
    return answer(await run_in_threadpool(documents_of, node_services(request).view, keys))


@router.get("/conflicts")
async def region_conflicts(
    request: Request,
    limit: Annotated[int, Query(ge=1, le=LIMIT_MAX)] = 100,
    offset: Annotated[int, Query(ge=0)] = 0,
) -> Reply[RegionConflicts]:
    """List conflicts between concurrent edits in different regions, with their outcomes."""
    view = node_services(request).view
    conflicts = await run_in_threadpool(conflicts_of, view)
    body: RegionConflicts = {
        "conflicts": conflicts[offset : offset + limit],
        "total": len(conflicts),
        "open": sum(conflict["state"] == OPEN for conflict in conflicts),
        "errors": view.replicated.errors(),
    }
    return fetched(request, body)


@router.post(
    "/conflicts",
    responses=errors(400, 404, 409),
    openapi_extra=json_body(Decision),
)
async def decide_conflict(request: Request, key: Key) -> Reply[DecidedConflict]:
    """Resolve an edit conflict in all regions.

    Either keep the current document (`present`) or apply the edit that was overruled (`edit`).
    """
    services, body = node_services(request), await read_object(request)
    name, take = str(body.get("conflict")), body.get("take")
    if (conflict := services.view.replicated.conflict(name)) is None:
        raise not_found("conflict", name, "use a conflict from GET /api/v1/regions/-/conflicts")
    if take not in ("present", "edit"):
        hint = "present keeps the current document, and edit applies the overruled edit"
        raise InvalidDocument([Problem("take", 'must be "present" or "edit"', hint)])
    if take == "edit":
        context = {"actor": actor_of(request), "request_id": sub_request_id(key, "edit")}
        await apply_overruled_edit(services.view, services.gate, conflict, context)
    await services.gate.proposer.propose(
        DecideConflict(conflict=conflict.id), actor_of(request), key
    )
    return answer({"conflict": name, "state": DECIDED})
