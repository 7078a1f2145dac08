"""A leader's dispatch with its log: what becomes of runs whose target does not answer."""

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
from engine.core.version import LEVEL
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
from tests.kit.cluster import wait_for
from tests.kit.door import LogStore
from tests.kit.jobs import SECOND, new_job

MILLI = SECOND // 1000
DOWN, WELL = "down.example:80", "well.example:80"


class Web:
    """Answers at once, unless a target is down; writes down what arrives."""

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
        at = run.attempt_started_us
        self._ended.append(
            AttemptResult(
                execution_id=run.id,
                attempt=run.attempt,
                outcome=outcome,
                started_us=at,
                finished_us=at + 1,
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
    """A log in memory, the worker that sends what it begins, and the keeper of targets."""

    def __init__(self) -> None:
        self.web = Web()
        self.replica = Replica(watermark=lambda: 0, on_gap=lambda *_: None)
        self.store = LogStore(self.replica, SystemClock())
        self.view = self.store.view
        self.ended: dict[str, ExecutionEnded] = {}
        self.asked: list[str] = []
        self.results: list[AttemptResult] = []
        self.replica.subscribe(self._take)
        self.lead()

    def lead(self) -> None:
        """Another node leads, which knows what the log says."""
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
            level=lambda: LEVEL,
        )
        self.turn()
        wait_for(lambda: self.worker.guards.shown is not None)

    def _take(self, committed: Committed) -> None:
        for event in committed.events:
            if isinstance(event, ExecutionEnded):
                self.ended[event.execution.id] = event
        if hasattr(self, "feed"):
            self.feed.take(committed)

    def _secret(self, name: str) -> Secret:
        """A vault that never answers."""
        self.asked.append(name)
        raise SecretPending(name, lambda _: None)

    def jobs(self, count: int, target: str, **fields: Any) -> None:
        webhook = {"url": f"http://{target}/"}
        policy = {"max_attempts": 5, "initial_interval": "100ms", "max_interval": "100ms"}
        given = {"webhook": webhook, "retry_policy": policy, "concurrency": "allow", **fields}
        later = self.store.now_us() + 3600 * SECOND
        name = target.partition(".")[0]
        jobs = tuple(new_job(f"{name}{k}", next_us=later, **given) for k in range(count))
        self.store.apply(CreateJobs(jobs=jobs))

    def run(self, number: int, target: str) -> str:
        name = f"job_{target.partition('.')[0]}{number}"
        identity = f"exe_{self.store.index}"
        self.store.apply(TriggerJob(job_id=name, execution_id=identity))
        return identity

    def turn(self) -> bool:
        """What outbox, scheduler and keeper do in a moment."""
        results, self.results[:] = tuple(self.results), []
        if results:
            self.store.apply(RecordExecutions(results=results))
        now = self.store.now_us()
        due = tuple(
            Begin(one.id, one.attempt)
            for one in self.view.open_executions()
            if one.status is Status.PENDING and not one.awaits and one.due_us <= now
        )
        if due:
            self.store.apply(StartExecutions(epoch=self.view.epoch, begins=due))
        asyncio.run(self.keeper.look(self.view.epoch))
        return True

    def until(self, condition: Callable[[], Any]) -> None:
        wait_for(lambda: self.turn() and condition(), 60)

    def waiting(self) -> int:
        return sum(one.awaits == DOWN for one in self.view.open_executions())


@pytest.fixture
def leader(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Leader]:
    monkeypatch.setattr(worker_module, "OVERDUE_CHECK_INTERVAL_US", 20 * MILLI)
    monkeypatch.setattr(worker_module, "IDLE_S", 0.02)
    monkeypatch.setattr(breaker_module, "OPEN_DURATION_US", 100 * MILLI)
    monkeypatch.setattr(breaker_module, "OPEN_DURATION_US_MAX", 100 * MILLI)
    before = set(threading.enumerate())
    made = Leader()
    yield made
    made.worker.stop(SECOND)
    assert not [one.name for one in threading.enumerate() if one not in before]


def test_runs_wait_for_a_target_that_is_down_and_all_go_once_it_is_back(leader: Leader) -> None:
    leader.jobs(12, DOWN)
    leader.jobs(1, WELL)
    leader.web.down.add(DOWN)
    runs = [leader.run(number, DOWN) for number in range(12)]
    leader.until(lambda: leader.view.circuits() and leader.waiting() >= 9)
    (circuit,) = leader.view.circuits()
    assert (circuit.target, circuit.is_open, circuit.by) == (DOWN, True, "")
    well = leader.run(0, WELL)
    leader.until(lambda: well in leader.ended)

    before = leader.web.seen[DOWN]
    fresh = [leader.run(number, DOWN) for number in range(12)]
    leader.until(lambda: leader.view.circuits()[0].state is State.HALF_OPEN)
    leader.until(lambda: leader.web.seen[DOWN] > before)
    one = next(one for one in leader.view.open_executions() if one.awaits)
    assert one.waited.startswith(f"{DOWN} to recover: ")
    assert one.due_us > leader.store.now_us()

    leader.web.down.clear()
    leader.until(lambda: {*runs, *fresh} <= leader.ended.keys() and not leader.view.circuits())
    ended = [leader.ended[key] for key in (*runs, *fresh)]
    assert {one.status for one in ended} == {Status.SUCCESS}
    assert any(DOWN in one.reason for one in ended), "the run says what it waited for"
    assert all(one.execution.failures < 5 for one in ended)


@pytest.fixture
def open_breaker(leader: Leader, monkeypatch: pytest.MonkeyPatch) -> None:
    """Jobs 0 to 11 have opened the breaker, which stays open. Job 12 is healthy and has not run."""
    for name in ("REST_US", "REST_US_MAX"):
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
def test_the_next_leader_does_not_storm_a_broken_target(leader: Leader) -> None:
    leader.worker.stop(SECOND)
    leader.web.seen.clear()
    leader.lead()
    for _ in range(3):
        looked = leader.worker.guards.shown
        leader.until(lambda seen=looked: leader.worker.guards.shown is not seen)
    assert (leader.waiting(), leader.web.seen[DOWN]) == (12, 0)
    assert [one.target for one in leader.view.circuits()] == [DOWN]


def test_a_run_whose_job_calls_another_target_by_now_waits_no_more(leader: Leader) -> None:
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
    looked = leader.worker.guards.shown
    leader.until(lambda: leader.worker.guards.shown is not looked)
    assert leader.waiting() == 1, "it keeps to the version that is not tried"
    leader.store.apply(EndCanary(job_id=job.id, version=2, is_promoted=True))
    leader.until(lambda: run in leader.ended)
    assert (leader.web.seen["b:80"], leader.web.seen[DOWN]) == (1, 0)


def test_a_person_opens_a_target_and_closes_it_again(leader: Leader) -> None:
    leader.jobs(1, DOWN)
    end = leader.store.now_us() + 3600 * SECOND
    order = {"target": DOWN, "until_us": end, "reason": "a new disk"}
    leader.store.apply(SwitchTarget(is_open=True, **order), "ann")
    leader.turn()
    run = leader.run(0, DOWN)
    leader.until(lambda: leader.waiting() == 1)
    one = leader.view.execution(run)
    assert "which ann opened until" in one.waited
    assert one.waited.endswith(": a new disk")
    assert not leader.web.seen[DOWN]
    leader.store.apply(SwitchTarget(is_open=False, **order), "ann")
    leader.until(lambda: run in leader.ended)
    assert leader.ended[run].status is Status.SUCCESS


def test_a_run_does_not_wait_for_ever(leader: Leader) -> None:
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
    assert ended.reason.startswith("not sent: it could wait until ")


def test_a_rate_is_kept_and_nothing_is_lost_by_it(leader: Leader) -> None:
    leader.jobs(30, WELL)
    written = KINDS["target"].read({"name": "w", "address": WELL, "rate": "100/s"})
    draft = Draft(kind="target", namespace="", name="w", body=written.body)
    leader.store.apply(ApplyResources(save=(draft,)))
    leader.turn()
    begun = leader.store.now_us()
    runs = [leader.run(number, WELL) for number in range(30)]
    leader.until(lambda: leader.ended.keys() >= {*runs})
    assert leader.store.now_us() - begun >= 28 * SECOND // 100


def test_retries_of_a_crowd_wait_for_their_turn(leader: Leader) -> None:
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
    one = next(one for one in leader.view.open_executions() if one.awaits)
    assert one.waited == f"its turn at {DOWN}: retries are at most 10% of what is sent there"


def test_a_target_is_tried_first_by_jobs_that_did_well(leader: Leader) -> None:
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
        PutOff(run, 1, at, DOWN, "", later) for run, at in zip(runs, begun, strict=True)
    )
    leader.store.apply(PutOffAttempts(epoch=epoch, attempts=waiting))

    shown = {DOWN: TargetStatus(State.HALF_OPEN, "", 3, 3, frozenset(), 0)}
    guards: Any = SimpleNamespace(aside={}, heed=lambda *_: None, shown=shown)
    keeper = TargetCoordinator("n1", leader.store, guards, epoch=lambda: epoch, level=lambda: LEVEL)
    asyncio.run(keeper.look(epoch))
    tried = [run for run in runs if not leader.view.execution(run).awaits]
    assert tried == [runs[0], runs[1], runs[5]]


def test_runs_that_wait_for_a_vault_do_not_keep_a_target_open(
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


def test_a_target_that_was_open_is_called_once_it_has_no_breaker(leader: Leader) -> None:
    written = KINDS["target"].read({"name": "d", "address": DOWN, "breaker": False})
    draft = Draft(kind="target", namespace="", name="d", body=written.body)
    found = Circuit(target=DOWN, is_open=True, reason="10 of 10 calls failed")
    leader.store.apply(RecordTargets(epoch=leader.view.epoch, opened=(found,)))
    leader.store.apply(ApplyResources(save=(draft,)))
    leader.worker.stop(SECOND)
    leader.lead()
    leader.until(lambda: not leader.view.circuits())


def inject(leader: Leader, kind: str) -> bool:
    leader.worker.disturb([Fault("default/e", kind, "default", ("*",), 100, 503, 1)])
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
