"""Internal routes by which nodes exchange plugin modules and their status."""

from __future__ import annotations

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import accepts, body_of
from app.api.deps import node_of
from app.api.internal import internal_router
from app.api.problems import answer, invalid, not_found
from app.features.plugins.status import status_collector
from app.features.plugins.wiring import module_distributor
from engine.core import limits

router = internal_router()


@router.get("/plugins")
async def plugins(request: Request) -> Response:
    """Return the status of plugins on this node only, without forwarding the request."""
    return answer(node_of(request).get(status_collector).local_status())


@router.get("/plugins/modules")
async def module(request: Request, digest: str) -> Response:
    """Return a plugin's WebAssembly module to a node that does not have it."""
    data = await run_in_threadpool(node_of(request).get(module_distributor).read, digest)
    if data is None:
        raise not_found("module", digest, "try another node")
    return Response(data, media_type="application/wasm")


@router.put("/plugins/modules")
@accepts(limits.PLUGIN_MODULE)
async def take_module(request: Request, digest: str) -> Response:
    """Store a copy of a plugin's WebAssembly module sent by another node."""
    data = await body_of(request)
    stored_digest = await run_in_threadpool(node_of(request).get(module_distributor).store, data)
    if stored_digest != digest:
        raise invalid(
            "digest",
            f"does not match the uploaded bytes, whose digest is {stored_digest}",
            "upload the module again",
        )
    return answer({})
