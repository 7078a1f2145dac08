"""A harness for the scheduler, and shortcuts for its planner."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress

from engine.core.ids import Instant, JobId
from engine.model.pause import Pause
from engine.model.pause_document import parse_scope
from engine.model.runs.execution import Status
from engine.raft.replica import Replica
from engine.scheduler.loop import Scheduler
from engine.scheduler.planner import Plan, plan
from engine.state.messages import Accepted, Committed, Event
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import AttemptBegun, FiresSkipped
from engine.state.messages.jobs import CreateJobs
from engine.state.messages.pauses import PauseJobs
from engine.state.view import View
from tests.kit.api_node import LogStore
from tests.kit.clocks import EPOCH, SetClock
from tests.kit.jobs import SECOND, Log, new_job

START = EPOCH


class SchedulerHarness:
    """A scheduler with a manual clock, and a record of what it planned, fired and skipped."""

    def __init__(self, policy: str):
        self.clock = SetClock()
        replica = Replica(watermark=lambda: 1 << 60, on_gap=lambda *_: None)
        self.store = LogStore(replica, self.clock)
        self.planned: list[JobId] = []
        self.scheduler = Scheduler(
            "n1",
            self.store,
            self.clock,
            tick_us=1_000,
            on_planned=self.planned.extend,
        )
        self.fired: list[Instant] = []
        self.skipped = 0
        replica.subscribe(self.scheduler.on_committed)
        replica.subscribe(self._note)
        job = new_job(
            next_us=START + SECOND,
            schedule="* * * * * *",
            concurrency="allow",
            missed_run_policy=policy,
        )
        self.store.apply(ClaimLeadership(node="n1", nonce="n"))
        self.store.apply(CreateJobs(jobs=(job,)))

    def _note(self, committed: Committed) -> None:
        for event in committed.events:
            if isinstance(event, AttemptBegun) and event.claimed:
                self.fired.append(event.execution.scheduled_us)
            elif isinstance(event, FiresSkipped):
                self.skipped += event.fires

    def running(self, execution_id: str) -> bool:
        execution = self.store.view.execution(execution_id)
        return execution is not None and execution.status is Status.RUNNING

    async def until(self, condition: Callable[[], bool]) -> None:
        async with asyncio.timeout(30):
            while not condition():  # noqa: ASYNC110 - a condition of a clock that is not real
                await asyncio.sleep(0.001)


@asynccontextmanager
async def running_scheduler(policy: str) -> AsyncIterator[SchedulerHarness]:
    leader = SchedulerHarness(policy)
    task = asyncio.create_task(leader.scheduler.run(leader.store.view.epoch))
    try:
        await asyncio.sleep(0.01)
        yield leader
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


JOB = "job_backup"


def planned(log: Log, now: Instant, since: Instant = 0) -> Plan:
    log.now = now
    view = View(log.state, threading.Lock())
    return plan(
        view, epoch=log.state.epoch, now=now, log_now=now, since=since, jobs=[JOB], executions=[]
    )


def add_pause(log: Log, start: Instant, until: Instant | None = None, scope: str = "all") -> None:
    pause = Pause(
        id="pau_1", scope=parse_scope(scope), from_us=start, until_us=until, note="", by="ann"
    )
    log.ok(PauseJobs(pause=pause))


@asynccontextmanager
async def running(coroutine):
    task = asyncio.create_task(coroutine)
    await asyncio.sleep(0)
    try:
        yield
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


def committed(*events: Event) -> Committed:
    return Committed(
        index=1, at=0, actor="", kind="", target="", events=events, result=Accepted(value=None)
    )
