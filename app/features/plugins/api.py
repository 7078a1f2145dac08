"""REST routes for uploading plugin modules and viewing plugin status and overhead."""

from __future__ import annotations

from typing import Any, Final

from fastapi import Depends
from starlette.requests import Request

from app.api.body import accepts, body_of
from app.api.deps import confirm_read, node_of, services_of
from app.api.envelope import errors
from app.api.problems import Reply, answer, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.features.plugins.schemas import PluginModule, PluginStates
from app.features.plugins.status import merge_installed, status_collector
from app.features.plugins.wiring import module_distributor
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.model.resource import PLUGIN

router = ApiRouter(
    prefix="/api/v1/plugins",
    needs="plugin:read",
    tags=["plugins"],
    dependencies=[Depends(confirm_read)],
)

_MODULE: Final[dict[str, Any]] = {
    "requestBody": {
        "required": True,
        "description": "The compiled WebAssembly module (a .wasm file).",
        "content": {"application/octet-stream": {"schema": {"type": "string", "format": "binary"}}},
    }
}


@router.get("/-/status")
async def list_plugin_states(request: Request) -> Reply[PluginStates]:
    """Show the status of each plugin on all nodes, and how much time it takes."""
    gathering = node_of(request).get(status_collector)
    nodes = await gathering.all()
    states = gathering.states(services_of(request).view.resources(PLUGIN), nodes)
    body: PluginStates = {
        "plugins": states,
        "total": len(states),
        "unavailable_reason": nodes[0]["lacking"],
        "installed": merge_installed(nodes),
    }
    return fetched(request, body)


@router.post(
    "/-/modules",
    responses=errors(400, 503),
    openapi_extra=_MODULE,
)
@needs("plugin:create")
@accepts(limits.PLUGIN_MODULE)
async def send_plugin_module(request: Request) -> Reply[PluginModule]:
    """Upload a WebAssembly module to the nodes, so that a plugin can use it by SHA-256.

    Uploading the same bytes again is safe. A 503 response can also mean that the module is still
    being compiled.
    """
    data = await body_of(request)
    if not data:
        raise invalid("body", "is empty", "send the contents of a .wasm file")
    module = await node_of(request).get(module_distributor).take(data)
    if module.problems:
        raise InvalidDocument([Problem("module", text) for text in module.problems])
    return answer({"module": module.digest, "size": module.size, "hooks": list(module.hooks)})
