"""A dispatcher that raises, hangs or invents results affects only its own jobs."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence

import pytest
from msgspec import structs

from engine.core.clock import SystemClock
from engine.dispatch import worker as module
from engine.dispatch.dispatcher import Ended, Request, WorkerLimits, result_of
from engine.dispatch.worker import Worker
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatch_worker import MILLI, SucceedingDispatcher, WorkerHarness, request
from tests.kit.jobs import SECOND


class FaultyDispatcher(SucceedingDispatcher):
    """A dispatcher that misbehaves in the way that the job's name selects."""

    def target(self, request: Request) -> str:
        if request.job.name == "target":
            raise RuntimeError("no target")
        return super().target(request)

    def begin(self, request: Request) -> None:
        if request.job.name == "begin":
            raise RuntimeError("no beginning")
        super().begin(request)

    def collect(self) -> Sequence[AttemptResult | Ended]:
        names = {request.job.name for request in self.begun}
        if "collect" in names:
            raise RuntimeError("no end")
        if "silent" in names:
            return []
        if "report" in names:
            begun, self.begun = self.begun, []
            return [
                Ended(request.execution.id, request.execution.attempt, self._report)
                for request in begun
            ]
        ended = super().collect()
        invented = [structs.replace(result_of(entry), attempt=7) for entry in ended]
        return [*invented, *ended]

    def abort(self, request: Request) -> None:
        super().abort(request)
        raise RuntimeError("and no abort")

    def _report(self) -> AttemptResult:
        raise RuntimeError("no report")


@pytest.fixture
def bench(monkeypatch: pytest.MonkeyPatch) -> Iterator[WorkerHarness]:
    monkeypatch.setattr(module, "OVERRUN_US", 100 * MILLI)
    monkeypatch.setattr(module, "OVERDUE_CHECK_INTERVAL_US", 20 * MILLI)
    monkeypatch.setattr(module, "IDLE_S", 0.02)
    results: list[AttemptResult] = []
    worker = Worker(
        limits=WorkerLimits(in_flight_max=2),
        clock=SystemClock(),
        may_send=lambda: True,
        on_results=results.extend,
        own={"report": lambda *_: FaultyDispatcher(), "http": lambda *_: SucceedingDispatcher()},
    )
    worker.start()
    yield WorkerHarness(worker, results)
    worker.stop(SECOND)


@pytest.mark.parametrize(
    ("fault", "outcome", "words"),
    [
        ("target", AttemptOutcome.FAILED, "cannot be sent: no target"),
        ("begin", AttemptOutcome.FAILED, "failed while sending: RuntimeError: no beginning"),
        ("collect", AttemptOutcome.TIMEOUT, "did not end the attempt"),
        ("silent", AttemptOutcome.TIMEOUT, "did not end the attempt"),
        ("report", AttemptOutcome.FAILED, "failed to report the result: RuntimeError: no report"),
        ("invents", AttemptOutcome.SUCCESS, ""),
    ],
)
def test_a_dispatcher_error_ends_only_its_own_attempt(
    bench: WorkerHarness, fault: str, outcome: AttemptOutcome, words: str
) -> None:
    healthy = [request(f"other{k}", "plain") for k in range(20)]
    bench.worker.submit([request(fault, "rogue"), *healthy])
    wait_for(lambda: len(bench.outcomes()) == 21)
    result = bench.outcomes()[f"exe_{fault}_rogue"]
    assert (result.outcome, words in result.error) == (outcome, True)
    assert result.is_in_doubt == (fault not in ("target", "invents"))
    assert all(
        reported.outcome is AttemptOutcome.SUCCESS
        for reported in bench.results
        if reported is not result
    )
    assert len(bench.results) == 21
    wait_for(lambda: bench.worker.in_flight == 0)
    assert not bench.worker.holds(("exe_other1_plain", 1)), "its place is free, too"


def test_the_worker_reports_its_queue_and_the_longest_wait(bench: WorkerHarness) -> None:
    stuck = [request(f"silent{k}", "rogue") for k in range(2)]
    stuck = [
        structs.replace(
            attempt,
            job=structs.replace(
                attempt.job,
                spec=structs.replace(attempt.job.spec, name="silent", timeout_us=SECOND),
            ),
        )
        for attempt in stuck
    ]
    waiting = request("late", "plain")
    bench.worker.submit([*stuck, waiting])
    wait_for(lambda: bench.worker.waiting_since_us == 1)
    assert (bench.worker.queued, bench.worker.in_flight) == (1, 2)
    assert bench.worker.holds((waiting.execution.id, 1))
    wait_for(lambda: bench.outcomes().get(waiting.execution.id) is not None)
    wait_for(lambda: bench.worker.waiting_since_us is None)


def test_stop_does_not_wait_for_a_hung_thread(
    bench: WorkerHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "ABORT_S", 0.1)
    entered, release = threading.Event(), threading.Event()

    def hang(*_: object) -> None:
        entered.set()
        release.wait()

    monkeypatch.setattr(SucceedingDispatcher, "begin", hang)
    bench.worker.submit([request("hang", "plain")])
    wait_for(entered.is_set)
    stopping = threading.Thread(target=bench.worker.stop, args=[MILLI], daemon=True)
    stopping.start()
    try:
        wait_for(lambda: not stopping.is_alive(), what="the stop does not wait for it")
        assert any(thread.name == "dispatch" for thread in threading.enumerate()), "it hangs on"
    finally:
        release.set()


def test_a_slow_import_of_a_protocol_delays_only_its_own_jobs(bench, monkeypatch) -> None:
    imported = threading.Event()
    monkeypatch.setattr(module.dispatchers, "needs_import", lambda name: name == "report")
    monkeypatch.setattr(module.dispatchers, "get", lambda _: imported.wait())
    bench.worker.submit([request("a", "rogue"), request("b", "rogue"), request("c", "http")])
    bench.worker.cancel("exe_a_rogue")
    assert list(wait_for(bench.outcomes)) == ["exe_c_http"]
    assert bench.worker.holds(("exe_b_rogue", 1))
    imported.set()
    wait_for(lambda: "exe_b_rogue" in bench.outcomes())
    assert list(bench.outcomes()) == ["exe_c_http", "exe_b_rogue"]
