"""Tests that failures caused by a chaos experiment are kept apart from real ones."""

import pytest
from msgspec import UNSET, structs

from engine.model.runs.execution import Effect, Injection
from engine.state.messages.executions import AttemptEnded, CancelExecution, FiresSkipped
from tests.engine.state.machine import APPROVAL, HTTP, NOW, ONCE, Machine, dispatch
from tests.kit.jobs import SECOND

FAILURE = Injection(experiment="chaos", effect=Effect.FAILURE)
DELAY = Injection(experiment="chaos", effect=Effect.DELAY)
HANG = Injection(experiment="chaos", effect=Effect.FAILURE, is_held=True)


def fail(machine, run, injected=UNSET):
    machine.report(run, "failed", injected=injected, retry_after_us=None)


@pytest.mark.parametrize(
    ("level", "label", "failures"), [(4, FAILURE, 1), (4, DELAY, 3), (3, FAILURE, 3)]
)
def test_an_injected_failure_does_not_count_against_the_job(level, label, failures):
    machine = Machine(level)
    machine.add()
    for injected in (UNSET, label, label):
        fail(machine, machine.fire(), injected)
    last = machine.view.last_run("job_a")
    assert (last.scheduled_us, last.failures, last.real.failures) == (
        machine.now,
        failures,
        failures,
    )


@pytest.mark.parametrize(
    ("label", "expected"), [(HANG, FAILURE), (structs.replace(DELAY, is_held=True), UNSET)]
)
def test_a_cancelled_attempt_is_labelled_only_if_the_experiment_made_it_hang(
    machine, label, expected
):
    machine.add()
    run = machine.fire()
    fail(machine, run, label)
    machine.ok(CancelExecution(id=run))
    assert machine.events(AttemptEnded)[0].result.injected == expected


@pytest.mark.parametrize("target", [{}, dispatch("workflow", nodes={"load": HTTP})])
def test_a_skip_behind_an_injected_hang_names_the_experiment(machine, target):
    machine.add(concurrency="forbid", **target)
    machine.add("b", NOW + 10 * SECOND, dependencies=["a"])
    machine.fire()
    machine.advance()
    fail(machine, [*machine.runs][-1], HANG)
    for name in "ab":
        machine.fire(name)
        assert machine.events(FiresSkipped)[0].experiment == "chaos"
        assert machine.view.last_run(f"job_{name}").real is None


@pytest.mark.parametrize(("label", "experiment"), [(FAILURE, "chaos"), (UNSET, "")])
def test_a_dependent_run_inherits_the_experiment(machine, label, experiment):
    machine.add()
    machine.add("b", dependencies=["a"])
    run = machine.fire("b")
    fail(machine, machine.fire(), label)
    assert machine.view.dependency_outcome("job_a", NOW).experiment == experiment
    assert machine.end(machine.start(run)).execution.failed_by == experiment


@pytest.mark.parametrize(
    ("labels", "experiment"),
    [((FAILURE,) * 3, "chaos"), ((FAILURE, FAILURE, DELAY), ""), ((UNSET, FAILURE, FAILURE), "")],
)
def test_a_workflow_failure_is_injected_only_if_all_its_failures_are(machine, labels, experiment):
    run = machine.launch({"load": HTTP, "fan": HTTP | {"each": "[1, 2]"}}, **ONCE)
    for step, label in zip(machine.steps("load") + machine.steps("fan"), labels, strict=True):
        fail(machine, step, label)
    machine.finish()
    assert machine.end(run).execution.failed_by == experiment


@pytest.mark.parametrize(("label", "is_real"), [(FAILURE, False), (DELAY, True)])
def test_handling_an_injected_failure_does_not_prove_that_a_workflow_works(machine, label, is_real):
    machine.launch({"load": HTTP, "alert": HTTP | {"recovers": True}}, "load -> alert: failure")
    fail(machine, *machine.steps("load"), label)
    machine.finish()
    (last,) = machine.state.last_runs.values()
    assert (last.status, last.real is not None) == ("success", is_real)


def test_cancelling_a_workflow_without_failures_is_not_due_to_the_experiment(machine):
    run = machine.launch({"load": HTTP, "ask": APPROVAL})
    machine.report(*machine.steps("load"), injected=DELAY)
    machine.ok(CancelExecution(id=run))
    assert machine.end(run).execution.injection == DELAY
