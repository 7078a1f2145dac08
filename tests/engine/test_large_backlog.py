"""Periodic checks examine a bounded number of runs, and still find what they look for."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from app.config.load import Config
from app.features.executions.queries import page_of_runs
from app.features.notifications.conditions import ongoing_alerts
from app.node import health
from engine.core.clock import SECOND_US, SystemClock
from engine.dispatch import watchdog
from engine.dispatch.guards import waiting_runs
from engine.dispatch.guards.coordinator import TargetCoordinator
from engine.dispatch.guards.guard import TargetStatus
from engine.guard.namespace_set import EVERYWHERE
from engine.model.circuit import Circuit, State
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Lease, Status
from engine.raft.replica import Replica
from engine.scheduler import leases
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import Begin, RecordExecutions, StartExecutions, TriggerJob
from engine.state.messages.jobs import CreateJobs
from engine.state.messages.targets import PutOff, PutOffAttempts, RecordTargets
from tests.kit.api_node import LogStore
from tests.kit.jobs import new_job

RUNS = 200
BOUND = 10
TARGET = "down.example:80"
HOUR_US = 3600 * SECOND_US


class Backlog:
    """A log with `RUNS` running attempts of one job. `reads` counts the runs read from its view."""

    def __init__(self) -> None:
        self.store = store = LogStore(
            Replica(watermark=lambda: 1 << 60, on_gap=lambda *_: None), SystemClock()
        )
        self.view = view = store.view
        store.apply(ClaimLeadership(node="n1", nonce="1"))
        job = new_job("a", webhook={"url": f"http://{TARGET}/"}, concurrency="allow")
        store.apply(CreateJobs(jobs=(job,)))
        self.ids = [f"exe_{number}" for number in range(RUNS)]
        for run_id in self.ids:
            store.apply(TriggerJob(job_id="job_a", execution_id=run_id))
        begins = tuple(Begin(run_id, 1) for run_id in self.ids)
        store.apply(StartExecutions(epoch=view.epoch, begins=begins))
        self.reads = 0
        self.get = view.execution
        view.execution = self._counted(view.execution, lambda _: 1)
        view.open_executions = self._counted(view.open_executions, len)

    def _counted(self, query: Callable[..., Any], size: Callable[[Any], int]) -> Any:
        def counted(*arguments: Any) -> Any:
            result = query(*arguments)
            self.reads += size(result)
            return result

        return counted

    def put_off(self, run_ids: list[str], wait_us: int = HOUR_US) -> None:
        until_us = self.store.now_us() + wait_us
        attempts = tuple(
            PutOff(run_id, 1, self.get(run_id).attempt_started_us, TARGET, "", until_us)
            for run_id in run_ids
        )
        self.store.apply(PutOffAttempts(epoch=self.view.epoch, attempts=attempts))

    def running(self) -> list[str]:
        runs = filter(None, map(self.get, self.ids))
        return [run.id for run in runs if run.status is Status.RUNNING]


@pytest.fixture
def backlog() -> Backlog:
    return Backlog()


@pytest.fixture
def coordinate(backlog: Backlog, monkeypatch: pytest.MonkeyPatch) -> Callable[[int], None]:
    """Return a function that runs one round, in which the target has this many free slots."""
    monkeypatch.setattr(waiting_runs, "SAMPLE_MAX", BOUND)
    guards: Any = SimpleNamespace(deferred={}, apply_state=lambda *_: None)
    coordinator = TargetCoordinator("n1", backlog.store, guards, epoch=int)

    def run_round(free_slots: int) -> None:
        guards.statuses = {TARGET: TargetStatus(State.CLOSED, "", free_slots, 0, (), 0)}
        asyncio.run(coordinator.synchronize(backlog.view.epoch))

    return run_round


def test_a_recovered_target_gets_its_oldest_runs_first(
    backlog: Backlog, coordinate: Callable[[int], None]
) -> None:
    backlog.put_off(backlog.ids)
    coordinate(0)
    for started in range(4, RUNS + 1, 4):
        coordinate(4)
        assert backlog.running() == backlog.ids[:started]
    assert backlog.reads < 6 * BOUND * RUNS // 4


def test_overdue_runs_at_the_end_of_a_backlog_are_given_up_at_once(
    backlog: Backlog, coordinate: Callable[[int], None]
) -> None:
    backlog.put_off(backlog.ids[:-1])
    backlog.put_off(backlog.ids[-1:], wait_us=0)
    coordinate(0)
    assert backlog.get(backlog.ids[-1]) is None


def test_a_run_whose_job_has_another_target_is_found_within_one_rotation(
    backlog: Backlog, coordinate: Callable[[int], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    backlog.put_off(backlog.ids)
    monkeypatch.setattr(
        TargetCoordinator, "_target_changed", lambda _, run: run.id == backlog.ids[-1]
    )
    for _ in range(RUNS // BOUND):
        coordinate(0)
    assert backlog.running() == backlog.ids[-1:]


def test_the_watchdog_finds_an_orphan_in_bounded_checks(
    backlog: Backlog, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watchdog, "RUNS_PER_CHECK", BOUND)
    orphan, checks = backlog.ids[0], RUNS // BOUND + 1
    holder: Any = SimpleNamespace(holds=lambda attempt: attempt[0] != orphan, attempts=set)
    task = watchdog.Watchdog("n1", backlog.store, holder, holder)
    for check in range(checks):
        holder.iterations = check + 1
        asyncio.run(task.check_attempts(backlog.view.epoch))
    assert backlog.running() == backlog.ids[1:]
    assert backlog.reads < 4 * BOUND * checks


def test_a_new_lease_is_seen_without_scanning_the_backlog(
    backlog: Backlog, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leases, "RUNS_PER_CHECK", BOUND)
    polled: list[Any] = []
    monitor = leases.LeaseMonitor("n1", backlog.store, SystemClock(), poll_targets=polled.extend)
    asyncio.run(monitor.check_leases())
    backlog.reads, now = 0, backlog.store.now_us()
    result = AttemptResult(
        execution_id=backlog.ids[7],
        attempt=1,
        outcome=AttemptOutcome.SUCCESS,
        started_us=now,
        finished_us=now,
        lease=Lease(until_us=now + HOUR_US, status_url="encrypted"),
    )
    backlog.store.apply(RecordExecutions(results=(result,)))
    asyncio.run(monitor.check_leases())
    assert [run.id for run in polled] == [backlog.ids[7]]
    assert backlog.reads == 1


@pytest.mark.parametrize(("runs_per_s", "scans"), [(BOUND, 2), (RUNS + 1, 40)])
def test_alarms_are_reused_only_for_a_large_backlog(
    backlog: Backlog, monkeypatch: pytest.MonkeyPatch, runs_per_s: int, scans: int
) -> None:
    monkeypatch.setattr(health, "ALARM_SCAN_RUNS_PER_S", runs_per_s)
    calls: list[None] = []
    backlog.view.long_waits = lambda *_: calls.append(None) or {}
    cache, config = health.RunAlarmCache(), Config()
    for second in range(40):
        clock: Any = SimpleNamespace(now_us=int, monotonic_us=lambda at=second: at * SECOND_US)
        cache.get(backlog.view, clock, config, EVERYWHERE)
    assert len(calls) == scans


def test_the_backlog_of_one_job_raises_one_alert(backlog: Backlog) -> None:
    backlog.put_off(backlog.ids)
    circuit = Circuit(target=TARGET, is_open=True, reason="no answer")
    backlog.store.apply(RecordTargets(epoch=backlog.view.epoch, opened=(circuit,), closed=()))
    alerts = ongoing_alerts(backlog.view, (), list, {}, backlog.store.now_us())
    assert [alert.execution_id for alert in alerts] == backlog.ids[-1:]


async def test_a_page_of_open_runs_looks_up_only_the_jobs_that_it_shows() -> None:
    backlog = Backlog()
    view = backlog.view
    view.job, view.sent_by = (
        backlog._counted(get, lambda _: 1) for get in (view.job, view.sent_by)
    )
    history = SimpleNamespace(executions=lambda **_: ([], None, 0))
    services: Any = SimpleNamespace(view=view, queries=history)
    page = await page_of_runs(services, job_id=None, statuses=None, limit=BOUND, cursor=None)
    assert (len(page["executions"]), page["total"]) == (BOUND, RUNS)
    # One copy of the list, and the jobs of the page for their names and for their dates.
    assert backlog.reads == RUNS + 2 * BOUND
