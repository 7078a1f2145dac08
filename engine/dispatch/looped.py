"""Protocols whose attempts are coroutines: an event loop in a thread of its own."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections import deque
from typing import Final

from engine.core.ids import ExecutionId
from engine.core.supervisor import critical_thread, spawn
from engine.dispatch.dispatcher import Request
from engine.dispatch.reactor import Reactor
from engine.dispatch.redactor import log_protocol_failure, secrets_of
from engine.model.execution import AttemptResult
from engine.model.job import Job

LEAVE_S: Final = 4.0
"""So long what is cancelled has to end when the node stops."""


class Looped(ABC):
    """A `Dispatcher`; see the module."""

    def __init__(self, reactor: Reactor):
        self._reactor = reactor
        self._begun: deque[Request] = deque()
        self._ended: deque[AttemptResult] = deque()
        self._running: dict[tuple[ExecutionId, int], asyncio.Task[None]] = {}
        self.is_leaving = False
        """Whether attempts are cancelled because the node stops, and not for their own sake."""
        self._loop = asyncio.new_event_loop()
        self._thread = critical_thread("dispatch-io", self._run)
        self._thread.start()

    @abstractmethod
    async def carry(self, request: Request) -> AttemptResult:
        """Make an attempt within its job's time-out, and report what came of it.

        Cancelled where it is aborted; nothing is reported then.
        """

    async def tend(self) -> None:  # noqa: B027  # many have nothing
        """What there is to do beside attempts; cancelled at the end."""

    async def leave(self) -> None:  # noqa: B027  # many have nothing
        """Give everything back: no attempt will come any more."""

    # ---- in the worker's thread ---------------------------------------------------------------

    @abstractmethod
    def target(self, request: Request) -> str:
        """As in `Dispatcher`."""

    def expect(self, job: Job) -> None:  # noqa: B027  # as it says
        """Nothing is made ready."""

    def begin(self, request: Request) -> None:
        """Hand the attempt to the loop."""
        self._begun.append(request)
        if len(self._begun) == 1:  # else they are taken together with the one before
            self._loop.call_soon_threadsafe(self._start)

    def collect(self) -> list[AttemptResult]:
        """What has ended since the last call."""
        found = []
        while self._ended:  # to the end: only the first of several wakes the worker
            found.append(self._ended.popleft())
        return found

    def abort(self, request: Request) -> None:
        """Cancel an attempt; what ended meanwhile is not reported."""
        key = request.execution.id, request.execution.attempt

        def cancel() -> None:
            if task := self._running.pop(key, None):
                task.cancel()

        self._loop.call_soon_threadsafe(cancel)
        for one in tuple(self._ended):
            if (one.execution_id, one.attempt) == key:
                self._ended.remove(one)

    def close(self) -> None:
        """Cancel everything, and give it back."""
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(LEAVE_S)

    # ---- on the loop --------------------------------------------------------------------------

    def _run(self) -> None:
        asyncio.set_event_loop(self._loop)
        tending = spawn("connection-cleanup", self.tend, may_return=True, loop=self._loop)
        self._loop.run_forever()
        tending.cancel()
        self._loop.run_until_complete(self._leave(tending))
        self._loop.close()

    async def _leave(self, tending: asyncio.Task[None]) -> None:
        self.is_leaving = True
        running = tuple(self._running.values())
        self._running.clear()
        for task in running:
            task.cancel()
        await self.leave()
        await asyncio.wait((*running, tending), timeout=LEAVE_S)
        others = asyncio.all_tasks() - {asyncio.current_task()}
        for one in others:
            one.cancel()
        await asyncio.gather(*others, return_exceptions=True)
        if closing := asyncio.all_tasks() - {asyncio.current_task()}:  # what those had open
            await asyncio.wait(closing, timeout=LEAVE_S)
        for transport in [*getattr(self._loop, "_transports", {}).values()]:
            transport.abort()  # one whose server hangs would send the rest first
        await asyncio.sleep(0)  # a transport is given back one round after it is closed

    def _start(self) -> None:
        while self._begun:
            request = self._begun.popleft()
            key = request.execution.id, request.execution.attempt
            self._running[key] = self._loop.create_task(self._report(request))

    async def _report(self, request: Request) -> None:
        """Make an attempt, and hand over its result unless it was aborted."""
        key = request.execution.id, request.execution.attempt
        try:
            result = await self.carry(request)
        except Exception as error:  # the worker ends it, once its time is over
            log_protocol_failure(request, error, secrets_of(request))
            return
        if self._running.pop(key, None) is not None:
            self._ended.append(result)
            if len(self._ended) == 1:
                self._reactor.wake()
