"""The `kubernetes` protocol. Each run is a Job, which any leader can follow to its end."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from engine.core.clock import Clock
from engine.dispatch.carrier import closing_on_error
from engine.dispatch.dispatcher import MaySend, Request, WorkerLimits, dispatchers
from engine.dispatch.egress import Route
from engine.dispatch.protocols.command import ClusterFiles
from engine.dispatch.protocols.kubernetes.api import Api
from engine.dispatch.protocols.kubernetes.informer import Cluster
from engine.dispatch.protocols.kubernetes.run import KubernetesRun
from engine.dispatch.reactor import Reactor
from engine.dispatch.remote.dispatcher import RemoteDispatcher
from engine.dispatch.remote.work import Throttled
from engine.dispatch.replies import Refusal
from engine.logs.writer import LogWriter
from engine.model.connection import Connection


@dispatchers.register("kubernetes")
class KubernetesDispatcher(RemoteDispatcher[Cluster]):
    """Dispatcher that runs Kubernetes Jobs.

    Args:
        files: returns the node's access to code and files, if it has any.
    """

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        may_send: MaySend,
        files: Callable[[], ClusterFiles | None] = lambda: None,
    ):
        self._files = files
        super().__init__(reactor, limits, clock, may_send)

    async def connect(self, server: Connection) -> Cluster:
        """Check that the cluster's API is reachable. Credentials are checked on each call."""
        api = Api(server, Route.of_node(self.limits))
        async with closing_on_error(api.close):
            with suppress(Refusal, Throttled):
                await api.get("version")
        return Cluster(api)

    def work(self, client: Cluster, request: Request, log: LogWriter) -> KubernetesRun:
        if not request.job.spec.runs_in_image:
            return KubernetesRun(client, request, self._may_send, log)
        from engine.dispatch.protocols.kubernetes.workspace_run import WorkspaceRun  # few jobs
        from engine.dispatch.remote.workspace import RemoteWorkspace

        workspace = RemoteWorkspace(request, self._files(), self._clock, log)
        return WorkspaceRun(client, request, self._may_send, log, workspace)
