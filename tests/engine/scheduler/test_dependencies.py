"""Tests that the leader starts or times out runs that wait for dependencies."""

from __future__ import annotations

import asyncio

import pytest

from engine.dispatch import outbox
from engine.model.runs.execution import AttemptOutcome, Execution, Status
from engine.state.messages.executions import RecordExecutions
from engine.state.messages.jobs import CreateJobs
from tests.kit.engine.executions import result
from tests.kit.engine.scheduler import START, SchedulerHarness, running_scheduler
from tests.kit.jobs import SECOND, new_job


async def claimed(leader: SchedulerHarness) -> tuple[str, Execution]:
    """Start an upstream run and a run that waits for it."""
    for name, dependencies in (
        ("extract", None),
        ("report", {"dependsOn": "extract", "timeout": "1m"}),
    ):
        job = new_job(name, START + SECOND, schedule="@hourly", dependencies=dependencies)
        leader.store.apply(CreateJobs(jobs=(job,)))
    leader.clock.pass_(SECOND)
    view = leader.store.view
    await leader.until(lambda: view.is_busy("job_extract") and view.is_busy("job_report"))
    return view.open_executions("job_extract")[0].id, view.open_executions("job_report")[0]


async def test_run_starts_when_its_dependency_finishes() -> None:
    async with running_scheduler("ignore") as leader:
        upstream, waiting = await claimed(leader)
        assert waiting.status is Status.PENDING
        over = result(upstream, AttemptOutcome.SUCCESS)
        leader.store.apply(RecordExecutions(results=(over,)))
        await leader.until(lambda: leader.running(waiting.id))


async def test_result_is_not_batched_while_a_run_waits_for_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(outbox, "BATCH_DELAY_S", outbox.BUSY_BATCH_DELAY_S)
    monkeypatch.setattr(outbox, "BUSY_BATCH_DELAY_S", 3_600)
    async with running_scheduler("ignore") as leader:
        upstream, waiting = await claimed(leader)
        results = outbox.Outbox("n1", leader.store)
        sending = asyncio.create_task(results.run(lambda: True))
        await asyncio.sleep(0)
        results.put([result(upstream, AttemptOutcome.SUCCESS)])
        await leader.until(lambda: leader.running(waiting.id))
        sending.cancel()


async def test_run_is_skipped_when_its_dependency_times_out() -> None:
    async with running_scheduler("ignore") as leader:
        upstream, waiting = await claimed(leader)
        leader.clock.pass_(60 * SECOND)
        await leader.until(lambda: leader.store.view.execution(waiting.id) is None)
        assert leader.running(upstream)
        last = leader.store.view.last_run("job_report")
        assert last is not None
        assert last.status is Status.SKIPPED
