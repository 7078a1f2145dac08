"""The `container` protocol. Each container starts once, and any leader can follow it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from typing import Final

import structlog
from msgspec import structs

from engine.core.clock import Clock
from engine.core.supervisor import spawn
from engine.dispatch.carrier import closing_on_error
from engine.dispatch.dispatcher import (
    MaySend,
    Request,
    Unsendable,
    WorkerLimits,
    dispatchers,
)
from engine.dispatch.protocols.command import ClusterFiles
from engine.dispatch.protocols.container.engine import SOCKET, Engine
from engine.dispatch.protocols.container.run import ContainerRun, remove_finished_containers
from engine.dispatch.reactor import Reactor
from engine.dispatch.remote.dispatcher import RemoteDispatcher
from engine.dispatch.replies import Refusal
from engine.logs.writer import LogWriter
from engine.model.connection import Connection
from engine.model.targets.container import Container as Options

log = structlog.get_logger(__name__)

CONTAINER_RETENTION: Final = timedelta(minutes=10)
"""How long finished containers are retained, so that a new leader can read their result."""
CLEANUP_INTERVAL_S: Final = 30.0
_NO_LOCAL_ENGINE: Final = (
    "this node has no container engine; specify a connection, or set "
    "dispatcher.containers.socket in the node's configuration"
)


@dispatchers.register("container")
class ContainerDispatcher(RemoteDispatcher["_Client"]):
    """Dispatcher that runs containers on a Docker or Podman engine.

    Args:
        socket: the socket of this node's own engine, if jobs may use it.
        is_alone: returns whether this is the only node, so that no leader with a different engine
            can take over.
        files: returns the node's access to code and files, if it has any.
    """

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        may_send: MaySend,
        socket: Path | None = None,
        is_alone: Callable[[], bool] = lambda: True,
        files: Callable[[], ClusterFiles | None] = lambda: None,
    ):
        self._files = files
        self._socket = socket
        self._is_alone = is_alone
        super().__init__(reactor, limits, clock, may_send)

    def begin(self, request: Request) -> None:
        """Start an attempt, using this node's engine if the job specifies no connection."""
        if request.server is None:
            if self._socket is None:
                raise Unsendable(_NO_LOCAL_ENGINE, is_final=True)
            server = Connection(f"{SOCKET}:///{self._socket}")
            request = structs.replace(request, server=server, reach=None)
        super().begin(request)

    async def connect(self, server: Connection) -> _Client:
        """Connect to a container engine and negotiate its API version."""
        engine = Engine(server, self.limits.ca_file)
        async with closing_on_error(engine.close):
            await engine.negotiate_version()
        return _Client(engine, self._is_tracked)

    def work(self, client: _Client, request: Request, log: LogWriter) -> ContainerRun:
        if not request.job.spec.runs_in_image:
            return ContainerRun(client.engine, request, self._may_send, log)
        from engine.dispatch.protocols.container.workspace_run import WorkspaceRun  # few jobs
        from engine.dispatch.remote.workspace import RemoteWorkspace

        workspace = RemoteWorkspace(request, self._files(), self._clock, log)
        return WorkspaceRun(client.engine, request, self._may_send, log, workspace)

    def is_shared(self, request: Request) -> bool:
        assert isinstance(request.options, Options)
        return self._is_alone() or request.options.has_server

    def _is_tracked(self, name: str) -> bool:
        return any(entry.work and entry.work.name == name for entry in self._tracked.values())


class _Client:
    """A pooled client for one container engine, which also removes old containers."""

    def __init__(self, engine: Engine, is_tracked: Callable[[str], bool]):
        self.engine = engine
        self._is_tracked = is_tracked
        self._cleanup_task = spawn("container-cleanup", self._remove_old_containers)

    @property
    def is_open(self) -> bool:
        return self.engine.is_reachable

    async def close(self) -> None:
        self._cleanup_task.cancel()
        await self.engine.close()

    async def _remove_old_containers(self) -> None:
        while True:
            await asyncio.sleep(CLEANUP_INTERVAL_S)
            try:
                await remove_finished_containers(self.engine, CONTAINER_RETENTION, self._is_tracked)
            except (OSError, Refusal) as error:
                log.debug("failed to remove finished containers", error=str(error))
