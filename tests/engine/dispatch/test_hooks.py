"""Dispatch hooks delay or fail only the attempts that they apply to."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest
from msgspec import structs

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import Request, Unsendable, WorkerLimits
from engine.dispatch.worker import Worker
from engine.model.runs.execution import AttemptResult
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatch_worker import SucceedingDispatcher, WorkerHarness, request
from tests.kit.item_failures import Injector


class ManualHooks:
    """Hooks that select jobs by name and complete only when the test calls back."""

    def __init__(self) -> None:
        self.preparing: dict[str, Callable[[Request | Unsendable], None]] = {}
        self.judging: dict[str, Callable[[AttemptResult], None]] = {}

    def has_hooks(self) -> bool:
        return True

    def prepares(self, request: Request) -> bool:
        return request.job.name.startswith("prepared")

    def prepare(self, request: Request, then: Callable[[Request | Unsendable], None]) -> None:
        self.preparing[request.job.name] = then

    def judges(self, request: Request) -> bool:
        return request.job.name.startswith("judged")

    def judge(
        self, request: Request, result: AttemptResult, then: Callable[[AttemptResult], None]
    ) -> None:
        # the test passes a string
        self.judging[request.job.name] = lambda error: then(structs.replace(result, error=error))  # type: ignore[arg-type]


@pytest.fixture
def between() -> ManualHooks:
    return ManualHooks()


@pytest.fixture
def bench(between: ManualHooks) -> Iterator[WorkerHarness]:
    results: list[AttemptResult] = []
    worker = Worker(
        limits=WorkerLimits(),
        clock=SystemClock(),
        may_send=lambda: True,
        on_results=results.extend,
        own={"http": lambda *_: SucceedingDispatcher()},
        between=between,
    )
    worker.start()
    yield WorkerHarness(worker, results)
    worker.stop(0)


def test_other_attempts_proceed_while_one_is_being_prepared(
    bench: WorkerHarness, between: ManualHooks
) -> None:
    hooked, plain = request("prepared", "http"), request("other", "http")
    bench.worker.submit([hooked, plain])
    wait_for(lambda: plain.execution.id in bench.outcomes(), what="the other one is reported")
    assert hooked.execution.id not in bench.outcomes()
    assert bench.worker.holds((hooked.execution.id, 1))
    between.preparing["prepared"](hooked)
    wait_for(lambda: hooked.execution.id in bench.outcomes(), what="this one, too")


def test_a_rejected_attempt_is_reported_and_a_cancelled_one_is_not(
    bench: WorkerHarness, between: ManualHooks
) -> None:
    refused, cancelled = request("prepared-1", "http"), request("prepared-2", "http")
    bench.worker.submit([refused, cancelled])
    wait_for(lambda: len(between.preparing) == 2, what="both are prepared")
    bench.worker.cancel(cancelled.execution.id)
    between.preparing["prepared-2"](cancelled)
    between.preparing["prepared-1"](Unsendable("not today", is_final=True))
    wait_for(bench.outcomes, what="the refusal is reported")
    outcomes = bench.outcomes()
    assert [*outcomes] == [refused.execution.id]
    assert outcomes[refused.execution.id].error.endswith("not today")


def test_a_hook_can_replace_the_result(bench: WorkerHarness, between: ManualHooks) -> None:
    hooked, cancelled = request("judged-1", "http"), request("judged-2", "http")
    bench.worker.submit([hooked, cancelled])
    wait_for(lambda: len(between.judging) == 2, what="both have an answer")
    assert bench.worker.in_flight == 2
    bench.worker.cancel(cancelled.execution.id)
    between.judging["judged-2"]("too late")
    between.judging["judged-1"]("as judged")
    wait_for(bench.outcomes, what="the answer is reported")
    assert {run_id: result.error for run_id, result in bench.outcomes().items()} == {
        hooked.execution.id: "as judged"
    }


@pytest.mark.parametrize("hook", ["prepares", "prepare", "judges", "judge"])
def test_an_error_in_a_hook_fails_only_that_attempt(
    bench: WorkerHarness, between: ManualHooks, monkeypatch: pytest.MonkeyPatch, hook: str
) -> None:
    bad, good = request(f"{hook.rstrip('s')}d", "http"), request("other", "http")
    Injector(monkeypatch).fail(between, hook, lambda sent, *_: sent.job.id == bad.job.id)
    bench.worker.submit([bad, good])
    wait_for(lambda: len(bench.results) == 2, what="both attempts are reported")
    results = {result.execution_id: result for result in bench.results}
    assert results[good.execution.id].outcome == "success"
    assert results[bad.execution.id].outcome == "failed"
    assert "injected" in results[bad.execution.id].error
