"""Tests that the leader polls asynchronous targets and ends overdue attempts."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from engine.core.clock import SECOND_US
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Lease
from engine.scheduler.leases import POLL_RETRY_US, LeaseMonitor
from engine.state.messages.executions import RecordExecutions, TriggerJob
from engine.state.messages.jobs import CreateJobs
from engine.state.messages.pings import Ping, RecordPings, Signal
from tests.kit.api_node import ApiNode
from tests.kit.jobs import new_job


class LeaseHarness:
    """Lease monitor with a manual clock and a record of the runs that it polled."""

    def __init__(self, api_node: ApiNode):
        self.api_node = api_node
        self.ahead_us = 0
        self.asked: list[str] = []
        self.leases = LeaseMonitor("n1", api_node.store, self, poll_targets=self.ask)

    def now_us(self) -> int:
        return self.api_node.store.now_us()

    def monotonic_us(self) -> int:
        return self.ahead_us

    def ask(self, executions: list[Execution]) -> None:
        self.asked += [execution.id for execution in executions]


@pytest.fixture
def api_node(tmp_path: Path) -> Iterator[ApiNode]:
    api_node = ApiNode(tmp_path)
    api_node.start()
    api_node.store.apply(CreateJobs(jobs=(new_job("a", retry_policy={"max_attempts": 1}),)))
    api_node.store.apply(TriggerJob(job_id="job_a", execution_id="exe_1"))
    api_node.begin("exe_1")
    yield api_node
    api_node.stop()


def accept(api_node: ApiNode, **lease: int | str) -> None:
    now = api_node.store.now_us()
    result = AttemptResult(
        execution_id="exe_1",
        attempt=1,
        outcome=AttemptOutcome.SUCCESS,
        started_us=now,
        finished_us=now,
        lease=Lease(heard_us=now, **{"until_us": now + 60 * SECOND_US} | lease),  # type: ignore[arg-type]
    )
    api_node.store.apply(RecordExecutions(results=(result,)))


async def test_status_is_polled_once_when_due(api_node: ApiNode) -> None:
    hands = LeaseHarness(api_node)
    await hands.leases.check_leases()
    assert hands.asked == [], "its dispatcher has it"
    accept(api_node, status_url="sealed", ask_us=api_node.store.now_us() + 3600 * SECOND_US)
    await hands.leases.check_leases()
    assert hands.asked == []
    accept(api_node, status_url="sealed", ask_us=1)
    for _ in range(3):
        await hands.leases.check_leases()
    assert hands.asked == ["exe_1"]
    hands.ahead_us += POLL_RETRY_US
    await hands.leases.check_leases()
    assert hands.asked == ["exe_1"] * 2, "nobody heard the answer"
    accept(api_node, status_url="sealed", ask_us=2)
    await hands.leases.check_leases()
    assert hands.asked == ["exe_1"] * 3


async def test_attempt_with_an_expired_lease_is_ended(api_node: ApiNode) -> None:
    accept(api_node, until_us=1)
    await LeaseHarness(api_node).leases.check_leases()
    assert api_node.store.view.execution("exe_1") is None


async def test_heartbeat_run_without_a_final_ping_is_ended(api_node: ApiNode) -> None:
    dispatch = {"type": "heartbeat", "heartbeat": {"longest": "1m"}}
    api_node.store.apply(CreateJobs(jobs=(new_job("b", webhook=None, dispatch=dispatch),)))
    now = api_node.store.now_us()
    for name, ago_us in (("exe_2", 50 * SECOND_US), ("exe_3", 70 * SECOND_US)):
        start = Ping(
            job_id="job_b", execution_id=name, run=name, signal=Signal.START, at_us=now - ago_us
        )
        api_node.store.apply(RecordPings(pings=(start,)))
    await LeaseHarness(api_node).leases.check_leases()
    view = api_node.store.view
    assert [execution.id for execution in view.open_executions("job_b")] == ["exe_2"]
