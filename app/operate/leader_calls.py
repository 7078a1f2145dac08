"""What this node asks the leader for, which alone knows it or can do it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import httpx

from app.gate.refused import Refused
from app.peers import Peers, asking
from engine.core.errors import NotReady
from engine.raft.pysync.node import RaftNode

ANSWER_S = 5.0


class LeaderCalls:
    """See the module.

    Args:
        raft: this node's, which knows who leads.
        address: this node's Raft address.
        tokens: what nodes of this cluster show each other, one of them.
        peers: know where the leader's REST API is.
    """

    def __init__(self, raft: RaftNode, *, address: str, tokens: Sequence[str], peers: Peers):
        self._raft = raft
        self._address = address
        self._tokens = tokens
        self._peers = peers

    @property
    def is_here(self) -> bool:
        """Whether this node leads, and need not ask."""
        return self._raft.status().leader == self._address

    async def ask(self, method: str, path: str, document: Any = None) -> Any:
        """The `data` of the leader's answer.

        Raises:
            Refused: it said no.
            NotReady: there is no leader to ask, or it did not answer.
        """
        leader = self._raft.status().leader
        urls = [url for node, url in self._peers.members() if node.raft_address == leader]
        if not urls:
            raise NotReady("no leader is known; retry after a moment")
        try:
            return await ask_node(urls[0], self._tokens, method, path, document)
        except httpx.HTTPError as error:
            raise NotReady(f"the leader did not take it: {error}; retry after a moment") from None


async def ask_node(
    url: str,
    tokens: Sequence[str],
    method: str,
    path: str,
    document: Any = None,
    *,
    within_s: float = ANSWER_S,
) -> Any:
    """The `data` of the answer of another node of this cluster.

    Raises:
        Refused: it said no.
        httpx.HTTPError: it did not answer, or not as it should.
    """
    async with httpx.AsyncClient(timeout=within_s, **asking(url)) as client:
        for token in tokens:
            headers = {"X-Chronos-Peer": token}
            answer = await client.request(method, f"{url}{path}", json=document, headers=headers)
            if answer.status_code != httpx.codes.FORBIDDEN:
                break
    if answer.status_code == httpx.codes.CONFLICT:
        raise Refused("CONFLICT", answer.json()["error"]["message"])
    return answer.raise_for_status().json()["data"]
