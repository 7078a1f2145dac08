"""Containers on an engine: each is started once, and followed to its end by whoever leads."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any, Final

import structlog
from msgspec import structs

from engine.core.clock import Clock
from engine.core.supervisor import spawn
from engine.dispatch.carrier import Carrier
from engine.dispatch.dispatcher import (
    Answered,
    MaySend,
    Request,
    Unsendable,
    WorkerLimits,
    dispatchers,
)
from engine.dispatch.followed import follow
from engine.dispatch.protocols.command import OnLive
from engine.dispatch.protocols.container.engine import SOCKET, Engine
from engine.dispatch.protocols.container.run import Run, tidy
from engine.dispatch.reactor import Reactor
from engine.dispatch.replies import Progress, Refusal, Reply
from engine.dispatch.reports import Attempt
from engine.model.connection import Connection
from engine.model.execution import AttemptOutcome, AttemptResult
from engine.model.targets.container import Container as Options
from engine.model.targets.line import OUTPUT_MAX

log = structlog.get_logger(__name__)

KEPT: Final = timedelta(minutes=10)
"""So long ended containers stay, for a node that takes the lead and asks how they ended."""
TIDY_S: Final = 30.0
_NONE_HERE: Final = (
    "this node has no engine for containers; name a connection, or the engine's socket as "
    "dispatcher.containers.socket in the node's configuration"
)


@dispatchers.register("container")
class ContainerDispatcher(Carrier[Options]):
    """See `Carrier`.

    Args:
        socket: of the engine of this node, where jobs may use that.
        is_alone: whether no other node will lead, which has another engine.
        on_live: is shown what containers write.
    """

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        may_send: MaySend,
        socket: Path | None = None,
        is_alone: bool = True,
        on_live: OnLive = lambda _execution, _attempt, _text: None,
    ):
        self._socket = socket
        self._is_alone = is_alone
        self._on_live = on_live
        self._runs: dict[Attempt, Run] = {}
        # What is kept of the output is the job's to say.
        super().__init__(reactor, replace(limits, response_bytes_max=OUTPUT_MAX), clock, may_send)

    def begin(self, request: Request) -> None:
        """As in `Dispatcher`; a job that names no engine has the one of this node."""
        if request.server is None:
            if self._socket is None:
                raise Unsendable(_NONE_HERE, is_final=True)
            server = Connection(f"{SOCKET}:///{self._socket}")
            request = structs.replace(request, server=server, reach=None)
        super().begin(request)

    async def connect(self, server: Connection) -> _Client:
        """An engine that answers."""
        engine = Engine(server, self.limits.ca_file)
        try:
            await engine.greet()
        except BaseException:
            await engine.close()
            raise
        return _Client(engine, partial(self._follow, engine))

    async def _follow(self, engine: Engine, options: Options, request: Request) -> Reply:
        """Start the container of a run, unless it is there, and wait for its end."""
        execution = request.execution

        def show(text: str) -> None:
            self._on_live(execution.id, execution.attempt, text)

        run = self._runs[execution.id, execution.attempt] = Run(engine, options, request, show)
        is_found = self._is_alone or options.has_server
        try:
            return await follow(run, execution, lambda: self.is_leaving and is_found)
        finally:
            await run.close()

    async def carry(self, request: Request) -> AttemptResult:
        """As in `Carrier`."""
        try:
            return await super().carry(request)
        finally:
            self._runs.pop((request.execution.id, request.execution.attempt), None)

    def overdue(self, request: Request, attempt: Progress) -> AttemptResult:
        """As in `Carrier`; that a container takes long is not its engine's fault."""
        run = self._runs.get((request.execution.id, request.execution.attempt))
        if run is None:
            return super().overdue(request, attempt)
        attempt.reached = run.has_begun
        reason = run.overdue(request.job.spec.timeout_us)
        result = attempt.ended(run.so_far(), reason, AttemptOutcome.TIMEOUT)
        return Answered(**structs.asdict(result))


class _Client:
    """As a `Carrier` wants it; removes what ended a while ago."""

    def __init__(self, engine: Engine, run: Callable[[Options, Request], Awaitable[Reply]]):
        self._engine = engine
        self._run = run
        self._sending: set[asyncio.Task[Any]] = set()
        self._tidying = spawn("container-cleanup", self._tidy)

    @property
    def is_open(self) -> bool:
        return self._engine.is_there

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        task = asyncio.current_task()
        assert task is not None
        self._sending.add(task)
        try:
            return await self._run(options, request)
        finally:
            self._sending.discard(task)

    async def close(self) -> None:
        self._tidying.cancel()
        if self._sending:  # they may have to end their containers
            await asyncio.wait(self._sending)
        await self._engine.close()

    async def _tidy(self) -> None:
        while True:
            await asyncio.sleep(TIDY_S)
            try:
                await tidy(self._engine, KEPT)
            except (OSError, Refusal) as fault:
                log.debug("ended containers are not removed", error=str(fault))
