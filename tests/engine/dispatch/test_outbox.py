"""Batching of attempt results into log entries."""

from __future__ import annotations

import asyncio

import pytest

from engine.core import limits
from engine.core.clock import SystemClock
from engine.core.supervisor import spawn
from engine.dispatch.outbox import BATCH_BYTES_MAX, BATCH_MAX, Batches, Outbox, encoded_size_max
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.raft.replica import Replica
from engine.state.entry import Entry, encode
from engine.state.messages.executions import RecordExecutions
from tests.kit.api_node import LogStore


def result(text: str) -> AttemptResult:
    return AttemptResult(
        execution_id="exe_1",
        attempt=1,
        outcome=AttemptOutcome.SUCCESS,
        started_us=1,
        finished_us=2,
        response=text,
        trace=text,
    )


def batches(*groups: list[AttemptResult]) -> list[list[AttemptResult]]:
    """Return the batches formed from results that arrive in these groups."""
    pending = Batches()
    for group in groups:
        pending.add(group, sum(map(encoded_size_max, group)))
    assert list(pending) == [result for group in groups for result in group], "in their order"
    popped = []
    while pending:
        popped.append(pending.pop())
    assert sum(map(len, popped)) == sum(map(len, groups))
    return popped


def sizes(*groups: list[AttemptResult]) -> list[int]:
    return [len(batch) for batch in batches(*groups)]


def test_small_results_are_batched() -> None:
    assert sizes([result("ok")] * (2 * BATCH_MAX)) == [BATCH_MAX] * 2
    assert sizes(*[[result("ok")] * 300] * 7) == [BATCH_MAX, BATCH_MAX, 100]
    assert sizes([result("ok")]) == [1]
    assert sizes([]) == []
    assert Batches().pop() == []


@pytest.mark.slow
def test_a_batch_of_worst_case_results_fits_in_a_log_entry() -> None:
    for groups in ([[result("\x01" * 40_000)] * 500], [[result("\x01" * 40_000)]] * 500):
        for batch in batches(*groups):
            command = RecordExecutions(results=tuple(batch))
            entry = Entry(at=0, actor="n", request_id="", command=command)
            assert 1 <= len(batch) < 500
            assert len(encode(entry)) < limits.LOG_ENTRY.maximum


def test_an_oversized_result_gets_its_own_batch() -> None:
    long = result("x" * BATCH_BYTES_MAX)
    assert sizes([result("ok"), long, result("ok"), result("ok")]) == [1, 1, 2]


async def test_a_restarted_outbox_proposes_its_pending_batch_again(monkeypatch) -> None:
    store = LogStore(Replica(watermark=lambda: 1 << 60, on_gap=lambda *_: None), SystemClock())
    outbox = Outbox("n1", store)
    propose, proposed, errors = outbox._propose, asyncio.Queue(), [RecursionError()]

    async def fail_once(batch):
        proposed.put_nowait(batch)
        if errors:
            raise errors.pop()
        return await propose(batch)

    monkeypatch.setattr(outbox, "_propose", fail_once)
    task = spawn("outbox", lambda: outbox.run(lambda: False))
    while outbox._loop is None:  # noqa: ASYNC110
        await asyncio.sleep(0)
    outbox.put([result("ok")])
    async with asyncio.timeout(30):
        assert await proposed.get() == await proposed.get() == [result("ok")]
    task.cancel()
    await asyncio.wait([task])


async def test_a_queue_at_a_slow_target_does_not_delay_full_batches(monkeypatch) -> None:
    monkeypatch.setattr("engine.dispatch.outbox.BUSY_BATCH_DELAY_S", 3_600)
    store = LogStore(Replica(watermark=lambda: 1 << 60, on_gap=lambda *_: None), SystemClock())
    outbox = Outbox("n1", store)
    task = spawn("outbox", lambda: outbox.run(is_busy=lambda: True, is_sending=lambda: False))
    while outbox._loop is None:  # noqa: ASYNC110
        await asyncio.sleep(0)
    for _ in range(3 * BATCH_MAX + 1):
        outbox.put([result("ok")])
    async with asyncio.timeout(30):
        while outbox.size > 1:  # noqa: ASYNC110
            await asyncio.sleep(0.01)
    assert outbox.size == 1, "a partial batch still waits for more results"
    task.cancel()
    await asyncio.wait([task])
