"""Tests that a verdict requires an observed fault and covers every run due during it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
from typer.testing import CliRunner

from app.cli.main import app as chronosctl
from app.features.chaos import experiments
from app.features.chaos.experiments import WAIT_US, ExperimentRunner, experiment_alarms
from app.features.chaos.fault_coordinator import FaultCoordinator
from app.features.chaos.fault_injector import NodeFaultInjector
from app.features.chaos.faults import FaultHooks
from app.features.chaos.resource_load import StressProcesses
from engine.core.clock import SECOND_US, SystemClock, rfc3339
from engine.core.expiring import ExpiringValue
from engine.core.version import LEVEL
from engine.model.runs.execution import AttemptOutcome
from engine.model.runs.reason import Reason
from engine.scheduler.planner import plan, skip_through
from engine.state.messages.cluster import ClaimLeadership, RegisterNode
from engine.state.messages.executions import Fire, StartExecutions
from tests.kit import api_node as api_node_module
from tests.kit.clocks import EPOCH
from tests.kit.cluster import free_ports, job
from tests.kit.served import ServedNode
from tests.kit.sizes import sampled

PATH = "/api/v1/experiments/e"
SUCCESS, FAILED = AttemptOutcome.SUCCESS, AttemptOutcome.FAILED
NO_EFFECT = "the fault was not observed to take effect: "


class WallClock(SystemClock):
    """A clock whose wall time only the test advances."""

    wall = EPOCH + SECOND_US // 2

    def now_us(self) -> int:
        return self.wall


class Leader:
    """The real state, history, planner and API of `n1`. The test acts as its dispatcher.

    Raft reports `n2` and `n3` as connected, but nothing listens on their API ports.
    """

    def __init__(self, served: ServedNode, client: httpx.AsyncClient):
        self.url, self.api_node, self.client = served.url, served.api_node, client
        self.clock: Any = self.api_node.clock
        self.view = self.api_node.store.view
        self.has_affected = True
        for node in ("n1", "n2", "n3"):
            self.register(node)
        self.take_over("n1")

    def register(self, node: str) -> None:
        addresses = {"raft_address": node, "http_address": f"127.0.0.1:{free_ports(1)[0]}"}
        self.api_node.store.apply(RegisterNode(node=node, version="", level=LEVEL, **addresses))

    def take_over(self, node: str) -> None:
        self.api_node.store.apply(ClaimLeadership(node=node, nonce=node))
        peers = [SimpleNamespace(address=address, connected=True) for address in ("n2", "n3")]
        raft: Any = SimpleNamespace(
            status=lambda: SimpleNamespace(peers=peers), config=SimpleNamespace(address="n1")
        )
        urls: Any = SimpleNamespace(url=lambda peer: f"http://{peer.http_address}")
        unused = {name: ExpiringValue() for name in ("links", "silence", "ahead_us", "write_s")}
        disturbed = NodeFaultInjector(
            FaultHooks(**unused, stress=StressProcesses(), hand_over=list), self.clock
        )
        orders = FaultCoordinator(
            node, disturbed, raft=raft, view=self.view, tokens=["t"], peers=urls, clock=self.clock
        )
        self.experiments = ExperimentRunner(
            node,
            self.api_node.store,
            self.api_node.history,
            epoch=lambda: self.view.epoch,
            clock=self.clock,
            inject_faults=list,
            has_affected=lambda *_: self.has_affected,
            orders=orders,
        )

    async def call(self, method: str, path: str, document: Any = None) -> Any:
        response = await self.client.request(method, path, json=document)
        assert response.is_success, response.text
        return response.content and response.json()["data"]

    async def add_job(self, name: str = "load", **fields: Any) -> None:
        fields = {"concurrency": "allow", "retry_policy": {"max_attempts": 1}, **fields}
        await self.call("POST", "/api/v1/jobs", job(name, self.url, **fields))

    async def start(self, **spec: Any) -> None:
        """Start a four-second experiment, one second from now."""
        spec = {"name": "e", "fault": "slow", "duration": "4s", **spec}
        await self.call("POST", "/api/v1/experiments", spec)
        await self.call("POST", f"{PATH}/-/run", {})
        self.tick(1)
        await self.experiments.advance_trials()

    def tick(self, seconds: int, outcome: AttemptOutcome | None = SUCCESS) -> None:
        """Advance the time, start due runs, and end them unless `outcome` is None."""
        for _ in range(seconds):
            now = self.clock.wall = self.clock.wall + SECOND_US
            times = {"now": now, "log_now": now, "since": 0}
            jobs = self.view.next_fires()
            due = plan(self.view, epoch=self.view.epoch, jobs=jobs, executions=(), **times)
            for run in self.api_node.store.apply(due.command).value:
                if outcome is not None:
                    self.api_node.finish(run, outcome)

    def skip(self, seconds: int, reason: str) -> None:
        """Advance the time, and skip all undecided fire times as one series."""
        self.clock.wall += seconds * SECOND_US
        load = self.view.job("default/load")
        first = self.view.next_us(load.id)
        skip = skip_through(
            load, self.view.fires(load), first, self.clock.wall, "any text", Reason(reason)
        )
        self.api_node.store.apply(StartExecutions(epoch=self.view.epoch, skips=(skip,)))

    async def status(self, after_s: int = 0) -> Any:
        """Advance the time, let the leader finish its work, and return the status."""
        self.clock.wall += after_s * SECOND_US
        for _ in range(2):
            await self.experiments.advance_trials()
        return await self.call("GET", f"{PATH}/-/status")

    async def result(self, after_s: int = 0) -> tuple[str, str, dict[str, int]]:
        """Return the state, the last note and the nonzero counts."""
        status = await self.status(after_s)
        counts = {name: count for name, count in status["during"].items() if count}
        counts.pop("late_ms", None)
        return status["state"], status["notes"][-1]["text"], counts


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServedNode]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(api_node_module, "SystemClock", WallClock)
        node = ServedNode(tmp_path_factory.mktemp("verdicts"))
    yield node
    node.stop()


@pytest.fixture
async def leader(served: ServedNode, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Leader]:
    monkeypatch.setattr(experiments, "HISTORY_WAIT_S", 240)
    async with httpx.AsyncClient(
        base_url=served.url, trust_env=False, verify=False, timeout=240
    ) as client:
        harness = Leader(served, client)
        yield harness
        await harness.call("DELETE", PATH)
        for leftover in harness.view.jobs():
            await harness.call("DELETE", f"/api/v1/jobs/{leftover.id}")
        harness.clock.wall += 60 * SECOND_US


@pytest.mark.main_path
async def test_only_runs_that_were_due_during_the_fault_count(leader: Leader) -> None:
    await leader.add_job()
    await leader.start(failed=50)
    leader.tick(4, FAILED)
    leader.tick(11)
    assert await leader.result() == ("broken", "4 of 4 runs failed", {"runs": 4, "failed": 4})


async def test_failures_after_the_fault_do_not_count(leader: Leader) -> None:
    await leader.add_job()
    await leader.start()
    leader.tick(4)
    leader.tick(11, FAILED)
    assert await leader.result() == (
        "held",
        "4 of 4 runs succeeded, within the limits",
        {"runs": 4},
    )


async def test_runs_that_are_skipped_because_they_overlap_count_as_failed(leader: Leader) -> None:
    await leader.add_job(concurrency="forbid")
    await leader.start()
    leader.tick(4, None)
    leader.api_node.finish(leader.view.open_executions()[0].id)
    reason = "3 of 4 runs were skipped or cancelled, and 0 failed"
    assert await leader.result(11) == ("broken", reason, {"runs": 1, "skipped": 3})


@pytest.mark.parametrize(
    ("reason", "state", "count"),
    [
        ("too_late", "broken", "missed"),
        ("policy", "held", "excluded"),
        ("other_region", "held", "excluded"),
    ],
)
async def test_a_series_of_skips_counts_only_within_the_fault(
    leader: Leader, reason: str, state: str, count: str
) -> None:
    await leader.add_job()
    await leader.start()
    leader.tick(1)
    leader.skip(20, reason)
    assert (await leader.result())[::2] == (state, {"runs": 1, count: 3})


async def test_fire_time_without_a_record_breaks_the_experiment(leader: Leader) -> None:
    await leader.add_job()
    await leader.start()
    load = leader.view.job("default/load")
    first = leader.view.next_us(load.id)
    leap = Fire(load.id, load.generation, first, first + 60 * SECOND_US)
    command = StartExecutions(epoch=leader.view.epoch, fires=(leap,))
    leader.api_node.finish(*leader.api_node.store.apply(command).value)
    reason = "3 scheduled times have no record"
    assert await leader.result(15) == ("broken", reason, {"runs": 1, "unrecorded": 3})


async def test_the_verdict_waits_for_open_runs_across_a_change_of_leader(leader: Leader) -> None:
    await leader.add_job()
    await leader.start()
    leader.tick(3)
    leader.tick(1, None)
    (run,) = leader.view.open_executions()
    state, note, counts = await leader.result(60)
    assert state == "running"
    assert (run.id in note, counts["open"]) == (True, 1)
    leader.has_affected = False
    leader.take_over("n2")
    leader.api_node.finish(run.id, FAILED)
    assert await leader.result() == ("broken", "1 of 4 runs failed", {"runs": 4, "failed": 1})


async def test_runs_that_stay_open_or_undecided_give_no_verdict(leader: Leader) -> None:
    await leader.add_job()
    await leader.start()
    leader.tick(1)
    leader.tick(1, None)
    (run,) = leader.view.open_executions()
    state, note, counts = await leader.result(2 + WAIT_US // SECOND_US)
    assert (state, counts) == ("unknown", {"runs": 1, "open": 3})
    assert note == (
        f"3 of 4 runs are still open: load at {rfc3339(run.scheduled_us)} ({run.id}), "
        f"load at {rfc3339(run.scheduled_us + SECOND_US)} (not started)"
    )


async def test_a_history_that_stays_behind_gives_no_verdict(
    leader: Leader, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse() -> None:
        raise OSError("the disk is full")

    await leader.add_job()
    await leader.start()
    monkeypatch.setattr(experiments, "HISTORY_WAIT_S", 0)
    monkeypatch.setattr(leader.api_node.history.writer, "before_write", refuse)
    leader.tick(4, FAILED)
    assert (await leader.result(60))[0] == "running"
    reason = "the history of n1 has not caught up, so runs may be missing"
    assert (await leader.result(WAIT_US // SECOND_US))[:2] == ("unknown", reason)


async def test_failures_of_a_deleted_job_still_count(leader: Leader) -> None:
    await leader.add_job()
    await leader.add_job("gone")
    await leader.start()
    leader.tick(1, FAILED)
    await leader.call("DELETE", "/api/v1/jobs/default%2Fgone")
    await leader.add_job("new")
    leader.tick(3)
    assert await leader.result(11) == ("broken", "2 of 8 runs failed", {"runs": 8, "failed": 2})


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ({"fault": "fails"}, NO_EFFECT + "no attempt was affected"),
        ({"fault": "leader"}, NO_EFFECT + "no other node became the leader in time"),
        ({"fault": "disk-full", "node": "n1"}, NO_EFFECT + "n1 reports that it was not affected"),
        (
            {"fault": "restart", "node": "n2"},
            "the fault could not be injected: n2 is not reachable",
        ),
        ({"fault": "cpu", "node": "n2"}, "the fault could not be injected: n2 is not reachable"),
    ],
)
async def test_a_fault_without_an_effect_gives_no_verdict(
    leader: Leader, spec: dict[str, str], reason: str
) -> None:
    leader.has_affected = False
    await leader.add_job()
    await leader.start(**spec)
    leader.tick(4)
    assert (await leader.result(11))[:2] == ("unknown", reason)


async def test_an_edit_during_the_fault_gives_no_verdict(leader: Leader) -> None:
    await leader.add_job()
    await leader.start()
    await leader.call("PUT", PATH, {"name": "e", "fault": "hangs", "duration": "4s"})
    assert (await leader.result())[:2] == ("unknown", "the experiment was edited while it ran")


@pytest.mark.parametrize(
    ("outcome", "has_affected", "state", "code", "alarm"),
    sampled(
        [
            (SUCCESS, True, "held", 0, ""),
            (FAILED, True, "broken", 1, "is broken: 4 of 4 runs failed"),
            (SUCCESS, False, "unknown", 1, f"has no verdict: {NO_EFFECT}no attempt was affected"),
        ],
        quick=1,
    ),
)
async def test_the_exit_code_and_the_alarm_follow_the_result(
    leader: Leader, outcome: AttemptOutcome, has_affected: bool, state: str, code: int, alarm: str
) -> None:
    leader.has_affected = has_affected
    await leader.add_job()
    spec = {"name": "e", "fault": "slow", "duration": "4s", "schedule": "@yearly"}
    await leader.call("POST", "/api/v1/experiments", spec)
    command = ["--url", leader.url, "cluster", "experiment", "run", "e", "--wait", "-o", "json"]
    waiting = asyncio.create_task(asyncio.to_thread(CliRunner().invoke, chronosctl, command))
    while not (leader.view.trial("default/e").asked_us or waiting.done()):  # noqa: ASYNC110
        await asyncio.sleep(0.01)
    await leader.status()
    leader.tick(4, outcome)
    await leader.status()
    ended = await waiting
    assert ended.exit_code == code
    assert f'"state": "{state}"' in ended.stdout
    expected = [f"the experiment default/e {alarm}"] if alarm else []
    assert [alarm.message for alarm in experiment_alarms(leader.view)] == expected
    assert all(alarm.namespace == "default" for alarm in experiment_alarms(leader.view))
    await leader.call("POST", f"{PATH}/-/stop", {})
    assert not [*experiment_alarms(leader.view)]
