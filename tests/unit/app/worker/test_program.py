"""A worker beside a real node's API: it runs what waits, and loses nothing on the way."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.worker import program
from app.worker.journal import Journal
from app.worker.link import Denied, Link, NoNode
from app.worker.program import NameTaken, Settings, WorkerProgram
from engine.core.clock import SystemClock
from engine.dispatch.commands import OnOutput, Order, Ran
from tests.kit.door import Door, open_door
from tests.unit.app.api.test_workers import waiting

Run = Callable[[Order, OnOutput], Awaitable[Ran]]


JOURNALS: list[Journal] = []


class Edge(httpx.AsyncBaseTransport):
    """The way to a node, on which answers can be lost."""

    def __init__(self, app: Any):
        self._inner = httpx.ASGITransport(app=app)
        self.loses: list[str] = []
        self.asked: list[str] = []

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        self.asked.append(f"{request.method} {request.url.path}")
        answer = await self._inner.handle_async_request(request)
        for part in self.loses:
            if request.url.path.endswith(part) and answer.status_code == 200:
                body = await answer.aread()
                if b'"orders":[]' not in body:
                    self.loses.remove(part)
                    raise httpx.ReadError("the answer was lost")
        return answer


def linked(*edges: httpx.AsyncBaseTransport) -> Link:
    link = Link([], None)
    link._clients = deque(
        httpx.AsyncClient(transport=edge, base_url="http://127.0.0.1") for edge in edges
    )
    return link


async def good(_order: Order, on_output: OnOutput) -> Ran:
    on_output("so far")
    return Ran(began=True, exit_status=0, output="done")


def made(link: Link, folder: Path, run: Run = good, name: str = "w1") -> WorkerProgram:
    settings = Settings(name=name, labels={"host": "db1"}, places=2, grace_s=5.0)
    journal = Journal(folder)
    JOURNALS.append(journal)
    return WorkerProgram(settings, link, journal, SystemClock(), run)


@pytest.fixture(autouse=True)
def closed() -> Iterator[None]:
    """The journals are closed, as by the end of their processes."""
    yield
    while JOURNALS:
        JOURNALS.pop().close()


async def true(condition: Callable[[], Any]) -> None:
    while True:
        if condition():
            return
        await asyncio.sleep(0.01)


async def until(door: Door, run: str, status: str) -> Any:
    """The execution once it has a status; the test's own time-out ends the wait."""
    while (execution := door.store.view.execution(run)) is not None or status != "over":
        if execution is not None and execution.status == status:
            return execution
        await asyncio.sleep(0.01)
    door.history.written_upto(door.store.index)
    return door.queries.execution(run)


@pytest.mark.parametrize("lost", ["claim", "report", "w1"])
async def test_each_run_is_carried_out_once_whatever_answer_is_lost(
    door: Door, client: httpx.AsyncClient, tmp_path: Path, lost: str, monkeypatch: Any
) -> None:
    monkeypatch.setattr(program, "BACK_OFF_S", (0.01,))
    runs = [await waiting(door, client, name) for name in "abc"]
    seen: list[str] = []

    async def count(order: Order, _: OnOutput) -> Ran:
        seen.append(order.execution_id)
        return Ran(began=True, exit_status=0)

    edge = Edge(door.app)
    edge.loses = [lost]
    stop = asyncio.Event()
    serving = asyncio.create_task(made(linked(edge), tmp_path / "w", count).serve(stop))
    for run in runs:
        assert (await until(door, run, "over"))["status"] == "success"
    stop.set()
    await serving
    assert sorted(seen) == sorted(runs)
    assert edge.loses == []
    assert door.store.view.workers() == [], "it said good-bye"


async def test_a_node_that_is_down_is_passed_over(door: Door) -> None:
    class Down(httpx.AsyncBaseTransport):
        async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
            raise httpx.ConnectError("refused")

    link = linked(Down(), Edge(door.app))
    assert await link.call("GET", "/api/v1/workers", None, dict) == {"workers": [], "missing": []}
    with pytest.raises(Denied):
        await link.call("POST", "/api/v1/workers/w1/claim", {"session": "s", "turn": 1}, dict)
    with pytest.raises(NoNode, match="refused"):
        await linked(Down(), Down()).call("GET", "/api/v1/workers", None, dict)


async def test_a_result_outlives_the_worker_and_comes_before_its_next_life(
    door: Door, client: httpx.AsyncClient, tmp_path: Path
) -> None:
    run = await waiting(door, client)
    edge = Edge(door.app)
    ran = asyncio.Event()

    async def end(_order: Order, _: OnOutput) -> Ran:
        edge.loses = ["report"] * 99  # from here on nobody takes anything
        edge._inner = httpx.ASGITransport(app=_nobody)
        ran.set()
        return Ran(began=True, exit_status=0, output="kept")

    worker = made(linked(edge), tmp_path / "w", end)
    serving = asyncio.create_task(worker.serve(asyncio.Event()))
    await ran.wait()
    await true(lambda: len(worker._journal))
    serving.cancel()  # as kill -9: it says nothing any more
    with suppress(asyncio.CancelledError):
        await serving
    worker._journal.close()
    stop = asyncio.Event()
    again = asyncio.create_task(made(linked(Edge(door.app)), tmp_path / "w").serve(stop))
    execution = await until(door, run, "over")
    assert (execution["response"], execution["attempts"]) == ("kept", 1)
    stop.set()
    await again


async def _nobody(_scope: Any, _receive: Any, _send: Any) -> None:
    raise httpx.ConnectError("refused")


@pytest.mark.parametrize("is_draining", [False, True])
async def test_a_cancelled_command_is_terminated_and_reported(
    door: Door, client: httpx.AsyncClient, tmp_path: Path, is_draining: bool
) -> None:
    run = await waiting(door, client)
    started, stop = asyncio.Event(), asyncio.Event()

    async def sleep(_order: Order, on_output: OnOutput) -> Ran:
        started.set()
        try:
            await asyncio.sleep(3600)
        finally:
            on_output("cleaned up")
        raise AssertionError

    worker = made(linked(Edge(door.app)), tmp_path / "w", sleep)
    serving = asyncio.create_task(worker.serve(stop))
    await started.wait()
    if is_draining:
        stop.set()
    assert (await client.post(f"/api/v1/executions/{run}/cancel")).status_code == 200
    execution = await until(door, run, "over")
    assert (execution["status"], execution["response"]) == ("cancelled", "cleaned up")
    stop.set()
    await serving


async def test_two_workers_of_one_name_are_one_too_many(
    door: Door, tmp_path: Path, client: httpx.AsyncClient
) -> None:
    first = asyncio.create_task(made(linked(Edge(door.app)), tmp_path / "1").serve(asyncio.Event()))
    await true(door.store.view.workers)
    stop = asyncio.Event()
    second = asyncio.create_task(made(linked(Edge(door.app)), tmp_path / "2").serve(stop))
    await waiting(door, client)  # it wakes both
    with pytest.raises(NameTaken, match="another process"):
        await first
    stop.set()
    await second


@pytest.fixture
async def pair(tmp_path: Path) -> Any:
    async with open_door(tmp_path / "node") as opened:
        yield opened


@pytest.fixture
def door(pair: tuple[Door, httpx.AsyncClient]) -> Door:
    return pair[0]


@pytest.fixture
def client(pair: tuple[Door, httpx.AsyncClient]) -> httpx.AsyncClient:
    return pair[1]
