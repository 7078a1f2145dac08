"""Owners: whose permissions jobs and resources use, and transfers to another owner."""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import read_fields
from app.api.deps import Key, actor_of, confirm_read, node_services, services_of
from app.api.problems import answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.api.schemas.envelope import Envelope, documents, takes
from app.api.schemas.owners import OwnedResources, TransferRequest
from app.gate.refused import Refused
from engine.core.errors import Problem
from engine.guard.delegation import describe
from engine.model.job import Document

router = ApiRouter(
    prefix="/api/v1/owners",
    needs="job:read",
    tags=["owners"],
    dependencies=[Depends(confirm_read)],
)
_LIST_HINT: Final = "a resource that chronosctl owner list shows"


@router.get("", responses=documents(200, Envelope[OwnedResources]))
async def list_owned_resources(
    request: Request,
    owner: Annotated[str, Query(description="Only those of this owner.")] = "",
    suspended: Annotated[bool, Query(description="Only those that are suspended.")] = False,
) -> Response:
    """List the jobs and resources that act with their owner's permissions."""
    found = [
        entry
        for entry in (await run_in_threadpool(_entries, request)).values()
        if owner in ("", entry["owner"]) and (entry["suspended_reason"] or not suspended)
    ]
    return fetched(request, {"resources": found, "total": len(found)})


@router.post(
    "/-/transfer",
    responses=documents(200, Envelope[OwnedResources], 400, 404, 409, 503),
    openapi_extra=takes(TransferRequest),
)
@needs("admin:users", everywhere=True)
async def transfer_ownership(request: Request, key: Key) -> Response:
    """Give jobs and resources to a new owner, who must have their permissions, and resume them."""
    services = node_services(request)
    document = await read_fields(request, ("to", "resources", "from"))
    owner = document.get("to")
    if not owner or not isinstance(owner, str):
        raise invalid("to", "must name the new owner", "a user, key:NAME or client:NAME")
    if not services.owners.exists(owner):
        hint = "a user, a valid key as key:NAME, a key of auth.keys by its name, or client:NAME"
        raise not_found("owner", owner, hint)
    entries = await run_in_threadpool(_entries, request)
    is_repeated = services.gate.proposer.accepted(key) is not None
    keys = [] if is_repeated else _selected(entries, document)
    for selected in keys:
        if missing := services.owners.missing(owner, selected):
            reason = f"{entries[selected]['resource']} needs {missing}, which {owner} does not have"
            problem = Problem("to", reason, "grant it, or choose another owner")
            raise Refused("CONFLICT", reason, (problem,))
    await services.gate.ownerships.transfer(keys, owner, actor=actor_of(request), request_id=key)
    moved = [entries[selected] | {"owner": owner, "suspended_reason": ""} for selected in keys]
    return answer({"resources": moved, "total": len(moved)})


def _entries(request: Request) -> dict[str, Document]:
    """What the caller may see of all that uses delegated permissions, by key, sorted by name."""
    whole, entries = node_services(request).view, {}
    for key, ownership in services_of(request).view.ownerships().items():
        if permissions := sorted({describe(need) for need in whole.delegations(key)}):
            job = None if whole.resource(key) else whole.job(key)
            entries[key] = {
                "resource": f"job/{job.namespace}/{job.name}" if job else key.replace("//", "/"),
                "owner": ownership.owner,
                "permissions": permissions,
                "suspended_reason": ownership.suspension,
            }
    return dict(sorted(entries.items(), key=lambda item: str(item[1]["resource"])))


def _selected(entries: dict[str, Document], document: Document) -> list[str]:
    """The keys of what a transfer request names."""
    names, previous = document.get("resources") or [], document.get("from")
    if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
        raise invalid("resources", "must be a list of names", '["job/web/deploy"]')
    if bool(names) == bool(previous):
        raise invalid("resources", "or from is needed, but not both", "name one of them")
    if previous:
        if keys := [key for key, entry in entries.items() if entry["owner"] == previous]:
            return keys
        raise not_found("owner", str(previous), "an owner that chronosctl owner list shows")
    by_name = {entry["resource"]: key for key, entry in entries.items()}
    if unknown := [name for name in names if name not in by_name]:
        raise not_found("owned resource", unknown[0], _LIST_HINT)
    return [by_name[name] for name in dict.fromkeys(names)]
