"""The `kubernetes` protocol. Each run is a Job, which any leader can follow to its end."""

from __future__ import annotations

from contextlib import suppress

from engine.dispatch.carrier import closing_on_error
from engine.dispatch.dispatcher import Request, dispatchers
from engine.dispatch.egress import Route
from engine.dispatch.protocols.kubernetes.api import Api
from engine.dispatch.protocols.kubernetes.informer import Cluster
from engine.dispatch.protocols.kubernetes.run import KubernetesRun
from engine.dispatch.remote.dispatcher import RemoteDispatcher
from engine.dispatch.remote.work import Throttled
from engine.dispatch.replies import Refusal
from engine.logs.writer import LogWriter
from engine.model.connection import Connection


@dispatchers.register("kubernetes")
class KubernetesDispatcher(RemoteDispatcher[Cluster]):
    """Dispatcher that runs Kubernetes Jobs."""

    async def connect(self, server: Connection) -> Cluster:
        """Check that the cluster's API is reachable. Credentials are checked on each call."""
        api = Api(server, Route.of_node(self.limits))
        async with closing_on_error(api.close):
            with suppress(Refusal, Throttled):
                await api.get("version")
        return Cluster(api)

    def work(self, client: Cluster, request: Request, log: LogWriter) -> KubernetesRun:
        return KubernetesRun(client, request, self._may_send, log)
