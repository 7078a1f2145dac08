"""Puts content on a majority of the nodes, before a write or a result refers to it."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Final, NamedTuple

import msgspec
import structlog

from app.node.context import NodeContext
from app.node.peers import request_peer
from engine.core.errors import NotReady
from engine.core.lazy_imports import httpx
from engine.files.store import ContentId

log = structlog.get_logger(__name__)

PATH: Final = "/internal/content"
COPY_S: Final = 3600.0
"""How long the largest files may take to reach a majority, also while nodes restart."""
REFUSED_S: Final = 30.0
"""How long a node that responds may refuse content, since it may be making room for it."""
RETRY_S: Final = 1.0


class CopyRequest(msgspec.Struct, frozen=True):
    """Asks a node to fetch content, preferably from the node `source`."""

    source: str
    contents: list[ContentId]


class _Failure(NamedTuple):
    """Why a node lacks content. A refusal is its own response."""

    reason: str
    is_refusal: bool


class MajorityCopier:
    """Has the other nodes fetch content of this one. It works in any event loop."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._requests: set[asyncio.Task[_Failure | None]] = set()

    async def spread(self, contents: Sequence[ContentId], wait_s: float = COPY_S) -> None:
        """Wait until a majority has some content. The other nodes continue in the background.

        Raises:
            NotReady: that has not happened within `wait_s`, or too many nodes refuse it.
        """
        loop, failures = asyncio.get_running_loop(), list[_Failure]()
        refusals_end_s = loop.time() + REFUSED_S
        with suppress(TimeoutError):
            async with asyncio.timeout(wait_s):
                while not await self._reaches_majority(contents, failures):
                    if not any(failure.is_refusal for failure in failures):
                        refusals_end_s = loop.time() + REFUSED_S  # the nodes are only away
                    elif loop.time() >= refusals_end_s:
                        break
                    await asyncio.sleep(RETRY_S)
                else:
                    return
        reasons = "; ".join(failure.reason for failure in failures) or "it took too long"
        raise NotReady(f"could not be copied to a majority of the nodes ({reasons})")

    async def _reaches_majority(
        self, contents: Sequence[ContentId], failures: list[_Failure]
    ) -> bool:
        """Ask each node once, and replace `failures` with those of the voters."""
        node = self._node
        address = node.config.cluster.raft.address
        voters = node.replication.raft.membership.voters or {address}
        missing = len(voters) // 2 + 1 - (address in voters)
        votes = []
        for member, url in node.peers.members():
            task = asyncio.create_task(self.request_copy(member.node, url, contents))
            self._requests.add(task)
            task.add_done_callback(self._requests.discard)
            if member.raft_address in voters:
                votes.append(task)
        if missing == 0:  # this is the only voter
            return True
        failures.clear()
        for vote in asyncio.as_completed(votes):
            if failure := await vote:
                failures.append(failure)
            elif (missing := missing - 1) == 0:
                return True
        return False

    async def request_copy(
        self, name: str, url: str, contents: Sequence[ContentId]
    ) -> _Failure | None:
        """Have one node fetch some content, and return why it could not, if so."""
        body = msgspec.json.encode(CopyRequest(self._node.id, [*contents]))
        try:
            response = await request_peer(
                url, self._node.peer_tokens, "POST", PATH, timeout_s=COPY_S, content=body
            )
        except httpx.HTTPError as error:
            failure = _Failure(f"{name} does not respond", is_refusal=False)
            log.info("content could not be copied", node=name, reason=str(error))
        else:
            if response.is_success:
                return None
            reason = response.text[:200] or f"status {response.status_code}"
            failure = _Failure(f"{name}: {reason}", is_refusal=True)
            log.warning("content could not be copied", node=name, reason=reason)
        return failure
