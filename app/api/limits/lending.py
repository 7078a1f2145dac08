"""Borrows rate limit tokens from other nodes when this node's share is used up.

Tokens are moved and never created, so the cluster stays within the limit even if messages are lost.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from typing import Final

from app.api.limits.buckets import Bucket, Limit
from app.node.peers import request_peer
from engine.core.lazy_imports import httpx

PATH: Final = "/internal/limits"
TIMEOUT_S: Final = 0.5
BORROW_BACKOFF_US: Final = 250_000
"""Microseconds to wait before borrowing again after receiving almost no tokens."""
MIN_USEFUL_SHARE: Final = 0.01
"""Fraction of a node's share below which borrowed tokens count as almost none."""
CONCURRENT_BORROWS_MAX: Final = 16
"""Maximum number of buckets that borrow at once. Callers with other empty buckets must wait."""


class TokenBorrower:
    """Requests rate limit tokens from the other nodes.

    Args:
        peers: returns the known base URLs of the other nodes' REST APIs.
        tokens: the credentials to try when authenticating to a peer.
        others: returns the number of other live nodes.
    """

    def __init__(
        self,
        peers: Callable[[], list[str]] = list,
        *,
        tokens: Sequence[str] = (),
        others: Callable[[], int] = lambda: 0,
    ):
        self._peers = peers
        self._tokens = tokens
        self.peer_count = others
        self._active_requests = 0

    async def borrow(self, limit: Limit, key: str, bucket: Bucket) -> None:
        """Refill this node's empty rate limit bucket with tokens from other nodes that have any."""
        if bucket.borrow_task is None:
            is_dry = limit.clock_us() < bucket.dry_until_us
            if is_dry or self._active_requests >= CONCURRENT_BORROWS_MAX or not self.peer_count():
                return
            self._active_requests += 1
            bucket.borrow_task = asyncio.create_task(self._fill(limit, key, bucket))
        # Cancelling one request must not cancel the borrowing that other requests wait for.
        await asyncio.shield(bucket.borrow_task)

    async def _fill(self, limit: Limit, key: str, bucket: Bucket) -> None:
        try:
            urls = self._peers()
            per_peer = (limit.share - bucket.here) / max(1, len(urls))
            responses = await asyncio.gather(
                *(self.request_tokens(url, limit, key, per_peer) for url in urls)
            )
            brought = sum(lent for lent, _ in responses)
            bucket.here += brought
            bucket.elsewhere = sum(remaining for _, remaining in responses)
            if brought < max(1.0, limit.share * MIN_USEFUL_SHARE):
                bucket.dry_until_us = limit.clock_us() + BORROW_BACKOFF_US
        finally:
            self._active_requests -= 1
            bucket.borrow_task = None

    async def request_tokens(
        self, url: str, limit: Limit, key: str, wanted: float
    ) -> tuple[float, float]:
        """Borrow rate limit tokens from a peer; return (given, remaining), or zeros on error."""
        body = {"limit": limit.name, "key": key, "wanted": wanted}
        try:
            response = await request_peer(
                url, self._tokens, "POST", PATH, timeout_s=TIMEOUT_S, json=body
            )
            data = response.raise_for_status().json()["data"]
            return float(data["given"]), float(data["left"])
        except httpx.HTTPError, ValueError, KeyError, TypeError:
            pass  # the peer is down or predates rate limits; the node count will catch up
        return 0.0, 0.0
