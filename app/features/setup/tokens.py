"""Creates and looks up join tokens.

A token is stored as an API key that has no secret for the API, which gives it the permission
checks and the audit trail of keys. Its text is encrypted with the cluster's keyring, so a copy of
the log or a backup does not reveal it.
"""

from __future__ import annotations

import secrets
from contextlib import suppress
from typing import Final

from app.auth.keys import is_past
from app.features.setup.protocol import Role, Token
from app.node.context import NodeContext
from app.writes.refused import Refused
from engine.core.clock import rfc3339
from engine.core.ids import new_request_id
from engine.model.kinds import KINDS
from engine.model.resource import Resource

FIELD: Final = "join_token"
DEFAULT_TTL: Final = "24h"


def node_urls(node: NodeContext) -> list[str]:
    """Return the API URLs of the cluster's members, starting with this node's."""
    return [node.config.server.http.url(), *map(str, node.peers.urls())]


def valid_tokens(node: NodeContext) -> dict[str, Resource]:
    """Return the tokens with which a machine can join now, by name."""
    return {
        key.name: key
        for key in node.view.resources("key")
        if FIELD in key.own and not _is_outdated(node, key)
    }


def _is_outdated(node: NodeContext, key: Resource) -> bool:
    """Return whether a token has expired, was edited, or predates a restore or key rotation."""
    return (
        key.version > 1
        or key.own["cluster_id"] != node.replication.raft.membership.cluster_id
        or not key.own[FIELD].startswith(node.view.active_key())
        or is_past(key.body.get("expires_at", ""), node.clock.now_us())
    )


async def create_token(
    node: NodeContext, role: Role, ttl_us: int, actor: str
) -> tuple[Resource, str]:
    """Store a new token and return it with its text. Expired tokens are deleted.

    Raises:
        Refused: the cluster has no ID yet, or the caller may not grant the token's role.
    """
    await node.gate.proposer.barrier()
    cluster_id = node.replication.raft.membership.cluster_id
    if not cluster_id:
        raise Refused("CONFLICT", "the cluster has no ID yet; upgrade and start all nodes first")
    if role == "node" and not node.peer_tokens:
        raise Refused("CONFLICT", "this node has no Raft secret; stop it, and run chronos init")
    name = f"join-{secrets.token_hex(4)}"
    text = Token(role, cluster_id, name, node_urls(node), secrets.token_bytes(24)).text()
    await node.keyring.ready()
    saved = await node.gate.resources.save(
        KINDS["key"],
        {
            "name": name,
            "description": f"Join token for {role}s",
            "roles": ["admin" if role == "node" else "worker"],
            "expires_at": rfc3339(node.clock.now_us() + ttl_us),
        },
        if_version=0,
        actor=actor,
        request_id=new_request_id(),
        own={FIELD: node.keyring.seal(text, name), "role": role, "cluster_id": cluster_id},
    )
    for key in node.view.resources("key"):
        if FIELD in key.own and _is_outdated(node, key):
            with suppress(Refused):  # a concurrent request has deleted it
                await node.gate.resources.delete(key, actor=node.id, request_id=new_request_id())
    return saved, text


async def open_token(node: NodeContext, key: Resource) -> Token:
    """Decrypt a stored token."""
    if node.keyring.is_missing_key([key.own[FIELD]]):
        await node.keyring.fetch()
    return Token.parse(node.keyring.open(key.own[FIELD], key.name))
