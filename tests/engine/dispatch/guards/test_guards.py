"""Circuit breakers, rate limits and retry budgets in a leader's dispatch pipeline."""

from __future__ import annotations

import asyncio
import threading
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from msgspec import structs

from app.node.dispatch_feed import DispatchFeed
from engine.core.clock import SystemClock
from engine.dispatch import worker as worker_module
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.fault_injection import Fault
from engine.dispatch.guards import breaker as breaker_module
from engine.dispatch.guards import guard as guard_module
from engine.dispatch.guards.coordinator import TargetCoordinator
from engine.dispatch.guards.guard import TargetStatus
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import Secret, SecretPending
from engine.dispatch.target_names import job_target_name
from engine.dispatch.worker import Worker
from engine.model.circuit import Circuit, State
from engine.model.jobs.canary import CanaryRule
from engine.model.kinds import KINDS
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Status
from engine.raft.replica import Replica
from engine.state.messages import Committed
from engine.state.messages.canaries import EndCanary
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import (
    Begin,
    ExecutionEnded,
    RecordExecutions,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import CreateJobs, UpdateJob
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.messages.targets import PutOff, PutOffAttempts, RecordTargets, SwitchTarget
from tests.kit.api_node import LogStore
from tests.kit.cluster import wait_for
from tests.kit.jobs import SECOND, new_job

MILLI = SECOND // 1000
DOWN, HEALTHY = "down.example:80", "well.example:80"


class FakeHttpDispatcher:
    """A dispatcher that counts requests and succeeds at once unless the target is down."""

    def __init__(self) -> None:
        self.down: set[str] = set()
        self.healthy_jobs: set[str] = set()
        """Jobs that succeed even while their target is down."""
        self.seen: Counter[str] = Counter()
        self._ended: list[AttemptResult] = []

    def target(self, request: Request) -> str:
        return job_target_name(request.job.spec)

    def expect(self, job: Any) -> None: ...

    def begin(self, request: Request) -> None:
        target, run = self.target(request), request.execution
        self.seen[target] += 1
        is_down = target in self.down and run.job_id not in self.healthy_jobs
        outcome = AttemptOutcome.FAILED if is_down else AttemptOutcome.SUCCESS
        started_us = run.attempt_started_us
        self._ended.append(
            AttemptResult(
                execution_id=run.id,
                attempt=run.attempt,
                outcome=outcome,
                started_us=started_us,
                finished_us=started_us + 1,
                status_code=503 if is_down else 200,
                error="HTTP 503" if is_down else "",
            )
        )

    def collect(self) -> Sequence[AttemptResult]:
        ended, self._ended = self._ended, []
        return ended

    def abort(self, request: Request) -> None: ...

    def close(self) -> None: ...


class Leader:
    """An in-memory log with a dispatch worker and a target coordinator."""

    def __init__(self) -> None:
        self.web = FakeHttpDispatcher()
        self.replica = Replica(watermark=lambda: 0, on_gap=lambda *_: None)
        self.store = LogStore(self.replica, SystemClock())
        self.view = self.store.view
        self.ended: dict[str, ExecutionEnded] = {}
        self.asked: list[str] = []
        self.results: list[AttemptResult] = []
        self.replica.subscribe(self._take)
        self.lead()

    def lead(self) -> None:
        """Simulate a new leader, which knows only what is in the log."""
        self.store.apply(ClaimLeadership(node="n1", nonce=str(self.store.index)))
        self.worker = Worker(
            limits=WorkerLimits(),
            clock=SystemClock(),
            may_send=lambda: True,
            on_results=self.results.extend,
            own={"http": lambda *_: self.web},
            resolver=Resolver(open_secret=self._secret),
        )
        self.worker.start()
        self.feed = DispatchFeed(self.view, self.worker, lambda: self.view.epoch)
        self.keeper = TargetCoordinator(
            "n1",
            self.store,
            self.worker.guards,
            epoch=lambda: self.view.epoch,
        )
        self.turn()
        wait_for(lambda: self.worker.guards.statuses is not None)

    def _take(self, committed: Committed) -> None:
        for event in committed.events:
            if isinstance(event, ExecutionEnded):
                self.ended[event.execution.id] = event
        if hasattr(self, "feed"):
            self.feed.on_committed(committed)

    def _secret(self, name: str) -> Secret:
        """Simulate a vault that never responds."""
        self.asked.append(name)
        raise SecretPending(name, lambda _: None)

    def jobs(self, count: int, target: str, **fields: Any) -> None:
        webhook = {"url": f"http://{target}/"}
        policy = {"max_attempts": 5, "initial_interval": "100ms", "max_interval": "100ms"}
        document = {"webhook": webhook, "retry_policy": policy, "concurrency": "allow", **fields}
        later = self.store.now_us() + 3600 * SECOND
        name = target.partition(".")[0]
        jobs = tuple(new_job(f"{name}{k}", next_us=later, **document) for k in range(count))
        self.store.apply(CreateJobs(jobs=jobs))

    def run(self, number: int, target: str) -> str:
        name = f"job_{target.partition('.')[0]}{number}"
        identity = f"exe_{self.store.index}"
        self.store.apply(TriggerJob(job_id=name, execution_id=identity))
        return identity

    def turn(self) -> bool:
        """Perform one step of the outbox, the scheduler and the coordinator."""
        results, self.results[:] = tuple(self.results), []
        if results:
            self.store.apply(RecordExecutions(results=results))
        now = self.store.now_us()
        due = tuple(
            Begin(run.id, run.attempt)
            for run in self.view.open_executions()
            if run.status is Status.PENDING and not run.awaits and run.due_us <= now
        )
        if due:
            self.store.apply(StartExecutions(epoch=self.view.epoch, begins=due))
        asyncio.run(self.keeper.synchronize(self.view.epoch))
        return True

    def until(self, condition: Callable[[], Any]) -> None:
        wait_for(lambda: self.turn() and condition(), 60)

    def waiting(self) -> int:
        return sum(run.awaits == DOWN for run in self.view.open_executions())


@pytest.fixture
def leader(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Leader]:
    monkeypatch.setattr(worker_module, "OVERDUE_CHECK_INTERVAL_US", 20 * MILLI)
    monkeypatch.setattr(worker_module, "IDLE_S", 0.02)
    monkeypatch.setattr(breaker_module, "OPEN_DURATION_US", 100 * MILLI)
    monkeypatch.setattr(breaker_module, "OPEN_DURATION_US_MAX", 100 * MILLI)
    before = set(threading.enumerate())
    instance = Leader()
    yield instance
    instance.worker.stop(SECOND)
    assert not [thread.name for thread in threading.enumerate() if thread not in before]


def test_runs_wait_while_a_target_is_down_and_are_sent_when_it_recovers(leader: Leader) -> None:
    leader.jobs(12, DOWN)
    leader.jobs(1, HEALTHY)
    leader.web.down.add(DOWN)
    runs = [leader.run(number, DOWN) for number in range(12)]
    leader.until(lambda: leader.view.circuits() and leader.waiting() >= 9)
    (circuit,) = leader.view.circuits()
    assert (circuit.target, circuit.is_open, circuit.by) == (DOWN, True, "")
    well = leader.run(0, HEALTHY)
    leader.until(lambda: well in leader.ended)

    before = leader.web.seen[DOWN]
    fresh = [leader.run(number, DOWN) for number in range(12)]
    leader.until(lambda: leader.view.circuits()[0].state is State.HALF_OPEN)
    leader.until(lambda: leader.web.seen[DOWN] > before)
    waiting = next(run for run in leader.view.open_executions() if run.awaits)
    assert waiting.waited.startswith(f"{DOWN} to recover: ")
    assert waiting.due_us > leader.store.now_us()

    leader.web.down.clear()
    leader.until(lambda: {*runs, *fresh} <= leader.ended.keys() and not leader.view.circuits())
    ended = [leader.ended[key] for key in (*runs, *fresh)]
    assert {event.status for event in ended} == {Status.SUCCESS}
    assert any(DOWN in event.reason for event in ended), "the run says what it waited for"
    assert all(event.execution.failures < 5 for event in ended)


@pytest.fixture
def open_breaker(leader: Leader, monkeypatch: pytest.MonkeyPatch) -> None:
    """Jobs 0 to 11 have opened the breaker, which stays open. Job 12 is healthy and has not run."""
    for name in ("OPEN_DURATION_US", "OPEN_DURATION_US_MAX"):
        monkeypatch.setattr(breaker_module, name, 3600 * SECOND)
    leader.jobs(13, DOWN)
    leader.web.down.add(DOWN)
    leader.web.healthy_jobs.add("job_down12")
    for number in range(12):
        leader.run(number, DOWN)
    leader.until(lambda: leader.view.circuits() and leader.waiting() == 12)


def run_or_wait(leader: Leader, number: int) -> str:
    """Start a run, and return its id once it has ended or waits for its target."""
    run = leader.run(number, DOWN)
    leader.until(lambda: run in leader.ended or leader.view.execution(run).awaits)
    return run


@pytest.mark.usefixtures("open_breaker")
def test_an_open_breaker_holds_back_only_jobs_that_failed_there(leader: Leader) -> None:
    for _ in range(2):  # under the leader that opened the breaker, and under the next one
        failing, healthy = run_or_wait(leader, 0), run_or_wait(leader, 12)
        assert leader.view.execution(failing).attempt == 1
        assert (leader.ended[healthy].status, leader.ended[healthy].reason) == ("success", "")
        assert [circuit.state for circuit in leader.view.circuits()] == [State.OPEN]
        leader.worker.stop(SECOND)
        leader.lead()


@pytest.mark.usefixtures("open_breaker")
def test_an_old_failure_no_longer_holds_back_a_new_run(
    leader: Leader, monkeypatch: pytest.MonkeyPatch
) -> None:
    run = run_or_wait(leader, 0)
    leader.web.healthy_jobs.add("job_down0")
    monkeypatch.setattr(breaker_module, "FAILURE_TTL_US", 0)
    leader.until(lambda: run in leader.ended)
    assert leader.ended[run].status is Status.SUCCESS
    assert leader.waiting() == 12, "the retries keep their attempts until the target recovers"


@pytest.mark.usefixtures("open_breaker")
def test_a_rate_limit_does_not_leave_a_healthy_job_behind_the_breaker(
    leader: Leader, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(guard_module, "MEMORY_QUEUE_US", 0)
    written = KINDS["target"].read({"name": "d", "address": DOWN, "rate": "5/s"})
    draft = Draft(kind="target", namespace="", name="d", body=written.body)
    leader.store.apply(ApplyResources(save=(draft,)))
    leader.turn()
    runs = [leader.run(12, DOWN) for _ in range(4)]
    leader.until(lambda: leader.ended.keys() >= {*runs})
    assert {leader.ended[run].status for run in runs} == {Status.SUCCESS}
    assert leader.waiting() == 12


@pytest.mark.usefixtures("open_breaker")
def test_the_next_leader_does_not_flood_a_failing_target(leader: Leader) -> None:
    leader.worker.stop(SECOND)
    leader.web.seen.clear()
    leader.lead()
    for _ in range(3):
        previous = leader.worker.guards.statuses
        leader.until(lambda seen=previous: leader.worker.guards.statuses is not seen)
    assert (leader.waiting(), leader.web.seen[DOWN]) == (12, 0)
    assert [circuit.target for circuit in leader.view.circuits()] == [DOWN]


def test_a_run_stops_waiting_when_its_job_changes_target(leader: Leader) -> None:
    leader.jobs(1, DOWN)
    order = SwitchTarget(
        target=DOWN, is_open=True, until_us=leader.store.now_us() + 3600 * SECOND, reason=""
    )
    leader.store.apply(order, "ann")
    leader.turn()
    run = leader.run(0, DOWN)
    leader.until(lambda: leader.waiting() == 1)
    job = leader.view.job("job_down0")
    moved = structs.replace(job.spec, webhook=structs.replace(job.spec.webhook, url="http://b/"))
    edit = UpdateJob(id=job.id, spec=moved, enabled=True, next_us=leader.view.next_us(job.id))
    leader.store.apply(structs.replace(edit, canary=CanaryRule(steps=(50,))))
    previous = leader.worker.guards.statuses
    leader.until(lambda: leader.worker.guards.statuses is not previous)
    assert leader.waiting() == 1, "it keeps to the version that is not tried"
    leader.store.apply(EndCanary(job_id=job.id, version=2, is_promoted=True))
    leader.until(lambda: run in leader.ended)
    assert (leader.web.seen["b:80"], leader.web.seen[DOWN]) == (1, 0)


def test_a_breaker_can_be_opened_and_closed_manually(leader: Leader) -> None:
    leader.jobs(1, DOWN)
    end = leader.store.now_us() + 3600 * SECOND
    order = {"target": DOWN, "until_us": end, "reason": "a new disk"}
    leader.store.apply(SwitchTarget(is_open=True, **order), "ann")
    leader.turn()
    run = leader.run(0, DOWN)
    leader.until(lambda: leader.waiting() == 1)
    execution = leader.view.execution(run)
    assert "which ann opened until" in execution.waited
    assert execution.waited.endswith(": a new disk")
    assert not leader.web.seen[DOWN]
    leader.store.apply(SwitchTarget(is_open=False, **order), "ann")
    leader.until(lambda: run in leader.ended)
    assert leader.ended[run].status is Status.SUCCESS


def test_a_run_is_skipped_after_the_maximum_wait(leader: Leader) -> None:
    leader.jobs(1, DOWN)
    order = SwitchTarget(
        target=DOWN, is_open=True, until_us=leader.store.now_us() + 3600 * SECOND, reason=""
    )
    leader.store.apply(order, "ann")
    written = KINDS["target"].read({"name": "d", "address": "down.*", "wait": "1ms"})
    draft = Draft(kind="target", namespace="", name="d", body=written.body)
    leader.store.apply(ApplyResources(save=(draft,)))
    leader.turn()
    run = leader.run(0, DOWN)
    leader.until(lambda: run in leader.ended)
    ended = leader.ended[run]
    assert (ended.status, ended.execution.attempt, leader.web.seen[DOWN]) == ("skipped", 1, 0)
    assert ended.reason.startswith("not sent, because a user opened the circuit: it could wait")


def test_a_rate_limit_delays_runs_without_losing_any(leader: Leader) -> None:
    leader.jobs(30, HEALTHY)
    written = KINDS["target"].read({"name": "w", "address": HEALTHY, "rate": "100/s"})
    draft = Draft(kind="target", namespace="", name="w", body=written.body)
    leader.store.apply(ApplyResources(save=(draft,)))
    leader.turn()
    begun = leader.store.now_us()
    runs = [leader.run(number, HEALTHY) for number in range(30)]
    leader.until(lambda: leader.ended.keys() >= {*runs})
    assert leader.store.now_us() - begun >= 28 * SECOND // 100


def test_retries_beyond_the_budget_wait(leader: Leader) -> None:
    leader.jobs(40, DOWN)
    written = KINDS["target"].read({"name": "d", "address": DOWN, "breaker": False})
    draft = Draft(kind="target", namespace="", name="d", body=written.body)
    leader.store.apply(ApplyResources(save=(draft,)))
    leader.turn()
    leader.web.down.add(DOWN)
    for number in range(40):
        leader.run(number, DOWN)
    leader.until(lambda: leader.waiting() == 30)
    assert leader.web.seen[DOWN] == 50, "each once, and ten again"
    waiting = next(run for run in leader.view.open_executions() if run.awaits)
    assert waiting.waited == f"its turn at {DOWN}: retries are at most 10% of what is sent there"


def test_probes_prefer_jobs_that_have_not_failed(leader: Leader) -> None:
    leader.jobs(6, DOWN, retry_policy={"max_attempts": 1})
    leader.web.down.add(DOWN)
    for number in range(5):
        leader.run(number, DOWN)
    leader.until(lambda: len(leader.ended) == 5)
    epoch, later = leader.view.epoch, leader.store.now_us() + 3600 * SECOND
    runs = [leader.run(number, DOWN) for number in range(6)]
    begins = tuple(Begin(run, 1) for run in runs)
    leader.store.apply(StartExecutions(epoch=epoch, begins=begins))
    begun = [leader.view.execution(run).attempt_started_us for run in runs]
    waiting = tuple(
        PutOff(run, 1, started_us, DOWN, "", later)
        for run, started_us in zip(runs, begun, strict=True)
    )
    leader.store.apply(PutOffAttempts(epoch=epoch, attempts=waiting))

    statuses = {DOWN: TargetStatus(State.HALF_OPEN, "", 3, 3, frozenset(), 0)}
    guards: Any = SimpleNamespace(deferred={}, apply_state=lambda *_: None, statuses=statuses)
    keeper = TargetCoordinator("n1", leader.store, guards, epoch=lambda: epoch)
    asyncio.run(keeper.synchronize(epoch))
    tried = [run for run in runs if not leader.view.execution(run).awaits]
    assert tried == [runs[0], runs[1], runs[5]]


def test_runs_that_wait_for_a_vault_do_not_keep_the_breaker_open(
    leader: Leader, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(breaker_module, "PROBE_TIMEOUT_US", 3600 * SECOND)
    leader.jobs(12, DOWN)
    key = {"url": f"http://{DOWN}/", "headers": {"X-Key": "${env:KEY}"}}
    leader.jobs(3, "locked", webhook=key)
    leader.web.down.add(DOWN)
    runs = [leader.run(number, DOWN) for number in range(12)]
    leader.until(lambda: leader.view.circuits() and leader.waiting())
    locked = [leader.run(number, "locked") for number in range(3)]
    leader.until(lambda: len(leader.asked) >= 3)
    leader.web.down.clear()
    leader.until(lambda: {*runs} <= leader.ended.keys() and not leader.view.circuits())
    assert not {*locked} & leader.ended.keys()


def test_disabling_a_breaker_closes_it(leader: Leader) -> None:
    written = KINDS["target"].read({"name": "d", "address": DOWN, "breaker": False})
    draft = Draft(kind="target", namespace="", name="d", body=written.body)
    circuit = Circuit(target=DOWN, is_open=True, reason="10 of 10 calls failed")
    leader.store.apply(RecordTargets(epoch=leader.view.epoch, opened=(circuit,)))
    leader.store.apply(ApplyResources(save=(draft,)))
    leader.worker.stop(SECOND)
    leader.lead()
    leader.until(lambda: not leader.view.circuits())


def inject(leader: Leader, kind: str) -> bool:
    leader.worker.inject_faults([Fault("default/e", kind, "default", ("*",), 100, 503, 1)])
    return True


def test_injected_failures_neither_open_nor_close_a_breaker(leader: Leader) -> None:
    leader.jobs(12, DOWN, retry_policy={"max_attempts": 1})
    inject(leader, "fails")
    runs = {leader.run(number, DOWN) for number in range(12)}
    leader.until(lambda: inject(leader, "fails") and runs <= leader.ended.keys())
    assert not leader.view.circuits()

    leader.web.down.add(DOWN)
    inject(leader, "slow")  # a delay must not hide the outage
    for number in range(12):
        leader.run(number, DOWN)
    leader.until(lambda: inject(leader, "slow") and leader.view.circuits())

    inject(leader, "fails")
    runs = {leader.run(number, DOWN) for number in range(12)}
    leader.until(lambda: inject(leader, "fails") and runs <= leader.ended.keys())
    assert leader.view.circuits()[0].is_open
