"""The order in which the dispatch worker sends attempts and reports results."""

from __future__ import annotations

import pytest

from engine.core.clock import SystemClock
from engine.dispatch import result_buffer
from engine.dispatch import worker as module
from engine.dispatch.dispatcher import Ended, Request, WorkerLimits
from engine.dispatch.worker import Worker
from engine.model.runs.execution import AttemptResult
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatch_worker import SucceedingDispatcher, request, success
from tests.kit.jobs import SECOND

COUNT = 300


class RecordingDispatcher(SucceedingDispatcher):
    """A dispatcher that completes attempts at once and records its actions in order."""

    def __init__(self, actions: list[str]) -> None:
        super().__init__()
        self.told = actions
        self.turns: list[int] = []
        """Number of attempts started in each iteration that started any."""

    def begin(self, request: Request) -> None:
        self.told.append("sent")
        super().begin(request)

    def collect(self) -> list[Ended]:
        begun, self.begun = self.begun, []
        if begun:
            self.turns.append(len(begun))

        def ended(one: Request) -> Ended:
            return Ended(one.execution.id, one.execution.attempt, lambda: self._report(one))

        return [ended(attempt) for attempt in begun]

    def _report(self, request: Request) -> AttemptResult:
        self.told.append("reported")
        return success(request)


class WorkerHarness:
    """A worker, its actions in order, and any results that it released before reporting."""

    def __init__(self) -> None:
        self.told: list[str] = []
        self.protocol = RecordingDispatcher(self.told)
        self.results: list[AttemptResult] = []
        self.let_go: list[AttemptResult] = []
        self.worker = Worker(
            limits=WorkerLimits(),
            clock=SystemClock(),
            may_send=lambda: True,
            on_results=self._take,
            own={"http": lambda *_: self.protocol},
        )

    def _take(self, results: list[AttemptResult]) -> None:
        assert self.worker.unreported >= len(results), "a stop would not wait for them"
        held_flags = (
            self.worker.holds((result.execution_id, result.attempt)) for result in results
        )
        self.let_go += [
            result for result, is_held in zip(results, held_flags, strict=True) if not is_held
        ]
        self.results += results

    def burst(self) -> None:
        self.worker.submit([request(f"j{k}", "plain") for k in range(COUNT)])
        self.worker.start()
        wait_for(lambda: len(self.results) == COUNT)
        self.worker.stop(SECOND)
        assert len({result.execution_id for result in self.results}) == COUNT
        assert self.let_go == []


def test_queued_attempts_are_sent_before_results_are_reported(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(result_buffer, "REPORT_DELAY_MAX_US", 3600 * SECOND)
    bench = WorkerHarness()
    bench.burst()
    assert bench.told == ["sent"] * COUNT + ["reported"] * COUNT


def test_each_burst_starts_with_a_small_batch() -> None:
    bench = WorkerHarness()
    bench.worker.submit([request(f"j{k}", "plain") for k in range(COUNT)])
    bench.worker.start()
    wait_for(lambda: len(bench.results) == COUNT)
    bench.worker.submit([request(f"k{k}", "plain") for k in range(COUNT)])
    wait_for(lambda: len(bench.results) == 2 * COUNT)
    bench.worker.stop(SECOND)
    assert bench.protocol.turns == [8, 16, 32, 64, 64, 64, 52] * 2


def test_an_overdue_result_is_reported_before_further_sends(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(result_buffer, "REPORT_DELAY_MAX_US", 0)
    bench = WorkerHarness()
    bench.burst()
    assert bench.told.index("reported") < COUNT - 1 < len(bench.told) - 1
    assert bench.told.count("reported") == COUNT


def test_finished_attempts_are_reported_before_the_worker_stops(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(module, "RESULTS_PER_TURN", 1)
    bench = WorkerHarness()
    bench.worker.submit([request(f"j{k}", "plain") for k in range(COUNT)])
    bench.worker.start()
    wait_for(lambda: bench.results)
    bench.worker.stop(SECOND)
    assert len(bench.results) == bench.told.count("sent")
