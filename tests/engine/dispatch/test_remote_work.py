"""Work that continues on a remote server is started once, and later attempts reattach."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

import pytest

from engine.dispatch import remote_work
from engine.dispatch.remote_work import RemoteWork, remote_work_name, run_remote_work
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.model.runs.execution import Execution, Status, Trigger

DONE = Reply("done")
T = TypeVar("T")


def run(attempt: int = 1, failures: int = 0) -> Execution:
    return Execution(
        id="exe_01",
        job_id="job_1",
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=0,
        status=Status.RUNNING,
        attempt=attempt,
        failures=failures,
    )


class Server:
    """A fake server that stores work by name and raises the errors that a test sets."""

    def __init__(self) -> None:
        self.calls: list[str] = []
        self.work: set[str] = set()
        self.faults: dict[str, list[Exception]] = {}
        self.mute = ""
        """Name of a call that the server performs but never responds to."""
        self.over = asyncio.Event()

    async def answer(self, call: str, give: Callable[[], Awaitable[T]]) -> T:
        self.calls.append(call)
        if errors := self.faults.get(call):
            raise errors.pop(0)
        result = await give()
        if call == self.mute:
            await asyncio.Future()
        return result


class FakeRemoteWork(RemoteWork[str]):
    """One attempt's handle on the fake server's work."""

    def __init__(self, server: Server, execution: Execution):
        self.server, self.name = server, remote_work_name(execution)

    async def find(self) -> str | None:
        async def give() -> str | None:
            return next(iter(self.server.work), None)

        return await self.server.answer("find", give)

    async def start(self) -> str:
        async def give() -> str:
            self.server.work.add(self.name)
            return self.name

        return await self.server.answer("start", give)

    async def outcome(self, handle: str) -> Reply:
        async def give() -> Reply:
            await self.server.over.wait()
            return DONE

        return await self.server.answer("outcome", give)

    async def stop(self, handle: str) -> None:
        async def give() -> None:
            self.server.work.remove(handle)

        await self.server.answer("stop", give)


@pytest.fixture(autouse=True)
def _without_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(remote_work, "RETRY_DELAY_S", 0.0)


@pytest.fixture
async def server() -> Server:
    return Server()


def start_attempt(
    server: Server, execution: Execution | None = None, *, is_leaving: bool = False
) -> asyncio.Task[Reply]:
    execution = execution or run()
    return asyncio.create_task(
        run_remote_work(FakeRemoteWork(server, execution), execution, lambda: is_leaving)
    )


async def wait_for_call(server: Server, call: str) -> None:
    async with asyncio.timeout(5):
        while call not in server.calls:  # noqa: ASYNC110  # there is no event to wait for
            await asyncio.sleep(0)


async def cancel_task(task: asyncio.Task[Any]) -> None:
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


async def test_the_first_attempt_starts_without_a_lookup(server: Server) -> None:
    server.over.set()
    assert await start_attempt(server) == DONE
    assert server.calls == ["start", "outcome"]


async def test_a_later_attempt_reattaches_to_existing_work(server: Server) -> None:
    server.over.set()
    await start_attempt(server)
    server.calls.clear()
    assert await start_attempt(server, run(attempt=2)) == DONE
    assert server.calls == ["find", "outcome"]


async def test_a_later_attempt_starts_new_work_if_none_exists(server: Server) -> None:
    server.over.set()
    assert await start_attempt(server, run(attempt=3, failures=2)) == DONE
    assert server.calls == ["find", "start", "outcome"]
    assert server.work == {"chronos-exe-01-3"}


@pytest.mark.parametrize("call", ["start", "outcome"])
async def test_a_call_is_retried_after_a_brief_outage(server: Server, call: str) -> None:
    server.over.set()
    server.faults[call] = [ConnectionError("reset"), ConnectionError("refused")]
    assert await start_attempt(server) == DONE
    assert server.calls.count(call) == 3


async def test_a_long_outage_fails_the_attempt(
    server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(remote_work, "UNREACHABLE_TIMEOUT_S", 0.0)
    server.faults["start"] = [ConnectionError("refused")]
    with pytest.raises(ConnectionError, match="refused"):
        await start_attempt(server)


async def test_an_outage_is_timed_from_its_own_start(
    server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(remote_work, "UNREACHABLE_TIMEOUT_S", 0.2)
    work, results = FakeRemoteWork(server, run()), [ConnectionError("restarts"), None]

    async def outcome(_: str) -> Reply:
        if error := results.pop(0):
            await asyncio.sleep(0.3)
            raise error
        return DONE

    monkeypatch.setattr(work, "outcome", outcome)
    assert await run_remote_work(work, run(), lambda: False) == DONE


@pytest.mark.parametrize("no", [Refusal("exit status 1"), NotSent("no such image")])
async def test_a_rejection_is_not_retried(server: Server, no: Exception) -> None:
    server.faults["start"] = [no]
    with pytest.raises(type(no), match=str(no)):
        await start_attempt(server)
    assert server.calls == ["start"]


async def test_cancelling_a_run_stops_the_remote_work(server: Server) -> None:
    task = start_attempt(server)
    await wait_for_call(server, "outcome")
    await cancel_task(task)
    assert not server.work


async def test_work_with_an_unconfirmed_start_is_found_and_stopped(server: Server) -> None:
    server.mute = "start"
    task = start_attempt(server)
    await wait_for_call(server, "start")
    await cancel_task(task)
    assert server.calls == ["start", "find", "stop"]
    assert not server.work


async def test_a_stopping_node_leaves_the_work_running_for_the_next_leader(server: Server) -> None:
    task = start_attempt(server, is_leaving=True)
    await wait_for_call(server, "outcome")
    await cancel_task(task)
    assert server.work
    server.over.set()
    assert await start_attempt(server, run(attempt=2)) == DONE
    assert server.calls.count("start") == 1


async def test_cancellation_does_not_wait_for_an_unreachable_server(
    server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(remote_work, "STOP_TIMEOUT_S", 0.05)
    monkeypatch.setattr(remote_work, "RETRY_DELAY_S", 1.0)
    server.faults["stop"] = [ConnectionError("refused")]
    task = start_attempt(server)
    await wait_for_call(server, "outcome")
    await cancel_task(task)
    assert server.work
