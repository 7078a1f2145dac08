"""A harness that sends HTTP requests through the built-in client or libcurl."""

from __future__ import annotations

import contextlib
import json
import socket
import threading
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from types import MappingProxyType
from typing import Any

import pytest

from engine.core.clock import SystemClock
from engine.core.errors import ChronosError
from engine.dispatch.dispatcher import MakeDispatcher, Request, WorkerLimits
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.protocols.http import HttpDispatcher
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import (
    OpenConnection,
    OpenSecret,
    Secret,
    no_connections,
    no_secrets,
)
from engine.dispatch.worker import Worker
from engine.model.connection import Connection
from engine.model.egress import EgressPolicy
from engine.model.runs.execution import AttemptResult, Execution, Status, Trigger
from tests.kit.cluster import wait_for
from tests.kit.jobs import SECOND, known, spec

SECRET = "s3cr3t-token"


class Bench:
    """A dispatch worker and the results that it produced."""

    def __init__(
        self,
        may_send: Callable[[], bool] = lambda: True,
        own: Mapping[str, MakeDispatcher] = MappingProxyType({}),
        open_secret: OpenSecret = no_secrets,
        open_connection: OpenConnection = no_connections,
        reach: EgressPolicy | None = None,
        **limits: Any,
    ) -> None:
        self.results: list[AttemptResult] = []
        self.worker = Worker(
            limits=WorkerLimits(**limits),
            clock=SystemClock(),
            may_send=may_send,
            on_results=self.results.extend,
            own=own,
            resolver=Resolver(
                open_secret=open_secret, open_connection=open_connection, reach_of=lambda _: reach
            ),
        )
        self.worker.start()

    def one(self, **fields: Any) -> AttemptResult:
        self.worker.submit([request("exe_1", **fields)])
        wait_for(lambda: self.results)
        return self.results[0]


@pytest.fixture(params=["plain", "libcurl"], autouse=True)
def way(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """Select the built-in client or libcurl.

    libcurl handles all requests when a proxy is set, so set one that applies to no host.
    """
    # On a busy machine, an immediate close can be noticed late.
    monkeypatch.setattr("engine.dispatch.http.resending.CROSSING_US_MAX", 60 * SECOND)
    if request.param == "libcurl":
        monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
        monkeypatch.setenv("no_proxy", "*")
    return str(request.param)


def request(execution: str, *, scheduled_us: int = 1, **fields: Any) -> Request:
    webhook = {"method": "POST", "body": "{}", **fields.pop("webhook")}
    job = known(
        "job_1",
        spec("a", webhook=webhook, **fields),
        version=hash(json.dumps([webhook, fields])) % 10**9,
    )
    run = Execution(
        id=execution,
        job_id=job.id,
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=scheduled_us,
        status=Status.RUNNING,
    )
    return Request(execution=run, job=job)


@contextlib.contextmanager
def scripted_target(*responses: bytes, close: bool = True) -> Iterator[tuple[str, list[bytes]]]:
    """Serve the given responses, one per request, over as many connections as needed."""
    received: list[bytes] = []
    remaining = list(responses)
    server = socket.create_server(("127.0.0.1", 0))

    def serve() -> None:
        with contextlib.suppress(OSError):
            while remaining:
                connection, _ = server.accept()
                with connection:
                    while remaining and (data := connection.recv(65536)):
                        received.append(data)
                        connection.sendall(remaining.pop(0))
                        if close:
                            break

    thread = threading.Thread(target=serve, daemon=True)
    thread.start()
    yield f"http://127.0.0.1:{server.getsockname()[1]}", received
    server.close()
    thread.join()


OK = b"HTTP/1.1 200 OK\r\n"


class ConnectionBench(Bench):
    """A worker with a single connection, `default/api`, which tests can replace."""

    def __init__(self, server: Connection, secrets: dict[str, Secret], **settings: Any):
        self.server = server

        def opened(name: str) -> Connection:
            if name != "default/api":
                raise ChronosError(f"there is no connection {name}")
            return self.server

        http = partial(HttpDispatcher, settings=HttpSettings(**settings))
        super().__init__(
            own={"http": http}, open_secret=secrets.__getitem__, open_connection=opened
        )

    def run(self, name: str = "exe_1", **webhook: Any) -> AttemptResult:
        """Run one attempt through the connection and return its result."""
        before = len(self.results)
        webhook = {"connection": "api", "url": "/run", **webhook}
        self.worker.submit([request(name, webhook=webhook, timeout="20s")])
        wait_for(lambda: len(self.results) > before)
        return self.results[-1]


@contextlib.contextmanager
def working(
    server: Connection, secrets: dict[str, Secret] | None = None, **settings: Any
) -> Iterator[ConnectionBench]:
    bench = ConnectionBench(server, secrets or {}, **settings)
    try:
        yield bench
    finally:
        bench.worker.stop(SECOND)
