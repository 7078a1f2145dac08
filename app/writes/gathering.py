"""Batches concurrent requests into a few Raft log entries, returning each caller's result."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import Final

BATCH_DELAY_S: Final = 0.01
BATCH_MAX: Final = 1_000
ENTRY_EVENTS: Final = 1_000
ENTRY_BYTES: Final = 4 << 20
"""Maximum number of events, and their total size, in one Raft log entry."""


class RequestBatcher[RequestT, ResultT]:
    """Collects concurrent requests for a short time and proposes them as one batch.

    Args:
        propose: writes a batch to the Raft log, and returns one result per request, in order.
    """

    def __init__(self, propose: Callable[[list[RequestT]], Awaitable[Sequence[ResultT]]]):
        self._propose = propose
        self._waiting: list[tuple[RequestT, asyncio.Future[ResultT]]] = []
        self._task: asyncio.Task[None] | None = None

    async def take(self, request: RequestT) -> ResultT:
        """Submit a request and return its result once committed. Raises what `propose` raises."""
        future: asyncio.Future[ResultT] = asyncio.get_running_loop().create_future()
        self._waiting.append((request, future))
        if self._task is None:
            self._task = asyncio.create_task(self._send())
        return await future

    async def _send(self) -> None:
        """Propose the waiting requests in batches, until none are left."""
        try:
            while self._waiting:
                await asyncio.sleep(BATCH_DELAY_S)
                batch, self._waiting = self._waiting[:BATCH_MAX], self._waiting[BATCH_MAX:]
                await self._process_batch(batch)
        finally:
            self._task = None

    async def _process_batch(
        self, batch: Sequence[tuple[RequestT, asyncio.Future[ResultT]]]
    ) -> None:
        futures = [future for _, future in batch]
        try:
            results = await self._propose([request for request, _ in batch])
        except Exception as error:  # pass any error on to the waiting callers
            for future in futures:
                if not future.done():  # otherwise its caller was cancelled
                    future.set_exception(error)
            return
        for future, result in zip(futures, results, strict=True):
            if not future.done():
                future.set_result(result)
