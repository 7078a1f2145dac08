"""Base class for protocols that run attempts as coroutines on a dedicated event loop."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections import deque
from typing import Final

from engine.core.ids import ExecutionId
from engine.core.supervisor import critical_thread, spawn
from engine.dispatch.dispatcher import Ended, Request
from engine.dispatch.reactor import Reactor
from engine.dispatch.secrets.redactor import log_protocol_failure, secrets_of
from engine.model.jobs.job import Job
from engine.model.runs.execution import AttemptResult

SHUTDOWN_TIMEOUT_S: Final = 4.0
"""How long cancelled tasks have to finish when the node stops."""


class AsyncDispatcher(ABC):
    """A `Dispatcher` that runs attempts as coroutines on an event loop in its own thread."""

    def __init__(self, reactor: Reactor):
        self._reactor = reactor
        self._pending_starts: deque[Request] = deque()
        self._ended: deque[AttemptResult | Ended] = deque()
        self._running: dict[tuple[ExecutionId, int], asyncio.Task[None]] = {}
        self.is_leaving = False
        """Whether attempts are being cancelled because the node is shutting down."""
        self._loop = asyncio.new_event_loop()
        self._thread = critical_thread("dispatch-io", self._run)
        self._thread.start()

    @abstractmethod
    async def carry(self, request: Request) -> AttemptResult:
        """Make an attempt within its job's timeout, and return the result.

        If the attempt is aborted, this coroutine is cancelled and nothing is reported.
        """

    async def tend(self) -> None:  # noqa: B027  # optional for subclasses
        """Do background maintenance alongside the attempts, until cancelled at shutdown."""

    async def leave(self) -> None:  # noqa: B027  # optional for subclasses
        """Release all resources at shutdown, when no more attempts will arrive."""

    # ---- in the dispatch thread ---------------------------------------------------------------

    @abstractmethod
    def target(self, request: Request) -> str:
        """Return the key of an attempt's target. Attempts with the same key share one limit."""

    def expect(self, job: Job) -> None:  # noqa: B027  # optional for subclasses
        """Do nothing, because by default attempts need no preparation."""

    def begin(self, request: Request) -> None:
        """Queue an attempt to start on the event loop."""
        self._pending_starts.append(request)
        if len(self._pending_starts) == 1:  # otherwise a wakeup is already pending
            self._loop.call_soon_threadsafe(self._start)

    def collect(self) -> list[AttemptResult | Ended]:
        """Return the results of the attempts that have ended since the last call."""
        results = []
        while self._ended:  # drain it, because only the first result wakes the dispatch thread
            results.append(self._ended.popleft())
        return results

    def abort(self, request: Request) -> None:
        """Cancel an attempt, and discard its result if it has just finished."""
        key = request.execution.id, request.execution.attempt

        def cancel() -> None:
            if task := self._running.pop(key, None):
                task.cancel()

        self._loop.call_soon_threadsafe(cancel)
        for result in tuple(self._ended):
            if (result.execution_id, result.attempt) == key:
                self._ended.remove(result)

    def close(self) -> None:
        """Cancel all attempts, release resources and stop the event loop."""
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(SHUTDOWN_TIMEOUT_S)

    # ---- on the event loop --------------------------------------------------------------------

    def _run(self) -> None:
        asyncio.set_event_loop(self._loop)
        tending = spawn("connection-cleanup", self.tend, may_return=True, loop=self._loop)
        self._loop.run_forever()
        tending.cancel()
        self._loop.run_until_complete(self._shut_down(tending))
        self._loop.close()

    async def _shut_down(self, tending: asyncio.Task[None]) -> None:
        self.is_leaving = True
        running = tuple(self._running.values())
        self._running.clear()
        for task in running:
            task.cancel()
        await self.leave()
        await asyncio.wait((*running, tending), timeout=SHUTDOWN_TIMEOUT_S)
        other_tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for other_task in other_tasks:
            other_task.cancel()
        await asyncio.gather(*other_tasks, return_exceptions=True)
        # cleanup tasks started by the cancelled ones
        if closing := asyncio.all_tasks() - {asyncio.current_task()}:
            await asyncio.wait(closing, timeout=SHUTDOWN_TIMEOUT_S)
        for transport in [*getattr(self._loop, "_transports", {}).values()]:
            transport.abort()  # closing would wait to flush data to a hung server
        await asyncio.sleep(0)  # a transport is released one loop iteration after it is closed

    def _start(self) -> None:
        while self._pending_starts:
            self._start_attempt(self._pending_starts.popleft())

    def _start_attempt(self, request: Request) -> None:
        key = request.execution.id, request.execution.attempt
        self._running[key] = self._loop.create_task(self._report(request))

    async def _report(self, request: Request) -> None:
        """Make an attempt, and hand over its result unless it was aborted."""
        key = request.execution.id, request.execution.attempt
        try:
            result = await self.carry(request)
        except Exception as error:  # the dispatch worker ends the attempt when it times out
            log_protocol_failure(request, error, secrets_of(request))
            return
        if self._running.pop(key, None) is not None:
            self._ended.append(result)
            if len(self._ended) == 1:
                self._reactor.wake()
