"""Base class for protocols whose work outlives the node that started it."""

from __future__ import annotations

import asyncio
import math
from abc import abstractmethod
from contextlib import AsyncExitStack
from functools import partial
from typing import Final

from msgspec import UNSET, structs

from engine.core.clock import Clock
from engine.core.containment import contained
from engine.dispatch.carrier import PooledClient, PooledDispatcher
from engine.dispatch.dispatcher import MaySend, Request, WorkerLimits
from engine.dispatch.reactor import Reactor
from engine.dispatch.remote.reconciler import Reconciler
from engine.dispatch.remote.work import RemoteWork
from engine.dispatch.result_buffer import AttemptKey
from engine.dispatch.secrets.redactor import redact
from engine.logs.store import LogId
from engine.logs.writer import LogWriter
from engine.model.jobs.job import Concurrency
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.lost_outputs import checked_for_lost_outputs
from engine.model.runs.report import NO_REPORT

CLEANUP_S: Final = 24 * 3600.0
"""How long stopping is still tried after an attempt has ended without confirmation."""
PREDECESSOR_S: Final = 10.0
"""How long, beyond its grace period, a job's next work waits for such work to end."""
LEAVE_S: Final = 3.0


class RemoteDispatcher[K: PooledClient](PooledDispatcher[K]):
    """Runs a `Reconciler` for each attempt."""

    EXPIRES = False

    def __init__(self, reactor: Reactor, limits: WorkerLimits, clock: Clock, may_send: MaySend):
        self._tracked: dict[AttemptKey, Reconciler] = {}
        self._stopping: dict[Reconciler, asyncio.Task[None]] = {}
        """Work that has yet to be stopped, although its attempt has ended."""
        super().__init__(reactor, limits, clock, may_send)

    @abstractmethod
    def work(self, client: K, request: Request, log: LogWriter) -> RemoteWork:
        """Return an attempt's work, without calling the server."""

    def is_shared(self, request: Request) -> bool:
        """Return whether the next leader can reach an attempt's work."""
        return True

    # ---- in the dispatch thread ------------------------------------------------------------------

    def begin(self, request: Request) -> None:
        """Start an attempt, strictly after any earlier call that handed the same attempt over."""
        self._loop.call_soon_threadsafe(self._start_attempt, request)

    def overrun_us(self, request: Request) -> float:
        """Exempt an attempt from the worker's deadline, because its reconciler has its own."""
        return math.inf

    def stop(self, request: Request) -> None:
        """Stop an attempt's work, and report the attempt once that is confirmed."""
        self._loop.call_soon_threadsafe(self._cancel, _key(request))

    def abort(self, request: Request) -> None:
        """Stop an attempt's work in the background, and report nothing."""
        self.stop(request)
        super().abort(request)

    def hand_over(self, request: Request) -> bool:
        """Leave an attempt's work to the next leader, and return whether that is possible."""
        if is_shared := self.is_shared(request):
            super().abort(request)
        return is_shared

    # ---- on the event loop -----------------------------------------------------------------------

    def check_lease(self) -> None:
        """Allow any node to connect. `RemoteWork.send_start` waits for the leader's lease."""

    def _cancel(self, key: AttemptKey) -> None:
        if reconciler := self._tracked.get(key):
            reconciler.cancel()
        elif (task := self._running.get(key)) and not task.done():  # it has not begun yet
            self._loop.call_soon(self._cancel, key)

    async def carry(self, request: Request) -> AttemptResult:
        """Track an attempt's work, and return its result."""
        key, resources = _key(request), AsyncExitStack()
        secrets = (*request.secrets.values(), *request.sensitive)
        log = LogWriter(self.limits.logs if request.stores_log else None, LogId(*key))

        def show(text: str) -> None:
            log.notice(redact(text, secrets))

        connect = partial(self._connect_work, request, log, resources)
        reconciler = self._tracked[key] = Reconciler(request, self._clock, connect, show)
        task = asyncio.create_task(_run(reconciler, resources))
        try:
            return await _with_log(await asyncio.shield(reconciler.result), reconciler, log)
        except asyncio.CancelledError:
            if reconciler.is_cancelled or not self.is_shared(request):
                reconciler.cancel()
            else:
                task.cancel()
            raise
        finally:
            log.close(is_finished=False)
            if self._tracked.get(key) is reconciler:
                del self._tracked[key]
            self._finish_in_background(reconciler, task)

    async def _connect_work(
        self, request: Request, log: LogWriter, resources: AsyncExitStack
    ) -> RemoteWork:
        await self._wait_for_predecessors(request)
        work = self.work(await resources.enter_async_context(self.client(request)), request, log)
        resources.push_async_callback(work.close)
        return work

    def _finish_in_background(self, reconciler: Reconciler, task: asyncio.Task[None]) -> None:
        self._stopping[reconciler] = task
        limit = self._loop.call_later(CLEANUP_S, task.cancel)
        task.add_done_callback(lambda _: limit.cancel())
        task.add_done_callback(lambda _: self._stopping.pop(reconciler))

    async def _wait_for_predecessors(self, request: Request) -> None:
        """Wait for the job's earlier work, such as the step of a workflow run that was replaced."""
        may_overlap = request.job.spec.concurrency is Concurrency.ALLOW
        if request.execution.lease or (may_overlap and not request.execution.part):
            return
        graces = {
            task: earlier.work.grace_s
            for earlier, task in self._stopping.items()
            if earlier.work and earlier.request.job.id == request.job.id
        }
        if graces:
            await asyncio.wait(graces, timeout=max(graces.values()) + PREDECESSOR_S)

    async def leave(self) -> None:
        """Wait briefly for the work that is being stopped, and close all clients."""
        await asyncio.sleep(0)  # the attempts have just been cancelled
        if self._stopping:
            await asyncio.wait(self._stopping.values(), timeout=LEAVE_S)
        await super().leave()


async def _with_log(result: AttemptResult, reconciler: Reconciler, log: LogWriter) -> AttemptResult:
    """Close an attempt's log, and add it and what its work has reported to its result."""
    if result.outcome is AttemptOutcome.LOST:  # the work may be tracked again
        return result
    work = reconciler.work
    is_in_log = bool(work and work.has_failed_by_itself)
    report, stack = work.report if work else NO_REPORT, None
    if work and (workspace := work.workspace):
        report = workspace.added_to(report)
        if workspace.results:
            stack = workspace.results.stack
            result = structs.replace(result, folder=workspace.results.folder or UNSET)
    report = await log.finish(report, finds_cause=is_in_log, stack=stack)
    if report == NO_REPORT:
        return result
    return checked_for_lost_outputs(structs.replace(result, report=report))


async def _run(reconciler: Reconciler, resources: AsyncExitStack) -> None:
    with contained("run", reconciler.request.execution.id):
        async with resources:
            await reconciler.run()


def _key(request: Request) -> AttemptKey:
    return request.execution.id, request.execution.attempt
