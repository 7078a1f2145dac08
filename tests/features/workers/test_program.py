"""Tests that a worker runs pending commands against a real API and loses no result."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Iterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.features.workers.agent import program
from app.features.workers.agent.journal import Journal
from app.features.workers.agent.link import ClusterClient, Denied, NoNodeAvailable
from app.features.workers.agent.program import NameTaken, Settings, WorkerProgram
from engine.core.clock import SystemClock
from engine.core.supervisor import Supervisor
from engine.dispatch.commands import Order, Ran, RunOrder
from engine.dispatch.commands.runner import CommandRunner
from engine.dispatch.commands.shim import GRACE_S
from engine.logs.frames import Stream
from engine.state.worker_registry import SILENCE_US
from tests.kit.access import ADMIN, config_with_auth
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.commands import ALL
from tests.kit.features.workers import join, pending_run, wait_until
from tests.kit.injection import InjectedError
from tests.kit.sizes import sampled

JOURNALS: list[Journal] = []


class Edge(httpx.AsyncBaseTransport):
    """Transport to a node that can drop responses or be disconnected."""

    def __init__(self, app: Any):
        self._inner = httpx.ASGITransport(app=app)
        self.loses: list[str] = []
        self.asked: list[str] = []
        self.is_cut = False

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        self.asked.append(f"{request.method} {request.url.path}")
        if self.is_cut:
            raise httpx.ConnectError("unreachable")
        response = await self._inner.handle_async_request(request)
        # the application converts cancellation into a response
        if asyncio.current_task().cancelling():
            raise asyncio.CancelledError
        for part in self.loses:
            if request.url.path.endswith(part) and response.status_code == 200:
                body = await response.aread()
                if b'"orders":[]' not in body:
                    self.loses.remove(part)
                    raise httpx.ReadError("the answer was lost")
        return response


def cluster_client(*edges: httpx.AsyncBaseTransport) -> ClusterClient:
    urls = [f"http://127.0.0.{number + 1}" for number in range(len(edges))]
    link = ClusterClient(urls, None)
    link._clients = {
        url: httpx.AsyncClient(transport=edge) for url, edge in zip(urls, edges, strict=True)
    }
    return link


async def run_successfully(_order: Order, log, _lease: Any) -> Ran:
    log.write(Stream.STDOUT, b"so far")
    return Ran(began=True, exit_status=0, output="done")


def new_worker(
    link: ClusterClient, folder: Path, run: RunOrder = run_successfully, name: str = "w1"
) -> WorkerProgram:
    settings = Settings(name=name, labels={"host": "db1"}, slots=2, grace_s=60.0)
    journal = Journal(folder)
    JOURNALS.append(journal)
    return WorkerProgram(settings, link, journal, SystemClock(), run)


@pytest.fixture(autouse=True)
def closed() -> Iterator[None]:
    """Close all journals after the test, as process exit would."""
    yield
    while JOURNALS:
        JOURNALS.pop().close()


async def until(api_node: ApiNode, run: str, status: str) -> Any:
    """Wait for a run to reach a status and return it. Only the test timeout ends the wait."""
    while (execution := api_node.store.view.execution(run)) is not None or status != "over":
        if execution is not None and execution.status == status:
            return execution
        await asyncio.sleep(0.01)
    api_node.history.written_upto(api_node.store.index)
    return api_node.queries.execution(run)


@pytest.mark.parametrize("lost", ["claim", "report", "w1"])
async def test_each_run_executes_once_whichever_response_is_lost(
    api_node: ApiNode, client: httpx.AsyncClient, tmp_path: Path, lost: str, monkeypatch: Any
) -> None:
    monkeypatch.setattr(program, "BACK_OFF_S", (0.01,))
    runs = [await pending_run(api_node, client, name) for name in "abc"]
    executed: list[str] = []

    async def count(order: Order, *_: Any) -> Ran:
        executed.append(order.execution_id)
        return Ran(began=True, exit_status=0)

    edge = Edge(api_node.app)
    edge.loses = [lost]
    stop = asyncio.Event()
    serving = asyncio.create_task(
        new_worker(cluster_client(edge), tmp_path / "w", count).serve(stop)
    )
    for run in runs:
        assert (await until(api_node, run, "over"))["status"] == "success"
    stop.set()
    await serving
    assert sorted(executed) == sorted(runs)
    assert edge.loses == []
    assert api_node.store.view.workers() == [], "it said good-bye"


async def test_the_spare_key_replaces_one_that_is_rejected(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, _):
        url = "http://127.0.0.1"
        link = ClusterClient([url], "rotated", spare_key=ADMIN)
        link._clients[url]._transport = Edge(api_node.app)
        with pytest.raises(NoNodeAvailable, match="stored key was rejected"):
            await link.call("GET", "/api/v1/workers", None, dict)
        assert (await link.call("GET", "/api/v1/workers", None, dict))["workers"] == []


async def test_a_node_that_is_down_is_skipped(api_node: ApiNode) -> None:
    class Down(httpx.AsyncBaseTransport):
        async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
            raise httpx.ConnectError("refused")

    link = cluster_client(Down(), Edge(api_node.app))
    assert await link.call("GET", "/api/v1/workers", None, dict) == {"workers": [], "missing": []}
    with pytest.raises(Denied):
        await link.call("POST", "/api/v1/workers/w1/claim", {"session": "s", "turn": 1}, dict)
    with pytest.raises(NoNodeAvailable, match="refused"):
        await cluster_client(Down(), Down()).call("GET", "/api/v1/workers", None, dict)


@pytest.mark.parametrize(
    ("status", "body", "error"),
    [
        (500, {"error": {"code": "INTERNAL", "message": "broken"}}, NoNodeAvailable),
        (429, {"error": {"code": "RATE_LIMITED", "message": "later"}}, NoNodeAvailable),
        (502, "a proxy's page", NoNodeAvailable),
        (503, {"error": {"code": 503, "message": "a gateway", "details": [{}]}}, NoNodeAvailable),
        (200, "another server's page", NoNodeAvailable),
        (200, {"data": "not an object"}, NoNodeAvailable),
        (403, {"error": {"code": "FORBIDDEN", "message": "no"}}, Denied),
        (307, "a redirect", Denied),
    ],
)
async def test_each_node_is_tried_once_without_waiting(
    status: int, body: Any, error: type[Exception], monkeypatch: pytest.MonkeyPatch
) -> None:
    requests: list[httpx.Request] = []

    def respond(request: httpx.Request) -> httpx.Response:
        requests.append(request)
        return httpx.Response(status, json=body, headers={"Retry-After": "1", "Location": "/"})

    link = cluster_client(*[httpx.MockTransport(respond)] * 2)
    with monkeypatch.context() as patch:
        patch.delattr(asyncio, "sleep")
        with pytest.raises(error):
            await link.call("POST", "/claim?session=s", {}, dict, patience_s=5)
    urls = [f"http://127.0.0.{number}/claim?session=s" for number in (1, 2)]
    assert [request.url for request in requests] == urls
    assert requests[0].extensions["timeout"]["read"] == 15
    assert "Idempotency-Key" not in requests[0].headers


async def test_a_journaled_result_is_delivered_after_a_worker_restart(
    api_node: ApiNode, client: httpx.AsyncClient, tmp_path: Path
) -> None:
    run = await pending_run(api_node, client)
    edge = Edge(api_node.app)
    ran = asyncio.Event()

    async def end(*_: Any) -> Ran:
        edge.loses = ["report"] * 99  # from now on, no request reaches the node
        edge._inner = httpx.ASGITransport(app=_refuse_connection)
        ran.set()
        return Ran(began=True, exit_status=0, output="kept")

    worker = new_worker(cluster_client(edge), tmp_path / "w", end)
    serving = asyncio.create_task(worker.serve(asyncio.Event()))
    await ran.wait()
    await wait_until(lambda: len(worker._journal))
    serving.cancel()  # like kill -9: the worker sends nothing more
    with suppress(asyncio.CancelledError):
        await serving
    worker._journal.close()
    stop = asyncio.Event()
    again = asyncio.create_task(
        new_worker(cluster_client(Edge(api_node.app)), tmp_path / "w").serve(stop)
    )
    execution = await until(api_node, run, "over")
    assert (execution["response"], execution["attempts"]) == ("kept", 1)
    stop.set()
    await again


async def _refuse_connection(_scope: Any, _receive: Any, _send: Any) -> None:
    raise httpx.ConnectError("refused")


@pytest.mark.parametrize("is_draining", [False, True])
async def test_a_cancelled_command_is_terminated_and_reported(
    api_node: ApiNode, client: httpx.AsyncClient, tmp_path: Path, is_draining: bool
) -> None:
    run = await pending_run(api_node, client)
    started, stop = asyncio.Event(), asyncio.Event()

    async def sleep(_order: Order, log, _lease: Any) -> Ran:
        started.set()
        try:
            await asyncio.sleep(3600)
        finally:
            log.write(Stream.STDOUT, b"cleaned up")
        raise AssertionError

    worker = new_worker(cluster_client(Edge(api_node.app)), tmp_path / "w", sleep)
    serving = asyncio.create_task(worker.serve(stop))
    await started.wait()
    if is_draining:
        stop.set()
    assert (await client.post(f"/api/v1/executions/{run}/cancel")).status_code == 200
    execution = await until(api_node, run, "over")
    assert (execution["status"], execution["response"]) == ("cancelled", "cleaned up")
    stop.set()
    await serving


async def test_a_worker_exits_if_its_name_was_taken_while_it_was_disconnected(
    api_node: ApiNode, tmp_path: Path, client: httpx.AsyncClient
) -> None:
    edge = Edge(api_node.app)
    first = asyncio.create_task(
        new_worker(cluster_client(edge), tmp_path / "1").serve(asyncio.Event())
    )
    await wait_until(api_node.store.view.workers)
    [original] = api_node.store.view.workers()
    edge.is_cut, stop = True, asyncio.Event()
    second = asyncio.create_task(
        new_worker(cluster_client(Edge(api_node.app)), tmp_path / "2").serve(stop)
    )
    await wait_until(lambda: api_node.store.view.worker(original.name).session != original.session)
    edge.is_cut = False
    with pytest.raises(NameTaken, match="another process"):
        await first
    stop.set()
    await second


@asynccontextmanager
async def running(worker):
    task = asyncio.create_task(worker.serve(asyncio.Event()))
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


class PendingCommand:
    """Command that runs until `finish` is set, and exposes its lease."""

    def __init__(self):
        self.started, self.finish = asyncio.Event(), asyncio.Event()

    async def run(self, _order, _log, lease):
        self.lease = lease
        self.started.set()
        await self.finish.wait()
        return Ran(began=True, exit_status=0)


@pytest.fixture
def quick_renewals(monkeypatch):
    monkeypatch.setattr(program, "RENEW_S", 0.02)
    monkeypatch.setattr(program, "BACK_OFF_S", (0.02,))


@pytest.mark.usefixtures("quick_renewals")
async def test_a_cut_off_worker_terminates_a_command_that_another_could_repeat(
    api_node, client, tmp_path
):
    script = "trap 'echo terminated > events; exit 1' TERM; touch events; sleep 300 & wait"
    command = {"run": script, "directory": str(tmp_path)}
    run = await pending_run(api_node, client, command=command, retry_policy={"max_attempts": 1})
    await join(client, "/api/v1/workers/w2")
    edge, events, runner = Edge(api_node.app), tmp_path / "events", CommandRunner(ALL)
    skipped_s = 0.0

    async def run_later(order, log, lease):
        return await runner.run(order, log, lambda: lease() - skipped_s)

    async with running(new_worker(cluster_client(edge), tmp_path / "w", run_later)):
        await wait_until(events.exists)
        edge.is_cut = True
        skipped_s = SILENCE_US / 1e6 - GRACE_S
        await wait_until(events.read_text)
        assert api_node.store.view.execution(run).attempt == 1
        edge.is_cut = False
        await wait_until(lambda: api_node.store.view.execution(run).attempt == 2)
        assert api_node.store.view.execution(run).failures == 0
    runner.close()


@pytest.mark.usefixtures("quick_renewals")
async def test_a_lease_outlasts_a_failover_and_ends_before_the_takeover(api_node, client, tmp_path):
    await pending_run(api_node, client)
    await join(client, "/api/v1/workers/w2")
    first, second, command = Edge(api_node.app), Edge(api_node.app), PendingCommand()
    before = time.monotonic()
    async with running(new_worker(cluster_client(first, second), tmp_path / "w", command.run)):
        await command.started.wait()
        assert before + 20 < command.lease() < time.monotonic() + SILENCE_US / 1e6 - GRACE_S
        first.is_cut = second.is_cut = True
        await wait_until(lambda: len(second.asked) > 3)
        lease, heard_us = command.lease(), api_node.store.view.worker("w1").heard_us
        second.is_cut = False
        await wait_until(lambda: command.lease() > lease)
        assert api_node.store.view.worker("w1").heard_us > heard_us


@pytest.mark.usefixtures("quick_renewals")
@pytest.mark.parametrize("guarantee", ["at_least_once", "at_most_once"])
async def test_a_command_has_a_lease_only_while_another_worker_could_repeat_it(
    api_node, client, tmp_path, guarantee
):
    await pending_run(api_node, client, guarantee=guarantee)
    edge, command = Edge(api_node.app), PendingCommand()

    async def has_lease():
        heard_us = api_node.store.view.worker("w1").heard_us
        for _ in range(3):  # the first may not be a renewal, and the last may still be in flight
            await wait_until(lambda us=heard_us: api_node.store.view.worker("w1").heard_us > us)
            heard_us = api_node.store.view.worker("w1").heard_us
        return command.lease() < math.inf

    async with running(new_worker(cluster_client(edge), tmp_path / "w", command.run)):
        await command.started.wait()
        assert command.lease() == math.inf
        await join(client, "/api/v1/workers/w2")
        assert await has_lease() == (guarantee == "at_least_once")
        await client.delete("/api/v1/workers/w2?session=s")
        assert not await has_lease()


@pytest.mark.usefixtures("quick_renewals")
@pytest.mark.parametrize(
    ("task", "method", "is_draining"),
    sampled(
        [
            ("worker-claims", "_claim", False),
            ("worker-claims", "_claim", True),
            ("worker-leases", "_renew", False),
            ("worker-reports", "_deliver", False),
        ],
        quick=1,
    ),
)
async def test_a_failed_task_is_restarted_and_the_command_continues(
    api_node, client, tmp_path, monkeypatch, task, method, is_draining
):
    monkeypatch.setattr(program, "CLAIM_WAIT_S", 0.02)
    supervisor = Supervisor()
    supervisor.activate()
    run = await pending_run(api_node, client)
    command, stop = PendingCommand(), asyncio.Event()
    worker = new_worker(cluster_client(Edge(api_node.app)), tmp_path / "w", command.run)
    original, calls = getattr(worker, method), []

    async def fail_once():
        if worker._is_leaving == is_draining:
            calls.append(method)
            if len(calls) == 1:
                raise InjectedError
        await original()

    served = asyncio.create_task(worker.serve(stop))
    await command.started.wait()
    monkeypatch.setattr(worker, method, fail_once)
    if is_draining:
        stop.set()
    if task == "worker-reports":
        command.finish.set()
    await wait_until(lambda: len(calls) > 1 or served.done())
    assert supervisor.restarts()[task] == 1
    command.finish.set()
    execution = await until(api_node, run, "over")
    assert (execution["status"], execution["attempts"]) == ("success", 1)
    stop.set()
    await served


@pytest.fixture
async def pair(tmp_path: Path) -> Any:
    async with scratch_api_node(tmp_path / "node") as opened:
        yield opened


@pytest.fixture
def api_node(pair: tuple[ApiNode, httpx.AsyncClient]) -> ApiNode:
    return pair[0]


@pytest.fixture
def client(pair: tuple[ApiNode, httpx.AsyncClient]) -> httpx.AsyncClient:
    return pair[1]


async def test_a_worker_that_the_cluster_no_longer_knows_registers_again(
    api_node: ApiNode, tmp_path: Path, client: httpx.AsyncClient
) -> None:
    view, stop = api_node.store.view, asyncio.Event()
    worker = new_worker(cluster_client(Edge(api_node.app)), tmp_path)
    serving = asyncio.create_task(worker.serve(stop))
    await wait_until(view.workers)
    view._state.workers.known.clear()  # as after a restore from before its registration
    await wait_until(lambda: view.workers() or serving.done())
    stop.set()
    await serving
