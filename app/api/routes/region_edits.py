"""What was edited in regions: what they ask each other, and what people decide."""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, node_services
from app.api.problems import answer, fetched, not_found
from app.api.routing import ApiRouter
from app.api.schemas.envelope import Envelope, documents, takes
from app.api.schemas.region_edits import (
    DecidedConflict,
    Decision,
    RegionConflicts,
    RegionEdits,
    SharedDocuments,
    Things,
)
from app.regions.deciding import conflicts_of, decide
from app.regions.telling import ASKED_AT_ONCE, documents_of, edits_after
from engine.core.errors import InvalidDocument, Problem
from engine.state.replicas import DECIDED, OPEN

LIMIT_MAX: Final = 1_000

router = ApiRouter(
    prefix="/api/v1/regions/-",
    needs="admin:cluster",
    tags=["regions"],
    dependencies=[Depends(confirm_read)],
)


@router.get("/edits", responses=documents(200, Envelope[RegionEdits]))
async def region_edits(
    request: Request,
    after: Annotated[int, Query(ge=-1, description="`upto` of the answer before.")] = -1,
) -> Response:
    """Tell another region what was edited here, or has come here from others."""
    services = node_services(request)
    found = await run_in_threadpool(edits_after, services.view, after)
    return fetched(request, {"now_us": services.clock.now_us(), **found})


@router.post(
    "/documents",
    responses=documents(200, Envelope[SharedDocuments], 400),
    openapi_extra=takes(Things),
)
async def shared_documents(request: Request) -> Response:
    """Give another region documents that it lacks; it asks again for those left out."""
    things = (await read_object(request)).get("things")
    is_list = isinstance(things, list) and len(things) <= ASKED_AT_ONCE
    keys = [one for one in things or () if isinstance(one, str) and one.count("/") > 1]
    if not is_list or len(keys) != len(things or ()):
        hint = f"up to {ASKED_AT_ONCE} such as job/default/backup"
        raise InvalidDocument([Problem("things", "are no keys of things", hint)])
    return answer(await run_in_threadpool(documents_of, node_services(request).view, keys))


@router.get("/conflicts", responses=documents(200, Envelope[RegionConflicts]))
async def region_conflicts(
    request: Request,
    limit: Annotated[int, Query(ge=1, le=LIMIT_MAX)] = 100,
    offset: Annotated[int, Query(ge=0)] = 0,
) -> Response:
    """Show edits that were made at once in several regions, and what came of them."""
    view = node_services(request).view
    found = await run_in_threadpool(conflicts_of, view)
    shown = {
        "conflicts": found[offset : offset + limit],
        "total": len(found),
        "open": sum(one["state"] == OPEN for one in found),
        "faults": view.replicated.faults(),
    }
    return fetched(request, shown)


@router.post(
    "/conflicts",
    responses=documents(200, Envelope[DecidedConflict], 400, 404, 409),
    openapi_extra=takes(Decision),
)
async def decide_conflict(request: Request, key: Key) -> Response:
    """Let a document be as it is, or as an overruled edit had it; in all regions."""
    services, body = node_services(request), await read_object(request)
    name, take = str(body.get("conflict")), body.get("take")
    if (known := services.view.replicated.conflict(name)) is None:
        raise not_found("conflict", name, "one of those that are listed")
    if take not in ("present", "edit"):
        raise InvalidDocument([Problem("take", "is neither present nor edit", "present, edit")])
    how = {"actor": actor_of(request), "request_id": key}
    await decide(services.view, services.gate, known, takes_edit=take == "edit", **how)
    return answer({"conflict": name, "state": DECIDED})
