"""Routes that list and transfer the owners whose permissions jobs and resources use."""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_fields
from app.api.deps import Key, actor_of, confirm_read, node_services, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.access.owner_writes import OwnershipWrites
from app.features.access.owners_schemas import OwnedResource, OwnedResources, TransferRequest
from app.writes.refused import Refused
from engine.core.errors import Problem
from engine.guard.delegation import describe_need
from engine.model.jobs.job import Document

router = ApiRouter(
    prefix="/api/v1/owners",
    needs="job:read",
    tags=["owners"],
    dependencies=[Depends(confirm_read)],
)
_LIST_HINT: Final = "use a resource listed by chronosctl access owner list"


@router.get("")
async def list_owned_resources(
    request: Request,
    owner: Annotated[str, Query(description="Only jobs and resources of this owner.")] = "",
    suspended: Annotated[
        bool, Query(description="Only jobs and resources that are suspended.")
    ] = False,
) -> Reply[OwnedResources]:
    """List the jobs and resources that act with their owner's permissions."""
    matching = [
        entry
        for entry in (await run_in_threadpool(_owned_resources, request)).values()
        if owner in ("", entry["owner"]) and (entry["suspended_reason"] or not suspended)
    ]
    return fetched(request, {"resources": matching, "total": len(matching)})


@router.post(
    "/-/transfer",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(TransferRequest),
)
@needs("admin:users", everywhere=True)
async def transfer_ownership(request: Request, key: Key) -> Reply[OwnedResources]:
    """Transfer jobs and resources to a new owner, and resume any that are suspended.

    The new owner must have the permissions that they use.
    """
    services = node_services(request)
    document = await read_fields(request, ("to", "resources", "from"))
    owner = document.get("to")
    if not owner or not isinstance(owner, str):
        raise invalid("to", "must name the new owner", "a user, key:NAME or client:NAME")
    if not services.owners.exists(owner):
        hint = "a user, a valid key as key:NAME, a key of auth.keys by its name, or client:NAME"
        raise not_found("owner", owner, hint)
    entries = await run_in_threadpool(_owned_resources, request)
    is_repeated = services.gate.proposer.earlier_result(key) is not None
    keys = [] if is_repeated else _selected_keys(entries, document)
    for selected in keys:
        if missing := services.owners.missing(owner, selected):
            reason = f"{entries[selected]['resource']} needs {missing}, which {owner} does not have"
            problem = Problem("to", reason, "grant it, or choose another owner")
            raise Refused("CONFLICT", reason, (problem,))
    await services.gate.writer(OwnershipWrites).transfer(
        keys, owner, actor=actor_of(request), request_id=key
    )
    moved = [entries[selected] | {"owner": owner, "suspended_reason": ""} for selected in keys]
    return answer({"resources": moved, "total": len(moved)})


def _owned_resources(request: Request) -> dict[str, OwnedResource]:
    """Return the visible jobs and resources that use an owner's permissions, sorted by name."""
    full_view = node_services(request).view
    entries: dict[str, OwnedResource] = {}
    for key, ownership in services_of(request).view.ownerships().items():
        if permissions := sorted({describe_need(need) for need in full_view.delegations(key)}):
            job = None if full_view.resource(key) else full_view.job(key)
            entries[key] = {
                "resource": f"job/{job.namespace}/{job.name}" if job else key.replace("//", "/"),
                "owner": ownership.owner,
                "permissions": permissions,
                "suspended_reason": ownership.suspension,
            }
    return dict(sorted(entries.items(), key=lambda item: item[1]["resource"]))


def _selected_keys(entries: dict[str, OwnedResource], document: Document) -> list[str]:
    """Return the keys of the jobs and resources that a transfer request selects."""
    names, previous = document.get("resources") or [], document.get("from")
    if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
        raise invalid("resources", "must be a list of names", '["job/web/deploy"]')
    if bool(names) == bool(previous):
        raise invalid(
            "resources",
            "exactly one of the fields `resources` and `from` must be set",
            "list the resources to transfer, or name their current owner in `from`",
        )
    if previous:
        if keys := [key for key, entry in entries.items() if entry["owner"] == previous]:
            return keys
        raise not_found(
            "owner", str(previous), "use an owner listed by chronosctl access owner list"
        )
    by_name = {entry["resource"]: key for key, entry in entries.items()}
    if unknown := [name for name in names if name not in by_name]:
        raise not_found("owned resource", unknown[0], _LIST_HINT)
    return [by_name[name] for name in dict.fromkeys(names)]
