"""Keeps a process from taking the name of a worker that is still connected or has commands."""

from __future__ import annotations

import asyncio
from contextlib import suppress

from msgspec import Struct
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_services
from app.api.internal import internal_router, read_message
from app.api.problems import answer
from app.features.workers.exchange import Register
from app.features.workers.wiring import worker_service
from app.features.workers.worker_service import NEXT_CLAIM_S
from app.node.context import NodeContext
from app.node.peers import request_peer
from app.writes.refused import Refused
from engine.core.lazy_imports import httpx
from engine.state.worker_registry import Worker
from engine.state.workers import runs_by_worker

router = internal_router()


class WorkerSession(Struct):
    """One process of a worker."""

    name: str
    session: str


@router.post("/worker-connected")
async def worker_connected(request: Request) -> Response:
    """Report whether a worker's process is claiming runs from this node."""
    worker = await read_message(request, WorkerSession, "body", "send a name and session")
    service = node_services(request).context.get(worker_service)
    return answer(await service.is_connected(worker.name, worker.session))


async def refuse_clone(node: NodeContext, name: str, newcomer: Register, actor: str) -> None:
    """Raise `Refused` if the newcomer is a copy of a worker that claims runs on any node.

    Any other process takes the name over, which is how deployments replace a worker.
    """
    worker = node.view.worker(name)
    if (
        not (worker and worker.machine and newcomer.machine)
        or not newcomer.machine.may_be_clone_of(worker.machine)
        or worker.by != actor
        or worker.is_silent(node.clock.now_us())
    ):
        return
    if await _is_connected(node, worker):
        # It names no field, so the worker keeps trying instead of exiting.
        remedy = "stop that process, or give this one another name with --name"
        raise Refused("CONFLICT", f"another process is connected as the worker {name}; {remedy}")


async def refuse_while_commands_wait(
    node: NodeContext, name: str, newcomer: Register, actor: str
) -> None:
    """Raise `Refused` while commands may be waiting for a worker with another data directory.

    The newcomer cannot take them over, and would repeat them before they have ended. A worker that
    is still connected ends them itself when it loses its name.
    """
    worker = node.view.worker(name)
    if (
        not (worker and worker.machine and newcomer.machine)
        or worker.machine.directory_id == newcomer.machine.directory_id
        or worker.by != actor
        or worker.is_silent(node.clock.now_us())
        or not runs_by_worker(node.view.open_executions())[name]
    ):
        return
    if not await _is_connected(node, worker):
        raise Refused("CONFLICT", f"waiting for the commands of the former worker {name} to end")


async def _is_connected(node: NodeContext, worker: Worker) -> bool:
    name, session = worker.name, worker.session
    own = node.get(worker_service).is_connected(name, session)
    others = (_is_connected_to(node, url, name, session) for url in node.peers.urls())
    return any(await asyncio.gather(own, *others))


async def _is_connected_to(node: NodeContext, url: str, name: str, session: str) -> bool:
    with suppress(httpx.HTTPError):
        response = await request_peer(
            url,
            node.peer_tokens,
            "POST",
            "/internal/worker-connected",
            timeout_s=NEXT_CLAIM_S + 1,
            json={"name": name, "session": session},
        )
        return response.is_success and bool(response.json()["data"])
    return False
