"""Contract tests that the dispatcher of every registered protocol must pass."""

from __future__ import annotations

import json
import re
import threading
from collections.abc import Iterator

import pytest

from engine.dispatch.dispatcher import TargetRejection
from engine.model.runs.execution import (
    AttemptOutcome,
)
from tests.contract.targets import (
    LARGE,
    RESPONSE_LIMIT,
    SECRET,
    Target,
    target_names,
    target_of,
    wait_for_stray_results,
)
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatchers import PURE_PYTHON, DispatchHarness
from tests.kit.jobs import SECOND, spec

RUNS = 100
STEPS = {"schedule", "prepare", "auth", "request", "response", "complete", "error"}


pytestmark = pytest.mark.parametrize(
    "server",
    [
        pytest.param(name, marks=() if name in PURE_PYTHON else pytest.mark.external)
        for name in target_names()
    ],
    indirect=True,
)


@pytest.fixture(scope="module")
def server(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Target]:
    with target_of(request.param, tmp_path_factory.mktemp(request.param)) as instance:
        yield instance


@pytest.fixture
def target(server: Target) -> Target:
    server.seen.clear()
    return server


@pytest.fixture
def bench(target: Target) -> Iterator[DispatchHarness]:
    instance = DispatchHarness(target)
    yield instance
    instance.worker.stop(SECOND)


@pytest.mark.delivery
def test_an_attempt_that_succeeds_is_reported_once(bench: DispatchHarness, target: Target) -> None:
    result = bench.one(target.good())
    wait_for(lambda: target.seen)  # a queue's consumer may lag behind the confirmation
    wait_for_stray_results()
    assert [reported.execution_id for reported in bench.results] == ["exe_1"] == target.seen
    assert (result.attempt, result.outcome, result.error) == (1, AttemptOutcome.SUCCESS, "")
    assert result.started_us <= result.finished_us


@pytest.mark.delivery
def test_a_rejection_fails_the_attempt(bench: DispatchHarness, target: Target) -> None:
    result = bench.one(target.refusing())
    assert result.outcome is AttemptOutcome.FAILED
    assert result.error


@pytest.mark.delivery
def test_an_unreachable_target_fails_the_attempt(bench: DispatchHarness, target: Target) -> None:
    result = bench.one(target.absent())
    assert result.outcome is AttemptOutcome.FAILED
    assert result.error


@pytest.mark.target_has("talkative")
def test_a_step_output_is_not_truncated(bench: DispatchHarness, target: Target) -> None:
    output = json.dumps(bench.output(target.talkative()))
    assert re.search(f"x{{{LARGE}}}|0{{{LARGE}}}", output), output[:200]


@pytest.mark.target_has("warning")
def test_a_step_output_is_standard_output_only(bench: DispatchHarness, target: Target) -> None:
    assert bench.output(target.warning()) == "1.10"
    assert sorted(bench.results[0].response.split()) == ["1.10", "deprecated"]


@pytest.mark.target_has("talkative")
def test_a_success_condition_reads_the_whole_response(
    bench: DispatchHarness, target: Target
) -> None:
    condition = f"size(response.body) <= {RESPONSE_LIMIT}"
    result = bench.one(target.talkative() | {"success_condition": condition})
    assert result.error == f"the success condition is false: {condition}"
    assert isinstance(result, TargetRejection)  # which circuit breakers ignore
    assert not any((result.is_in_doubt, result.output, result.whole))
    assert len(result.response) <= RESPONSE_LIMIT


@pytest.mark.target_has("talkative")
def test_a_step_output_contains_no_secret(bench: DispatchHarness, target: Target) -> None:
    bench.captures_output = True
    assert SECRET not in str(bench.one(target.secretive()).output)


@pytest.mark.target_has("untrusted")
def test_an_untrusted_certificate_fails_the_attempt(bench: DispatchHarness, target: Target) -> None:
    result = bench.one(target.untrusted())
    assert result.outcome is AttemptOutcome.FAILED
    assert "certificate" in result.error.lower()
    assert not target.seen


@pytest.mark.target_has("connected")
def test_a_connection_supplies_address_password_and_ca(
    bench: DispatchHarness, target: Target
) -> None:
    document, bench.connection = target.connected()
    result = bench.one(document)
    assert (result.outcome, result.error) == (AttemptOutcome.SUCCESS, "")
    wait_for(lambda: target.seen)
    assert SECRET not in result.trace


@pytest.mark.target_has("tried")
@pytest.mark.delivery
def test_options_take_effect_and_a_rejection_affects_no_other_attempt(
    bench: DispatchHarness, target: Target
) -> None:
    tried = target.tried()
    for number, (document, _) in enumerate(tried):
        bench.send(f"exe_{number}", document)
    wait_for(lambda: len(bench.results) == len(tried))
    for result in bench.results:
        document, reason = tried[int(result.execution_id.removeprefix("exe_"))]
        assert (reason in result.error) if reason else not result.error, (document, result.error)


@pytest.mark.target_has("publishes")
@pytest.mark.delivery
def test_a_publisher_that_is_connected_reports_the_same_results(
    bench: DispatchHarness, target: Target
) -> None:
    tried = [document for document, _ in getattr(target, "tried", list)()]
    for document in (target.good(), target.refusing(), target.secretive(), *tried):
        results = []
        for _ in range(2):
            bench.results.clear()
            result = bench.one(document)
            results.append((type(result), result.outcome, result.error, result.reached))
        assert results[0] == results[1]


@pytest.mark.delivery
def test_a_killed_server_receives_every_run_after_its_restart(
    size, bench: DispatchHarness, target: Target
) -> None:
    count = size(quick=10, full=getattr(target, "runs", RUNS))
    bench.one(target.good())
    runs = {f"exe_{number}" for number in range(2, count)}
    for run in runs:
        bench.send(run, target.good())
    target.kill()
    bench.send("exe_down", target.good())
    # Remote work that may have started is tracked until its server is back.
    is_remote = spec("a", **target.good()).has_remote_work
    wait_for(lambda: "exe_down" in {result.execution_id for result in bench.results})
    wait_for(lambda: is_remote or len(bench.results) == count)
    target.revive()
    wait_for(lambda: len(bench.results) == count)
    failed = [result for result in bench.results if result.outcome is AttemptOutcome.FAILED]
    assert "exe_down" in {result.execution_id for result in failed}
    assert "exe_down" not in target.seen
    for failure in failed:
        bench.send(failure.execution_id, target.good(), attempt=2)
    wait_for(lambda: len(bench.results) == count + len(failed))
    assert [
        result for result in bench.results[count:] if result.outcome is not AttemptOutcome.SUCCESS
    ] == []
    if hasattr(target, "kept"):
        assert runs | {"exe_1", "exe_down"} <= set(target.kept())


@pytest.mark.delivery
def test_an_unresponsive_target_times_out(bench: DispatchHarness, target: Target) -> None:
    result = bench.one(target.silent() | {"timeout": "300ms"})
    assert result.outcome is AttemptOutcome.TIMEOUT
    assert result.error


@pytest.mark.target_has("talkative")
def test_a_long_response_is_truncated(bench: DispatchHarness, target: Target) -> None:
    result = bench.one(target.talkative())
    assert result.outcome is AttemptOutcome.SUCCESS
    assert len(result.response) == RESPONSE_LIMIT


def test_trace_steps_are_ordered_and_end_with_the_outcome(
    bench: DispatchHarness, target: Target
) -> None:
    bench.send("exe_good", target.good())
    bench.send("exe_bad", target.refusing())
    wait_for(lambda: len(bench.results) == 2)
    for result in bench.results:
        steps = json.loads(result.trace)
        assert {kind for kind, _, _ in steps} <= STEPS
        offsets = [offset for _, offset, _ in steps]
        assert offsets == sorted(offsets)
        assert all(isinstance(detail, dict) for _, _, detail in steps)
        good = result.execution_id == "exe_good"
        assert steps[-1][0] == ("complete" if good else "error")


def test_secrets_are_sent_but_never_recorded(bench: DispatchHarness, target: Target) -> None:
    result = bench.one(target.secretive())
    assert result.outcome is AttemptOutcome.SUCCESS
    assert SECRET not in result.trace + result.error + result.response


@pytest.mark.delivery
def test_an_aborted_attempt_reports_nothing(bench: DispatchHarness, target: Target) -> None:
    bench.send("exe_1", target.silent())
    wait_for(lambda: target.seen)
    bench.worker.cancel("exe_1")
    wait_for(lambda: not bench.worker.in_flight)
    wait_for_stray_results()
    assert not bench.results


@pytest.mark.delivery
def test_two_attempts_of_a_run_are_reported_separately(
    bench: DispatchHarness, target: Target
) -> None:
    bench.send(run := "exe_1", target.silent() | {"timeout": "1s"})
    wait_for(lambda: run in target.seen or bench.results)
    bench.send(run, target.good(), attempt=2)
    wait_for(lambda: len(bench.results) == 2)
    outcomes = {result.attempt: result.outcome for result in bench.results}
    assert outcomes[1] is AttemptOutcome.TIMEOUT
    # The second attempt fails if it found the work of the first before that was stopped.
    was_shared = getattr(target, "goes_on", False) and outcomes[2] is AttemptOutcome.FAILED
    assert outcomes[2] is AttemptOutcome.SUCCESS or was_shared
    assert not bench.worker.in_flight


def test_a_stop_leaves_no_thread_behind(bench: DispatchHarness, target: Target) -> None:
    bench.one(target.good())
    bench.send("exe_2", target.silent())
    wait_for(lambda: bench.worker.in_flight)
    bench.worker.stop(1)
    assert not any(thread.name.startswith("dispatch") for thread in threading.enumerate())
    assert len(bench.results) == 1
