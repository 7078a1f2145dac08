"""Backoff, recovery, stopping and isolation of supervised tasks and threads."""

import asyncio
import contextvars
import threading

import pytest
from structlog.testing import CapturingLogger

from engine.core import supervisor as module
from engine.core.containment import contained
from engine.core.supervisor import Supervisor, critical_thread, spawn, supervised_thread
from tests.simulation.loop import VirtualLoop


@pytest.fixture
def log(monkeypatch):
    logger = CapturingLogger()
    monkeypatch.setattr(module, "log", logger)
    return logger.calls


def in_virtual_time(story):
    """Run `story(supervisor)` on a loop whose sleeps take no time."""
    loop = VirtualLoop()
    supervisor = Supervisor(now=loop.time)

    async def run():
        supervisor.activate()
        await story(supervisor)

    try:
        loop.run_until_complete(run())
    finally:
        loop.close()


def failing_after(*seconds):
    """Return a task function that fails after each duration in turn, then runs forever."""
    remaining = list(seconds)

    async def work():
        await asyncio.sleep(remaining.pop(0) if remaining else 1e9)
        raise ZeroDivisionError

    return work


async def stop(*tasks):
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)


def test_the_backoff_doubles_up_to_a_limit_and_is_reset_after_a_stable_period(log):
    async def story(supervisor):
        task = spawn("budgets", failing_after(*[0] * 11, 100))
        states = []
        for seconds in (100, 20, 60, 100):
            await asyncio.sleep(seconds)
            states += [status.state for status in supervisor.statuses()]
        assert states == ["restarting", "recovering", "running", "recovering"]
        await stop(task)
        assert (supervisor.statuses(), supervisor.restarts()) == ([], {"budgets": 12})

    in_virtual_time(story)
    doubling = [0.1 * 2**failures for failures in range(9)]
    assert [call.kwargs["delay_s"] for call in log] == [*doubling, 30, 30, 0.1]


def test_a_task_that_fails_in_every_rare_round_stays_failing_between_rounds():
    async def story(supervisor):
        task = spawn("budgets", failing_after(300, 300, 300))
        await asyncio.sleep(880)
        assert supervisor.statuses()[0].is_failing
        await asyncio.sleep(700)
        assert not supervisor.statuses()[0].is_failing
        await stop(task)

    in_virtual_time(story)


async def returns():
    pass


async def awaits_something_cancelled():
    future = asyncio.Future()
    future.cancel()
    await future


async def fails_in_a_task_group():
    async with asyncio.TaskGroup() as group:
        group.create_task(failing_after(0)())


@pytest.mark.parametrize(
    ("work", "error"),
    [
        (returns, "UnexpectedExitError"),
        (awaits_something_cancelled, "CancelledError"),
        (fails_in_a_task_group, "ExceptionGroup"),
    ],
)
def test_every_unrequested_end_is_a_failure(work, error):
    async def story(supervisor):
        task, finite = spawn("endless", work), spawn("finite", returns, may_return=True)
        await asyncio.sleep(0.15)
        assert finite.done()
        assert [(status.error, status.restarts) for status in supervisor.statuses()] == [(error, 2)]
        await stop(task)

    in_virtual_time(story)


def test_a_task_that_fails_while_it_is_cancelled_is_not_restarted(log):
    async def work():
        try:
            await asyncio.sleep(10)
        finally:
            raise OSError

    async def story(_supervisor):
        task = spawn("sources", work)
        await asyncio.sleep(1)
        await stop(task)
        assert task.cancelled()

    in_virtual_time(story)
    assert [call.args for call in log] == [("background task failed while stopping",)]


def test_tasks_that_share_a_name_are_reported_together_and_restarted_alone():
    async def skips_an_item():
        with contained("file", "a.csv"):
            raise UnicodeError
        await asyncio.sleep(1e9)

    async def story(supervisor):
        tasks = [spawn("reader", work) for work in (skips_an_item, failing_after(0))]
        await asyncio.sleep(1)
        [status] = supervisor.statuses()
        assert (status.state, status.restarts, status.failing_items) == ("recovering", 1, 1)
        await stop(*tasks)

    in_virtual_time(story)


def run_thread(supervisor, make_thread):
    context = contextvars.copy_context()
    context.run(supervisor.activate)
    thread = context.run(make_thread)
    thread.start()
    thread.join()


def test_a_thread_is_restarted_until_its_owner_stops_it():
    supervisor, stopped, calls = Supervisor(), threading.Event(), []

    def work():
        calls.append(1)
        if len(calls) == 1:
            raise SystemExit
        if len(calls) == 3:
            stopped.set()
            raise OSError

    run_thread(supervisor, lambda: supervised_thread("export", work, is_stopped=stopped.is_set))
    assert len(calls) == 3


def test_the_failure_of_a_critical_thread_stops_the_node():
    reasons = []
    run_thread(Supervisor(reasons.append), lambda: critical_thread("raft", lambda: 1 / 0))
    assert reasons == ["the raft thread failed with ZeroDivisionError"]
