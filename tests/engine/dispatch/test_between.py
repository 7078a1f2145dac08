"""What stands between the log and a target holds up nobody but its own attempts."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest
from msgspec import structs

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import Request, Unsendable, WorkerLimits
from engine.dispatch.worker import Worker
from engine.model.runs.execution import AttemptResult
from tests.engine.dispatch.test_contained import Bench, Plain, request
from tests.kit.cluster import wait_for
from tests.kit.item_failures import Injector


class Patient:
    """Looks at the jobs that it knows, and goes on when the test says so."""

    def __init__(self) -> None:
        self.preparing: dict[str, Callable[[Request | Unsendable], None]] = {}
        self.judging: dict[str, Callable[[AttemptResult], None]] = {}

    def prepares(self, request: Request) -> bool:
        return request.job.name.startswith("prepared")

    def prepare(self, request: Request, then: Callable[[Request | Unsendable], None]) -> None:
        self.preparing[request.job.name] = then

    def judges(self, request: Request) -> bool:
        return request.job.name.startswith("judged")

    def judge(
        self, request: Request, result: AttemptResult, then: Callable[[AttemptResult], None]
    ) -> None:
        self.judging[request.job.name] = lambda said: then(structs.replace(result, error=said))  # type: ignore[arg-type]  # the test says a text


@pytest.fixture
def between() -> Patient:
    return Patient()


@pytest.fixture
def bench(between: Patient) -> Iterator[Bench]:
    results: list[AttemptResult] = []
    worker = Worker(
        limits=WorkerLimits(),
        clock=SystemClock(),
        may_send=lambda: True,
        on_results=results.extend,
        own={"http": lambda *_: Plain()},
        between=between,
    )
    worker.start()
    yield Bench(worker, results)
    worker.stop(0)


def test_others_go_on_while_one_is_prepared(bench: Bench, between: Patient) -> None:
    mine, other = request("prepared", "http"), request("other", "http")
    bench.worker.submit([mine, other])
    wait_for(lambda: other.execution.id in bench.outcomes(), what="the other one is reported")
    assert mine.execution.id not in bench.outcomes()
    assert bench.worker.holds((mine.execution.id, 1))
    between.preparing["prepared"](mine)
    wait_for(lambda: mine.execution.id in bench.outcomes(), what="this one, too")


def test_what_was_refused_is_reported_and_what_was_cancelled_is_not(
    bench: Bench, between: Patient
) -> None:
    refused, cancelled = request("prepared-1", "http"), request("prepared-2", "http")
    bench.worker.submit([refused, cancelled])
    wait_for(lambda: len(between.preparing) == 2, what="both are prepared")
    bench.worker.cancel(cancelled.execution.id)
    between.preparing["prepared-2"](cancelled)
    between.preparing["prepared-1"](Unsendable("not today", is_final=True))
    wait_for(bench.outcomes, what="the refusal is reported")
    found = bench.outcomes()
    assert [*found] == [refused.execution.id]
    assert found[refused.execution.id].error.endswith("not today")


def test_an_answer_counts_as_it_was_judged(bench: Bench, between: Patient) -> None:
    mine, cancelled = request("judged-1", "http"), request("judged-2", "http")
    bench.worker.submit([mine, cancelled])
    wait_for(lambda: len(between.judging) == 2, what="both have an answer")
    assert bench.worker.in_flight == 2
    bench.worker.cancel(cancelled.execution.id)
    between.judging["judged-2"]("too late")
    between.judging["judged-1"]("as judged")
    wait_for(bench.outcomes, what="the answer is reported")
    assert {one: found.error for one, found in bench.outcomes().items()} == {
        mine.execution.id: "as judged"
    }


@pytest.mark.parametrize("hook", ["prepares", "prepare", "judges", "judge"])
def test_an_error_in_a_hook_fails_only_that_attempt(
    bench: Bench, between: Patient, monkeypatch: pytest.MonkeyPatch, hook: str
) -> None:
    bad, good = request(f"{hook.rstrip('s')}d", "http"), request("other", "http")
    Injector(monkeypatch).fail(between, hook, lambda asked, *_: asked.job.id == bad.job.id)
    bench.worker.submit([bad, good])
    wait_for(lambda: len(bench.results) == 2, what="both attempts are reported")
    results = {result.execution_id: result for result in bench.results}
    assert results[good.execution.id].outcome == "success"
    assert results[bad.execution.id].outcome == "failed"
    assert "injected" in results[bad.execution.id].error
