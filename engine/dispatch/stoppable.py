"""Base class for protocols that stop work over its connection, and report how it ended."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from weakref import WeakSet

from engine.core.clock import Clock
from engine.dispatch.carrier import PooledClient, PooledDispatcher
from engine.dispatch.dispatcher import MaySend, Request, WorkerLimits
from engine.dispatch.reactor import Reactor
from engine.dispatch.result_buffer import AttemptKey


class StoppableDispatcher[K: PooledClient](PooledDispatcher[K]):
    """Stops an attempt by moving its deadline to now, so that it is interrupted only once."""

    def __init__(self, reactor: Reactor, limits: WorkerLimits, clock: Clock, may_send: MaySend):
        self._deadlines: dict[AttemptKey, asyncio.Timeout] = {}
        self._stopped: WeakSet[asyncio.Task[None]] = WeakSet()
        super().__init__(reactor, limits, clock, may_send)

    def stop(self, request: Request) -> None:
        """Stop an attempt's work, and report the attempt once that has ended."""
        key = request.execution.id, request.execution.attempt
        self._loop.call_soon_threadsafe(self._expire, key)

    # ---- on the event loop -----------------------------------------------------------------------

    @property
    def is_stopped(self) -> bool:
        """Whether the attempt of the current task has been stopped."""
        return asyncio.current_task() in self._stopped

    @asynccontextmanager
    async def deadline(self, request: Request) -> AsyncIterator[None]:
        """Raise `TimeoutError` when the attempt times out or is stopped."""
        key = request.execution.id, request.execution.attempt
        if self.is_stopped:
            raise TimeoutError
        async with asyncio.timeout(request.job.spec.timeout_us / 1e6) as deadline:
            self._deadlines[key] = deadline
            try:
                yield
            finally:
                del self._deadlines[key]

    def _expire(self, key: AttemptKey) -> None:
        if task := self._running.get(key):
            self._stopped.add(task)
            if (deadline := self._deadlines.get(key)) and not deadline.expired():
                deadline.reschedule(self._loop.time())
