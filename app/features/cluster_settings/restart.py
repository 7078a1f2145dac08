"""Restarts one node on request, if the cluster can spare it."""

from __future__ import annotations

import asyncio
import secrets
from typing import Final

import httpx
import msgspec
import structlog
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_of
from app.api.internal import internal_router, read_message
from app.api.problems import answer
from app.features.cluster_settings.record import config_after_restart, stored_record
from app.node.context import NodeContext
from app.node.leader_calls import call_node
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument

log = structlog.get_logger(__name__)
router = internal_router()

PATH: Final = "/internal/restart"


class NodeState(msgspec.Struct, frozen=True):
    """Whether a node is ready for a restart, or back from one.

    Attributes:
        instance: changes with each restart. It is empty if the node does not respond.
        problem: why the node is not ready, as a phrase that follows its name.
        settings_version: the version of the cluster-wide settings that its next start would use.
    """

    instance: str = ""
    problem: str = ""
    settings_version: int = 0


async def node_states(node: NodeContext) -> dict[str, NodeState]:
    """Return the state of every member, by node ID."""
    peers = node.peers.members()
    states = dict.fromkeys(node.view.roster.names.values(), NodeState(problem="has not joined"))
    states[node.id] = _own_state(node)
    responses = await asyncio.gather(*(_peer_state(node, url) for _, url in peers))
    states |= {peer.node: state for (peer, _), state in zip(peers, responses, strict=True)}
    # A node that started without the latest settings would soon restart again, out of turn.
    latest = stored_record(node).version
    for name, state in states.items():
        if not state.problem and state.settings_version < latest:
            states[name] = NodeState(state.instance, "has not stored the latest settings")
    return dict(sorted(states.items()))


def _instance(_node: NodeContext) -> str:
    """Create the ID of this run of the node. A restart can keep the process ID."""
    return secrets.token_hex(8)


def _own_state(node: NodeContext) -> NodeState:
    instance, settings = node.get(_instance), node.replication.settings
    if settings.restart_requested.is_set():
        return NodeState(instance, "is finishing its runs before it restarts")
    if problem := node.control.health_problem():
        return NodeState(instance, f"is not healthy ({problem.reason})")
    return NodeState(instance, settings_version=settings.stored_version)


async def _peer_state(node: NodeContext, url: str) -> NodeState:
    try:
        return msgspec.convert(await call_node(url, node.peer_tokens, "GET", PATH), NodeState)
    except httpx.HTTPError:
        return NodeState(problem="does not respond")


async def request_restart(node: NodeContext, name: str, instance: str) -> None:
    """Have a member restart, unless it is no longer the given instance.

    Raises:
        Refused: there is no such member, another one is not ready, or it would not start again.
    """
    states = await node_states(node)
    if name not in states:
        message = f"{name[:60]!r} is not a node of this cluster; it has {', '.join(states)}"
        raise Refused("NOT_FOUND", message)
    for other, state in states.items():
        if state.problem and (other != name or not state.instance):
            raise Refused("CONFLICT", f"{other} {state.problem}; repeat this once it is healthy")
    if name == node.id:
        await _restart(node, instance)
        return
    url = next(url for peer, url in node.peers.members() if peer.node == name)
    try:
        await call_node(url, node.peer_tokens, "POST", PATH, {"instance": instance})
    except httpx.HTTPError as error:
        message = f"{name} did not confirm the restart ({error}); see its log"
        raise Refused("CONFLICT", message) from None


async def _restart(node: NodeContext, instance: str) -> None:
    if instance != node.get(_instance):
        return
    if node.config.cluster.standby:
        message = f"{node.id} would be on standby again; restart it by hand, without --standby"
        raise Refused("CONFLICT", message)
    try:
        await asyncio.to_thread(config_after_restart, node, {})
    except InvalidDocument as error:
        raise Refused("CONFLICT", f"{node.id} would not start: {error}") from None
    log.info("restart requested", node=node.id)
    node.replication.settings.restart_requested.set()


@router.get("/restart")
async def own_state(request: Request) -> Response:
    """Return whether this node is ready for a restart."""
    return answer(msgspec.to_builtins(_own_state(node_of(request))))


@router.post("/restart")
async def restart_this_node(request: Request) -> Response:
    """Restart this node on behalf of the node that received the request."""
    state = await read_message(request, NodeState, "body", "send the instance to restart")
    await _restart(node_of(request), state.instance)
    return answer({})
