"""Tests that every background task of a real node is supervised and survives an error."""

# ruff: noqa: F811  # a fixture is imported

import asyncio
import gc
import json
import threading
from collections import Counter
from contextlib import AsyncExitStack
from datetime import datetime, timedelta
from itertools import pairwise

import pytest
from prometheus_client.parser import text_string_to_metric_families
from structlog.testing import CapturingLogger

from app.features.jobs.finished_jobs import FinishedJobCleaner
from app.features.notifications import external_heartbeat, fallback, notifier
from app.node import hang_detector, task_monitor
from engine.core import supervisor
from engine.core.containment import contained
from engine.history.storage import derived
from engine.scheduler.loop import Scheduler
from tests.kit.cluster import Target, free_ports, job
from tests.kit.injection import InjectedError, fail_task, fail_thread, traceable_threads
from tests.kit.running_node import (
    create,
    get,
    running_node,
    until,
    webhook,  # noqa: F401
)

pytestmark = pytest.mark.slow

CRITICAL_THREADS = {"raft", "api"}
"""Threads that are unsafe to restart, so their failure stops the node."""
UNSUPERVISED_THREADS = ("asyncio_", "AnyIO worker thread", "notify_", "Thread-")
"""Pools, whose errors reach the caller that waits for them, and this test's own servers."""
UNSUPERVISED_TASKS = {
    "StandbyGate.before.<locals>.released",
    "Event.wait",
    "FeatureHost._poll_conditions",
}
"""The two halves of `Leadership`'s wait, whose errors it raises, and the poll for unused services,
which passes each error to the supervised service that waits for it."""


@pytest.fixture
def target():
    server = Target()
    yield server
    server.close()


@pytest.fixture(autouse=True)
def quick_alarms(monkeypatch):
    """Send alarms without delay, and keep them until the test lets the tasks recover."""
    monkeypatch.setattr(supervisor, "STABLE_S", 3600)
    monkeypatch.setattr(supervisor, "RECURRENCE_S", 0)
    monkeypatch.setattr(notifier, "EVALUATION_INTERVAL_US", 0)
    monkeypatch.setattr(fallback, "GRACE_US", 3600_000_000)
    monkeypatch.setattr(fallback, "POLL_INTERVAL_S", 0.2)
    monkeypatch.setattr(task_monitor, "POLL_S", 0.3)
    monkeypatch.setattr(derived, "pause_s", lambda *_: 1.0)
    monkeypatch.setattr(hang_detector, "CHECK_INTERVAL_S", 0.5)
    monkeypatch.setattr(
        hang_detector, "STALLED_CHECKS_MAX", 10_000
    )  # it would end the test process
    yield
    gc.unfreeze()


def task_names(node):
    return {task.name for task in node.supervisor.statuses()}


def title(name, node="n1"):
    return f"background task {name} failed on {node}"


async def inject_error(node, name):
    """Make a task or thread fail, and wait until it runs again."""
    threads = [thread for thread in threading.enumerate() if thread.name == name]
    restarts = node.supervisor.restarts()[name]
    if threads:
        fail_thread(threads[0])

    def has_restarted():
        if not threads and node.supervisor.restarts()[name] == restarts:
            for task in asyncio.all_tasks():
                if task.get_name() == name:
                    fail_task(task)
        states = {task.name: task.state for task in node.supervisor.statuses()}
        return states.get(name) == "recovering"

    await until(has_restarted, f"{name} is restarted")


def unsupervised(node):
    """Return the tasks and threads of this process that the supervisor does not track."""
    names = task_names(node)
    tasks = {
        task
        for task in asyncio.all_tasks()
        if task.get_name().removeprefix("supervisor of ") not in names
        and task.get_coro().__qualname__ not in UNSUPERVISED_TASKS
    }
    return tasks | {
        thread
        for thread in threading.enumerate()
        if thread.name not in names and not thread.name.startswith(UNSUPERVISED_THREADS)
    }


async def test_every_task_is_logged_alarmed_and_restarted(tmp_path, monkeypatch, webhook, target):
    log = CapturingLogger()
    monkeypatch.setattr(supervisor, "log", log)
    foreign = {*asyncio.all_tasks(), *threading.enumerate()}
    watched = {"watched_folders": [str(tmp_path)]}
    async with AsyncExitStack() as stack:
        with traceable_threads():
            started = running_node(tmp_path, "n1", *free_ports(1), scheduler=watched)
            node, client = await stack.enter_async_context(started)
        await create(client, "channels", name="ops", address=webhook.url)
        await create(client, "subscriptions", name="crm", url=target.url, event_types=["none"])
        await until(lambda: "subscription-delivery" in task_names(node), "the leader's tasks run")
        assert (await get(client, "/health"))["degraded"] is False

        # This comes first, because it restarts the leader's other tasks.
        await inject_error(node, "leadership")
        await until(lambda: "subscription-delivery" in task_names(node), "the leader's tasks run")
        epoch = (await get(client, "/api/v1/cluster/status"))["epoch"]
        await create(client, "jobs", **job("steady", target.url, concurrency="allow"))
        await until(lambda: target.arrivals, "the job fires")

        strays = unsupervised(node) - foreign
        names = task_names(node) - CRITICAL_THREADS
        assert names > {"scheduler", "notifier", "budgets", "file-triggers", "history-writer"}
        # A restarted task replaces its child tasks, so those may need a second error.
        while healthy := names - {t.name for t in node.supervisor.statuses() if t.is_failing}:
            await inject_error(node, min(healthy))
        assert not strays & unsupervised(node), "start them with engine.core.supervisor"

        logged = {call.kwargs["task"]: call.kwargs["exc_info"] for call in log.calls}
        assert {name: type(error) for name, error in logged.items()} == dict.fromkeys(
            names, InjectedError
        )
        health = await client.get("/health")
        assert health.status_code == 200
        assert health.json()["data"]["degraded"] is True
        assert set(health.json()["data"]["failing_tasks"]) == names
        assert "confidential" not in health.text
        assert "crm" not in health.text
        restarted = {
            sample.labels["task"]
            for family in text_string_to_metric_families((await client.get("/metrics")).text)
            for sample in family.samples
            if sample.name == "chronos_service_restarts_total" and sample.value
        }
        assert restarted == names

        # An error between sending a message and recording it repeats that message, so only the
        # messages from here on must be unique.
        earlier = len(webhook.messages)
        titles = set(map(title, names))
        await until(lambda: titles <= {*webhook.titles("opened")}, lambda: webhook.messages)
        monkeypatch.setattr(supervisor, "STABLE_S", 0)
        await until(lambda: titles <= {*webhook.titles("resolved")}, lambda: webhook.messages)
        assert max(Counter(sent["message_id"] for sent in webhook.messages[earlier:]).values()) == 1
        assert (await get(client, "/health"))["degraded"] is False
        assert (await get(client, "/api/v1/cluster/status"))["epoch"] == epoch

        def has_fired_each_second_once():
            fires = sorted(datetime.fromisoformat(sent.scheduled) for sent in target.arrivals)
            intervals = {later - earlier for earlier, later in pairwise(fires)}
            return intervals == {timedelta(seconds=1)} and len(fires) > fired_before

        fired_before = len(target.arrivals)
        await until(has_fired_each_second_once, lambda: target.arrivals)


async def test_alarms_of_a_follower_and_of_the_notifier_are_sent(tmp_path, monkeypatch, webhook):
    ports = free_ports(2)
    async with (
        running_node(tmp_path, "n1", ports[0], ports[1:]) as first,
        running_node(tmp_path, "n2", ports[1], ports[:1]) as second,
    ):
        await create(first[1], "channels", name="ops", address=webhook.url)
        pair = [first, second]
        await until(lambda: any("notifier" in task_names(node) for node, _ in pair), "a leader")
        (follower, _), (leader, client) = sorted(pair, key=lambda n: "notifier" in task_names(n[0]))

        def fail_always(*_):
            raise InjectedError

        async def fail_one_item(_self):
            with contained("job", "tenant-job"):
                raise InjectedError

        follower.supervisor.activate()
        broken = supervisor.spawn("broken", fail_always)
        monkeypatch.setattr(FinishedJobCleaner, "delete_finished", fail_one_item)
        item_title = f"background task finished-jobs cannot process some items on {leader.id}"
        titles = {title("broken", follower.id), item_title}
        await until(lambda: titles <= {*webhook.titles("opened")}, lambda: webhook.messages)
        nodes = (await get(client, "/api/v1/cluster/status"))["nodes"]
        assert [[task["name"] for task in node["failing_tasks"]] for node in nodes] == [
            ["finished-jobs"],
            ["broken"],
        ]
        assert "tenant-job" not in json.dumps([nodes, webhook.messages])
        broken.cancel()
        await until(lambda: title("broken", follower.id) in webhook.titles("resolved"), "resolved")

        with monkeypatch.context() as patch:
            patch.setattr(notifier.Notifier, "_round", fail_always)
            monkeypatch.setattr(fallback, "GRACE_US", 0)
            await until(lambda: title("notifier", leader.id) in webhook.titles("opened"), "opened")
        monkeypatch.setattr(supervisor, "STABLE_S", 0)
        await until(lambda: title("notifier", leader.id) in webhook.titles("resolved"), "resolved")
        assert webhook.titles("opened").count(item_title) == 1


async def test_the_watcher_is_pinged_only_while_the_scheduler_runs(tmp_path, monkeypatch, target):
    async def fail(*_):
        raise InjectedError

    monkeypatch.setattr(external_heartbeat, "PING_INTERVAL_S", 0.05)
    monkeypatch.setattr(external_heartbeat, "RECHECK_S", 0.05)
    settings = {"watcher_url": target.url}
    async with running_node(tmp_path, "n1", *free_ports(1), notifications=settings) as (node, _):
        await until(lambda: target.arrivals, "the first ping")
        with monkeypatch.context() as patch:
            patch.setattr(Scheduler, "run", fail)
            await inject_error(node, "leadership")
            await until(lambda: node.supervisor.restarts()["scheduler"] >= 3, "it keeps failing")
            pings = len(target.arrivals)
            await until(lambda: node.supervisor.restarts()["scheduler"] >= 5, "it still fails")
            assert len(target.arrivals) <= pings + 2  # a ping may coincide with a restart
        await inject_error(node, "leadership")
        await until(lambda: len(target.arrivals) > pings + 2, "the pings resume")
