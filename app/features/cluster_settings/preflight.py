"""Has each node check a change against its own configuration, before the change is committed."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Final

import httpx
import msgspec
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_of
from app.api.internal import internal_router, read_message
from app.api.problems import answer
from app.features.cluster_settings.record import config_after_restart, read_values
from app.features.cluster_settings.rotation import SecretRotation, check_secret_is_generated
from app.node.context import NodeContext
from app.node.leader_calls import call_node
from app.node.node_settings import secret_hash
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument
from engine.state.messages.resources import Draft

router = internal_router()

PATH: Final = "/internal/settings"


class Change(msgspec.Struct, frozen=True):
    """Either the record's next version, or the hash of the Raft secret that is to be replaced."""

    record: Draft | None = None
    secret_hash: str = ""


async def check_on_all_nodes(node: NodeContext, change: Change) -> list[str]:
    """Raise `Refused` if a node objects to a change. Return the members that did not respond."""
    objections, document = {node.id: await _objection(node, change)}, msgspec.to_builtins(change)
    for peer, url in node.peers.members():
        with suppress(httpx.HTTPError, Refused, ValueError):
            objections[peer.node] = await call_node(
                url, node.peer_tokens, "POST", PATH, document, within_s=5
            )
    if objection := next(filter(None, objections.values()), ""):
        raise Refused("CONFLICT", objection)
    return sorted(set(node.view.roster.names.values()) - objections.keys())


async def _objection(node: NodeContext, change: Change) -> str:
    try:
        if change.record:
            values = await read_values(node, change.record)
            await asyncio.to_thread(config_after_restart, node, values)
        elif change.secret_hash != secret_hash(node.replication.settings.secrets[0]):
            return f"{node.id} uses another Raft secret; finish the manual rotation first"
        else:
            await asyncio.to_thread(check_secret_is_generated, node)
    except InvalidDocument as error:
        return f"{node.id} would not start: {error}"
    except Refused as error:
        return str(error)
    return ""


@router.post("/settings")
async def check_change(request: Request) -> Response:
    """Return this node's objection to a change, which is empty if it has none."""
    change = await read_message(request, Change, "body", "send a change of settings")
    return answer(await _objection(node_of(request), change))


@router.put("/settings")
async def start_rotation(request: Request) -> Response:
    """Begin a rotation of the Raft secret that all nodes have checked."""
    await node_of(request).get(SecretRotation).start()
    return answer({})
