"""REST routes that show namespace quota usage, and the holders and waiters of semaphores."""

from __future__ import annotations

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.quotas.schemas import NamespacesUse, SemaphoresUse
from app.features.quotas.usage import namespaces_in_use, semaphores_in_use

router = ApiRouter(prefix="/api/v1", needs="execution:read", dependencies=[Depends(confirm_read)])


@router.get("/namespaces/-/usage", tags=["namespaces"])
async def use_of_namespaces(request: Request) -> Reply[NamespacesUse]:
    """Show each namespace's quota usage and its number of waiting runs."""
    services = services_of(request)
    sizes = services.history.sizes
    usage = await run_in_threadpool(namespaces_in_use, services.view, sizes)
    return fetched(request, {"namespaces": usage, "total": len(usage)})


@router.get("/semaphores/-/usage", tags=["semaphores"])
async def use_of_semaphores(request: Request) -> Reply[SemaphoresUse]:
    """Show which runs hold a permit of each semaphore, and which are waiting for one."""
    usage = await run_in_threadpool(semaphores_in_use, services_of(request).view)
    return fetched(request, {"semaphores": usage, "total": len(usage)})
