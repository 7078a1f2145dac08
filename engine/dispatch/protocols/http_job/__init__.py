"""The `http_job` protocol, which submits a job to an HTTP API and follows it to its end."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Final

from engine.core.clock import Clock
from engine.dispatch.api import ApiDispatcher
from engine.dispatch.credentials.tokens import TokenCache
from engine.dispatch.dispatcher import MaySend, Request, WorkerLimits, dispatchers
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.protocols.http_job.client import JobApiClient
from engine.dispatch.protocols.http_job.submission import Submission
from engine.dispatch.reactor import Reactor
from engine.dispatch.remote.dispatcher import RemoteDispatcher
from engine.logs.writer import LogWriter
from engine.model.connection import Connection
from engine.model.targets.http_job import HTTP_JOB

RESPONSE_TIMEOUT_S: Final = 30.0


@dispatchers.register(HTTP_JOB)
class HttpJobDispatcher(ApiDispatcher[JobApiClient], RemoteDispatcher[JobApiClient]):
    """Dispatcher for jobs that a service runs behind an HTTP API."""

    SHARES = False  # a client stores cookies, which must not reach the requests of another job

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        may_send: MaySend,
        settings: HttpSettings | None = None,
    ):
        super().__init__(reactor, limits, clock, may_send, settings)
        self._tokens = TokenCache(self._call_on_loop, clock, self.network.token)

    def _call_on_loop(self, action: Callable[[], None]) -> None:
        with suppress(RuntimeError):  # the node has stopped in the meantime
            self._loop.call_soon_threadsafe(action)

    async def connect(self, server: Connection) -> JobApiClient:
        """Create a client, which connects on its first call."""
        api = self.api(server, RESPONSE_TIMEOUT_S)
        return JobApiClient(api, self._tokens, self.clock, self._proxy_settings())

    def work(self, client: JobApiClient, request: Request, log: LogWriter) -> Submission:
        response_bytes_max = self.limits.response_limit(request.execution)
        return Submission(client, request, self._may_send, log, response_bytes_max)

    async def leave(self) -> None:
        """Stop fetching tokens and close all clients."""
        self._tokens.close()
        await super().leave()
