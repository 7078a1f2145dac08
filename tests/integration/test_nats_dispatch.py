"""Tests of the errors that attempts report when a real NATS server rejects them."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import nats
import pytest

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import Secret
from engine.dispatch.worker import Worker
from engine.model.runs.execution import AttemptResult, Execution, Status, Trigger
from tests.kit.cluster import free_ports, wait_for
from tests.kit.jobs import SECOND, known, spec
from tests.kit.servers.nats import nats_server

pytestmark = pytest.mark.external

RIGHTS = {
    "ann": {"publish": ["open.*"], "subscribe": ["_INBOX.>"]},
    "service": {"publish": [">"], "subscribe": [">"]},
    "deaf": {"publish": ["open.*"], "subscribe": ["open.*"]},
}


class Bench:
    """A NATS server with users, and a worker that sends one attempt at a time."""

    def __init__(self, folder: Path) -> None:
        users = [
            {"user": name, "password": "secret", "permissions": rights}
            for name, rights in RIGHTS.items()
        ]
        (folder / "users.conf").write_text(json.dumps({"authorization": {"users": users}}))
        self.server = nats_server(folder, "--config", str(folder / "users.conf")).start()
        self._results: list[AttemptResult] = []
        self._count = 0
        self.worker = Worker(
            limits=WorkerLimits(),
            clock=SystemClock(),
            may_send=lambda: True,
            on_results=self._results.extend,
            resolver=Resolver(open_secret=lambda _: Secret("secret")),
        )
        self.worker.start()

    def sent(self, user: str = "ann", port: int = 0, **more: Any) -> AttemptResult:
        url = f"nats://{user}:${{secret:a}}@127.0.0.1:{port or self.server.port}"
        options = {"url": url, "subject": "open.a", "delivery": "core", **more}
        self._count += 1
        job = known("job_a", spec("a", webhook=None, dispatch={"type": "nats", "nats": options}))
        run = Execution(
            id=f"exe_{self._count}",
            job_id=job.id,
            job_version=1,
            trigger=Trigger.SCHEDULE,
            scheduled_us=1,
            status=Status.RUNNING,
        )
        self.worker.submit([Request(execution=run, job=job)])
        wait_for(lambda: len(self._results) == self._count)
        return self._results[-1]


@pytest.fixture(scope="module")
def bench(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Bench]:
    instance = Bench(tmp_path_factory.mktemp("nats"))
    yield instance
    instance.worker.stop(SECOND)
    instance.server.stop()


@pytest.mark.parametrize(
    ("how", "reason"),
    [
        ({}, ""),
        ({"user": "nobody"}, "could not connect to the server: Authorization Violation"),
        ({"port": free_ports(1)[0]}, "could not connect to the server: Connection refused"),
        ({"subject": "Closed.a"}, 'permissions violation for publish to "closed.a"'),
        ({"subject": "Closed.a", "delivery": "request"}, 'violation for publish to "closed.a"'),
        ({"user": "deaf", "delivery": "request"}, "permissions violation for subscription to"),
        ({"delivery": "request"}, "no subscriber responds to requests on open.a"),
        ({"delivery": "jetstream"}, "no stream stores the subject open.a"),
    ],
)
@pytest.mark.delivery
def test_the_error_quotes_the_server_or_the_operating_system(
    bench: Bench, caplog: pytest.LogCaptureFixture, how: dict[str, Any], reason: str
) -> None:
    result = bench.sent(**how)
    assert reason in result.error
    assert bool(reason) is bool(result.error)
    # These had no effect, so an at_most_once job is retried. But a client that cannot subscribe
    # to the reply may already have published its request.
    assert not result.is_in_doubt or how.get("user") == "deaf"
    assert not caplog.records


@pytest.mark.parametrize(
    ("delivery", "reason"),
    [("request", "reported an error: 500 disk full"), ("jetstream", "did not come from a stream")],
)
async def test_a_reply_is_not_always_a_success(bench: Bench, delivery: str, reason: str) -> None:
    async def respond(message):
        headers = {"Nats-Service-Error": "disk full", "Nats-Service-Error-Code": "500"}
        await service.publish(message.reply, b'{"ok":false}', headers=headers)

    url = f"nats://service:secret@127.0.0.1:{bench.server.port}"
    async with await nats.connect(url, connect_timeout=60) as service:
        await service.subscribe("open.service", cb=respond)
        await service.request("open.service", timeout=60)  # the subscription is active
        result = await asyncio.to_thread(bench.sent, subject="open.service", delivery=delivery)
    assert reason in result.error


@pytest.mark.delivery
def test_attempts_fail_while_the_server_is_down_and_succeed_afterwards(bench: Bench) -> None:
    assert not bench.sent().error
    bench.server.stop()
    error = bench.sent().error  # the client may not have noticed yet
    assert "Connection refused" in error or "the connection to the server was lost" in error
    bench.server.start()
    assert not bench.sent().error
