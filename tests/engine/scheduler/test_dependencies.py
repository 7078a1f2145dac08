"""The leader has runs begin that waited for others, and gives them up in time."""

from __future__ import annotations

import asyncio

import pytest

from engine.dispatch import outbox
from engine.model.runs.execution import AttemptOutcome, Execution, Status
from engine.state.messages.executions import RecordExecutions
from engine.state.messages.jobs import CreateJobs
from tests.engine.scheduler.test_loop import START, Led, led
from tests.engine.state.test_executions import result
from tests.kit.jobs import SECOND, new_job


async def claimed(it: Led) -> tuple[str, Execution]:
    """A run, and another that waits for it."""
    for name, others in (("extract", None), ("report", {"dependsOn": "extract", "timeout": "1m"})):
        job = new_job(name, START + SECOND, schedule="@hourly", dependencies=others)
        it.store.apply(CreateJobs(jobs=(job,)))
    it.clock.pass_(SECOND)
    view = it.store.view
    await it.until(lambda: view.is_busy("job_extract") and view.is_busy("job_report"))
    return view.open_executions("job_extract")[0].id, view.open_executions("job_report")[0]


async def test_a_run_begins_once_the_other_is_over() -> None:
    async with led("ignore") as it:
        other, waiting = await claimed(it)
        assert waiting.status is Status.PENDING
        over = result(other, AttemptOutcome.SUCCESS)
        it.store.apply(RecordExecutions(results=(over,)))
        await it.until(lambda: it.running(waiting.id))


async def test_a_result_is_not_gathered_with_others_while_a_run_waits_for_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(outbox, "BATCH_DELAY_S", outbox.BUSY_BATCH_DELAY_S)
    monkeypatch.setattr(outbox, "BUSY_BATCH_DELAY_S", 3_600)
    async with led("ignore") as it:
        other, waiting = await claimed(it)
        results = outbox.Outbox("n1", it.store)
        sending = asyncio.create_task(results.run(lambda: True))
        await asyncio.sleep(0)
        results.put([result(other, AttemptOutcome.SUCCESS)])
        await it.until(lambda: it.running(waiting.id))
        sending.cancel()


async def test_a_run_that_waited_for_long_enough_is_given_up() -> None:
    async with led("ignore") as it:
        other, waiting = await claimed(it)
        it.clock.pass_(60 * SECOND)
        await it.until(lambda: it.store.view.execution(waiting.id) is None)
        assert it.running(other)
        last = it.store.view.last_run("job_report")
        assert last is not None
        assert last.status is Status.SKIPPED
