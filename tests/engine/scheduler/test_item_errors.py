"""An unexpected error for one job, run or step does not affect the others in the leader's loops."""

from __future__ import annotations

import pytest
from msgspec import structs

from engine.dispatch.outbox import Outbox
from engine.model.jobs.document import parse_job
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Status
from engine.model.workflows.workflow_document import as_job
from engine.raft.batches import propose_batch
from engine.scheduler import workflows
from engine.state.messages.executions import (
    AttemptBegun,
    ExecutionEnded,
    Fire,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import CreateJobs, NewJob
from engine.state.messages.workflows import StepBegun
from engine.state.rules.registry import EVOLVES
from tests.kit.engine.scheduler import START, SchedulerHarness, running, running_scheduler
from tests.kit.flows import Flows
from tests.kit.item_failures import REASON, Injector
from tests.kit.jobs import SECOND, new_job

HTTP = {"type": "http", "config": {"url": "http://h/run"}}


@pytest.fixture
def injector(monkeypatch):
    return Injector(monkeypatch)


def ended_runs(leader: SchedulerHarness) -> dict[str, ExecutionEnded]:
    """Return a live mapping of the runs that end from now on."""
    ended = {}
    leader.store.subscribe(
        lambda entry: ended.update(
            (event.execution.id, event) for event in entry.events if type(event) is ExecutionEnded
        )
    )
    return ended


def test_a_step_that_cannot_be_planned_fails_with_the_cause(injector):
    injector.fail(workflows, "step_job", lambda _workflow, name: name == "bad")
    flows = Flows()
    flows.workflow({"bad": HTTP, "good": HTTP})
    end = flows.run()
    assert [name for name, _ in flows.sent] == ["good"]
    assert end.status is Status.FAILED
    assert end.result.error == f"bad: the step could not be started: {REASON}"
    assert injector.reported == [("run", "exe_1")]


async def test_a_fire_that_the_state_machine_cannot_apply_suspends_only_its_job(injector):
    injector.fail(EVOLVES, AttemptBegun, lambda _, event: event.execution.job_id == "job_bad")
    async with running_scheduler("ignore") as leader:
        bad = new_job("bad", next_us=START + SECOND, schedule="* * * * * *")
        later = new_job("later", next_us=START + SECOND, schedule="* * * * * *")
        leader.store.apply(CreateJobs(jobs=(bad, later)))
        for second in range(1, 4):
            leader.clock.pass_(SECOND)
            await leader.until(
                lambda due=START + (second + 1) * SECOND: (
                    leader.store.view.next_us("job_later") == due
                )
            )
        assert REASON in leader.scheduler.errors["job_bad"]
        assert injector.reported == [("job", "job_bad")]


async def test_a_run_that_the_state_machine_cannot_start_ends_with_the_cause(injector):
    injector.fail(EVOLVES, AttemptBegun, lambda _, event: event.execution.id == "exe_bad")
    async with running_scheduler("ignore") as leader:
        ended = ended_runs(leader)
        for run in ("exe_bad", "exe_good"):
            leader.store.apply(TriggerJob(job_id="job_backup", execution_id=run))
        await leader.until(lambda: leader.running("exe_good") and ended)
        assert REASON in ended["exe_bad"].reason


async def test_a_step_that_the_state_machine_cannot_start_fails_alone(injector):
    injector.fail(EVOLVES, StepBegun, lambda _, event: event.part.node == "bad")
    document = {"kind": "workflow", "name": "w", "nodes": {"bad": HTTP, "good": HTTP}}
    spec, _ = parse_job({"schedule": "@manually", **as_job(document)})
    async with running_scheduler("ignore") as leader:
        view = leader.store.view
        job = NewJob(id="job_w", spec=spec, enabled=True, next_us=None)
        leader.store.apply(CreateJobs(jobs=(job,)))
        leader.store.apply(TriggerJob(job_id="job_w", execution_id="exe_1"))
        await leader.until(lambda: injector.reported and not view.flow("exe_1").ready)
        steps = view.flow("exe_1").steps
        assert (steps["bad"].status, steps["good"].status) == ("failed", "running")
        assert REASON in steps["bad"].error


async def test_a_result_that_cannot_be_encoded_fails_only_its_run(injector):
    async with running_scheduler("ignore") as leader:
        ended, outbox = ended_runs(leader), Outbox("n1", leader.store)
        for run in ("exe_bad", "exe_good"):
            leader.store.apply(TriggerJob(job_id="job_backup", execution_id=run))
        await leader.until(lambda: leader.running("exe_bad") and leader.running("exe_good"))
        good = AttemptResult(
            execution_id="exe_good",
            attempt=1,
            outcome=AttemptOutcome.SUCCESS,
            started_us=START,
            finished_us=START,
        )
        async with running(outbox.run(lambda: False)):
            outbox.put([structs.replace(good, execution_id="exe_bad", response="\ud800"), good])
            await leader.until(lambda: len(ended) == 2)
    assert ended["exe_good"].status is Status.SUCCESS
    assert ended["exe_bad"].status is Status.FAILED
    assert "UnicodeEncodeError" in ended["exe_bad"].result.error
    assert injector.reported == [("run", "exe_bad")]


async def test_no_item_is_blamed_if_the_command_fails_without_items(injector):
    store = SchedulerHarness("ignore").store
    injector.fail(store, "apply", lambda *_: True)
    command = StartExecutions(epoch=store.view.epoch, fires=(Fire("job_backup", 1, START, None),))
    with pytest.raises(RuntimeError, match="injected"):
        await propose_batch(store, command, actor="n1")


def test_only_a_subscriber_that_opts_in_has_its_errors_contained(injector):
    def broken(_entry):
        raise RuntimeError("injected")

    store, seen = SchedulerHarness("ignore").store, []
    store.replica.subscribe(broken, contain_errors=True)
    store.replica.subscribe(seen.append)
    store.apply(TriggerJob(job_id="job_backup", execution_id="exe_1"))
    assert len(seen) == 1
    assert injector.reported == [("log subscriber", broken.__qualname__)]

    store.replica.subscribe(lambda entry: broken(entry))  # noqa: PLW0108  # a different sink
    with pytest.raises(RuntimeError, match="injected"):
        store.apply(TriggerJob(job_id="job_backup", execution_id="exe_2"))
