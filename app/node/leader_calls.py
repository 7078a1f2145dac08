"""Internal requests to the leader, for what only the leader knows or can do."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from app.node.peers import Peers, request_peer
from app.writes.refused import Refused
from engine.core.errors import NotReady
from engine.core.lazy_imports import httpx
from engine.raft.pysync.node import RaftNode

TIMEOUT_S = 5.0


class LeaderClient:
    """Sends internal API requests to the current leader.

    Args:
        raft: this node's Raft instance, which knows the leader.
        address: this node's Raft address.
        tokens: the tokens to try when authenticating to a peer.
        peers: provides the URL of the leader's REST API.
    """

    def __init__(self, raft: RaftNode, *, address: str, tokens: Sequence[str], peers: Peers):
        self._raft = raft
        self._address = address
        self._tokens = tokens
        self._peers = peers

    @property
    def is_here(self) -> bool:
        """Whether this node is the leader, so that no request is needed."""
        return self._raft.status().leader == self._address

    async def request(self, method: str, path: str, document: Any = None) -> Any:
        """Send a request to the leader, and return the `data` of its response.

        Raises:
            Refused: the leader refused the request.
            NotReady: there is no leader, or it did not respond.
        """
        leader = self._raft.status().leader
        urls = [url for node, url in self._peers.members() if node.raft_address == leader]
        if not urls:
            raise NotReady("no leader is known; retry after a moment")
        try:
            return await call_node(urls[0], self._tokens, method, path, document)
        except httpx.HTTPError as error:
            raise NotReady(
                f"the request to the leader failed: {error}; retry after a moment"
            ) from None


async def call_node(
    url: str,
    tokens: Sequence[str],
    method: str,
    path: str,
    document: Any = None,
    *,
    within_s: float = TIMEOUT_S,
) -> Any:
    """Send a request to another node of the cluster, and return the `data` of its response.

    Raises:
        Refused: the node refused the request.
        httpx.HTTPError: the node did not respond, or returned another error.
    """
    response = await request_peer(url, tokens, method, path, timeout_s=within_s, json=document)
    if response.status_code == httpx.codes.CONFLICT:
        raise Refused("CONFLICT", response.json()["error"]["message"])
    return response.raise_for_status().json()["data"]
