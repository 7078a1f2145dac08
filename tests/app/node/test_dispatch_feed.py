"""Tests for which attempts are dispatched or cancelled when a log entry is applied."""

from __future__ import annotations

from typing import Any

import pytest

from app.node.dispatch_feed import DispatchFeed
from engine.model.jobs.canary import CanaryRule
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import JobSpec
from engine.model.workflows.workflow import step_job_id
from engine.model.workflows.workflow_document import as_job
from engine.raft.replica import Replica
from engine.state.entry import Entry, encode
from engine.state.messages import Command, Committed
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import Begin, Fire, StartExecutions, TriggerJob
from engine.state.messages.jobs import CreateJobs, NewJob, UpdateJob
from engine.state.messages.workflows import AdvanceWorkflows, StepStart
from tests.engine.state.machine import dispatch
from tests.kit.jobs import SECOND, new_job, spec


class FakeDispatcher:
    """Dispatcher that records the calls it receives."""

    def __init__(self) -> None:
        self.sent: list[str] = []
        self.urls: list[str] = []
        self.told: list[str] = []
        self.expected = []
        self.requests = []

    def expect(self, jobs):
        self.expected += [job.name for job in jobs]

    def submit(self, requests: list[Any]) -> None:
        self.sent += [request.execution.id for request in requests]
        self.urls += [request.job.spec.url for request in requests]
        self.requests += requests

    def cancel(self, execution_id: str) -> None:
        self.told.append(f"cancel {execution_id}")

    def forget(self) -> None:
        self.told.append("forget")


class LeaderHarness:
    """A replica and a fake dispatcher whose first log entry claims leadership."""

    def __init__(self) -> None:
        self.hands = FakeDispatcher()
        self.replica = Replica(watermark=lambda: 1 << 60, on_gap=lambda _held, _through: None)
        hands: Any = self.hands
        self.feed = DispatchFeed(self.replica.view, hands, lambda: 1)
        self.replica.subscribe(self.feed.on_committed)
        self.heard: list[Committed] = []
        self.replica.subscribe(self.heard.append)
        self.do(ClaimLeadership(node="n1", nonce="1"))

    def do(self, command: Command) -> Committed:
        entry = Entry(at=100 * SECOND, actor="n1", request_id="", command=command)
        self.replica.apply(len(self.heard) + 1, encode(entry))
        return self.heard[-1]


def test_run_replaced_in_the_entry_that_started_it_is_not_sent() -> None:
    led = LeaderHarness()
    led.do(CreateJobs(jobs=(new_job(next_us=10 * SECOND, concurrency="replace"),)))
    fires = tuple(
        Fire("job_backup", 1, seconds * SECOND, (seconds + 10) * SECOND) for seconds in (10, 20, 30)
    )
    begun = led.do(StartExecutions(epoch=1, fires=fires)).result.value
    assert len(begun) == 3
    assert led.hands.sent == begun[2:], "two were replaced by what came after them"


@pytest.mark.parametrize("has_dependent", [False, True])
def test_a_failed_guard_counts_only_if_another_job_depends_on_it(has_dependent):
    led = LeaderHarness()
    guarded = dispatch("command", run="test -f feed && load")
    led.do(CreateJobs(jobs=(new_job(next_us=10 * SECOND, as_cron=True, **guarded),)))
    if has_dependent:
        led.do(CreateJobs(jobs=(new_job("report", dependencies=["backup"]),)))
    led.do(StartExecutions(epoch=1, fires=(Fire("job_backup", 1, 10 * SECOND, 20 * SECOND),)))
    assert led.hands.requests[0].gates_others is has_dependent


def test_a_failed_guard_counts_if_the_job_must_deliver_a_period():
    led = LeaderHarness()
    guarded = dispatch("command", run="test -f feed && load") | {"schedule": "@daily"}
    led.do(CreateJobs(jobs=(new_job(next_us=10 * SECOND, as_cron=True, covers="day", **guarded),)))
    led.do(StartExecutions(epoch=1, fires=(Fire("job_backup", 1, 10 * SECOND, 20 * SECOND),)))
    assert led.hands.requests[0].gates_others


def test_queued_attempts_are_dropped_when_leadership_changes() -> None:
    led = LeaderHarness()
    led.hands.told.clear()
    led.do(ClaimLeadership(node="n2", nonce="2"))
    assert led.hands.told == ["forget"]


def test_each_canary_version_sends_its_own_runs() -> None:
    led = LeaderHarness()
    led.do(CreateJobs(jobs=(new_job(next_us=10 * SECOND, concurrency="allow"),)))
    new = spec(concurrency="allow", webhook={"url": "http://127.0.0.1:9/new"})
    half = CanaryRule(steps=(50,))
    led.do(UpdateJob(id="job_backup", spec=new, enabled=True, next_us=None, canary=half))
    for seconds in (10, 20, 30, 40):
        fire = Fire("job_backup", 1, seconds * SECOND, (seconds + 10) * SECOND)
        led.do(StartExecutions(epoch=1, fires=(fire,)))
    assert [url.rpartition("/")[2] for url in led.hands.urls] == ["new", "run", "new", "run"]


def test_step_uses_the_definition_from_when_its_run_started() -> None:
    led = LeaderHarness()

    def workflow(place: str) -> JobSpec:
        step = {"type": "http", "config": {"url": f"http://h/{place}"}}
        return parse_job(as_job({"name": "nightly", "nodes": {"load": step}}))[0]

    new = NewJob(id="job_a", spec=workflow("before"), enabled=True, next_us=None)
    led.do(CreateJobs(jobs=(new,)))
    led.do(TriggerJob(job_id="job_a", execution_id="exe_1"))
    led.do(StartExecutions(epoch=1, begins=(Begin("exe_1", 1),)))
    led.do(UpdateJob(id="job_a", spec=workflow("after"), enabled=True, next_us=None))
    going = StepStart("exe_1", "load", -1, step_job_id("job_a", "load"))
    led.do(AdvanceWorkflows(epoch=1, going=(going,)))
    assert led.hands.urls == ["http://h/before"]


def test_jobs_without_a_dispatcher_are_not_prepared_for_dispatch():
    documents = (
        {"name": "beat", "schedule": "@hourly", "dispatch": {"type": "heartbeat", "heartbeat": {}}},
        as_job({"name": "flow", "nodes": {"start": {"type": "trigger"}}}),
    )
    specs = [parse_job(document)[0] for document in documents]
    jobs = [NewJob(id=f"job_{job.name}", spec=job, enabled=True, next_us=None) for job in specs]
    led = LeaderHarness()
    led.do(CreateJobs(jobs=(*jobs, new_job())))
    led.feed.expect(["job_beat", "job_flow", "job_backup"])
    assert led.hands.expected == ["backup"]
