"""Lists the namespaces and tags in use, so that users can pick from them."""

from __future__ import annotations

from collections import Counter
from typing import Annotated

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.envelope import errors
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.jobs.groups_schemas import Group, Groups
from engine.state.view import View

router = ApiRouter(
    prefix="/api/v1", needs="job:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)


@router.get("/groups", responses=errors(400))
async def list_groups(
    request: Request,
    limit: Annotated[
        int,
        Query(ge=1, le=1000, description="Maximum number of namespaces, and of tags, to return."),
    ] = 200,
) -> Reply[Groups]:
    """List the namespaces and tags in use, starting with those that have the most jobs."""
    groups = await run_in_threadpool(_groups, services_of(request).view, limit)
    return fetched(request, groups)


def _groups(view: View, limit: int) -> Groups:
    namespaces, tags = Counter[str](), Counter[str]()
    for job in view.jobs():
        namespaces[job.namespace] += 1
        tags.update(f"{key}:{value}" for key, value in job.spec.tags.items())
    return {"namespaces": _largest(namespaces, limit), "tags": _largest(tags, limit)}


def _largest(sizes: Counter[str], limit: int) -> list[Group]:
    ranked = sorted(sizes.items(), key=lambda item: (-item[1], item[0]))
    return [{"name": name, "jobs": count} for name, count in ranked[:limit]]
