"""Namespaces take turns in the thread that evaluates expressions."""

from itertools import count

from engine.model.jobs.document import parse_job
from engine.model.runs.reason import Reason
from engine.scheduler.turns import TURN_US
from engine.scheduler.workflows import plan_workflows
from engine.state.messages.executions import TriggerJob
from engine.state.messages.jobs import CreateJobs, NewJob
from tests.kit.engine.scheduler import running_scheduler
from tests.kit.flows import Flows


def test_slow_runs_of_one_namespace_do_not_hold_up_another():
    flows = Flows()
    nodes = {"check": {"type": "condition", "config": {"expression": "1 < 2"}}}
    slow = flows.workflow(nodes, name="slow", namespace="a", concurrency="allow")
    other = flows.workflow(nodes, name="other", namespace="b")
    runs = [flows.begin(slow, f"exe_{number}") for number in range(3)]
    runs.append(flows.begin(other, "exe_other"))
    clock = count(step=TURN_US).__next__
    plan = plan_workflows(flows.view, runs, epoch=1, now=flows.now, monotonic_us=clock)
    assert [step.run for step in plan.command.settled] == ["exe_0", "exe_other"]
    assert plan.cut == ("exe_1", "exe_2")


async def test_runs_that_miss_their_turn_are_prepared_later(monkeypatch):
    monkeypatch.setattr("engine.scheduler.turns.TURN_US", 0)
    webhook = {"url": "http://127.0.0.1:9/${{ run.id }}"}
    document = {"name": "a", "schedule": "@manually", "concurrency": "allow", "webhook": webhook}
    job = NewJob(id="job_a", spec=parse_job(document)[0], enabled=True, next_us=None)
    runs = [f"exe_{number}" for number in range(3)]
    async with running_scheduler("ignore") as leader:
        monkeypatch.setattr(
            leader.clock, "monotonic_us", count(leader.clock.monotonic_us()).__next__
        )
        leader.store.apply(CreateJobs(jobs=(job,)))
        for run in runs:
            leader.store.apply(TriggerJob(job_id="job_a", execution_id=run))
        view = leader.store.view
        assert {view.execution(run).hold for run in runs} == {Reason.PREPARATION}
        await leader.until(lambda: all(view.execution(run).change for run in runs))
