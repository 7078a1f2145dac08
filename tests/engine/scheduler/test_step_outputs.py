"""Step outputs reach later steps with their types, and expressions do not hold up the scheduler."""

from __future__ import annotations

import gzip
import threading
from itertools import count

import pytest
from msgspec import structs

from app.features.plugins.payloads import ResponseVerdict, with_answer
from engine.core import limits
from engine.dispatch.http.response_headers import parse_response_metadata
from engine.dispatch.response_capture import http_response, step_output, with_output
from engine.model.jobs.document import parse_job
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Status
from engine.model.workflows.step_output import TOO_LARGE, parse_output
from engine.model.workflows.workflow_document import as_job
from engine.scheduler import workflows
from engine.state.messages.executions import ExecutionAdded, TriggerJob
from engine.state.messages.jobs import CreateJobs, NewJob
from tests.kit.engine.scheduler import running_scheduler
from tests.kit.flows import Flows
from tests.kit.jobs import SECOND

HTTP = {"type": "http", "config": {"url": "http://h/run"}}


def transform(output):
    return {"type": "transform", "config": {"output": output}}


def sql(**parameters):
    statement = "SELECT " + ", ".join(f":{name}" for name in parameters)
    config = {"connection": "db", "statement": statement, "parameters": parameters}
    return {"type": "sql", "config": config}


def workflow_spec(nodes):
    return parse_job(as_job({"kind": "workflow", "name": "w", "nodes": nodes}))[0]


def started_steps(flows):
    events = (event for entry in flows.committed for event in entry.events)
    runs = (event.execution for event in events if isinstance(event, ExecutionAdded))
    return {run.part.node: run for run in runs if run.part}


class FlowsWithOutput(Flows):
    """Workflow harness in which every step that captures output reports the same value."""

    def __init__(self, output):
        super().__init__()
        self._output = output

    def _answered(self, run):
        result = super()._answered(run)
        return structs.replace(result, output=self._output) if run.captures_output else result


def test_only_a_step_that_refers_to_an_oversized_output_fails():
    flows = FlowsWithOutput(TOO_LARGE)
    nodes = {
        "fetch": HTTP,
        "notify": HTTP,
        "check": transform("${{ steps.fetch.status == 'success' }}"),
        "load": transform("${{ size(steps.fetch.output) }}"),
    }
    flows.workflow(nodes, "fetch -> check", "fetch -> load")
    assert flows.run().result.error.startswith("load: the output of step fetch exceeds the limit")
    assert flows.settled["check"].settled.output == "true"
    assert not started_steps(flows)["notify"].captures_output


def test_the_outputs_of_a_fan_out_count_towards_the_limit_of_the_run():
    flows = FlowsWithOutput("x" * limits.STEP_OUTPUT.maximum)
    nodes = {"wide": HTTP | {"each": "inputs.ids"}, "sum": transform("${{ steps.wide.output }}")}
    flows.workflow(nodes, "wide -> sum", inputs={"ids": list(range(17))})
    assert "the output of step wide was dropped" in flows.run().result.error


def test_a_compressed_response_is_measured_after_decompression():
    notes = parse_response_metadata({"Content-Encoding": "gzip"})
    small, large = gzip.compress(b"[1]"), gzip.compress(b"1" * (limits.STEP_OUTPUT.maximum + 1))
    assert step_output(http_response(small, notes, len(small))) == "[1]"
    assert step_output(http_response(large, notes, len(large))) == TOO_LARGE


def test_a_plugin_replaces_the_output():
    def replaced(response):
        times = {"started_us": 0, "finished_us": 1}
        result = AttemptResult(
            execution_id="exe_1", attempt=1, outcome=AttemptOutcome.SUCCESS, **times
        )
        result = with_output(structs.replace(result, response=response), response)
        return parse_output(with_answer(None, result, ResponseVerdict(body="[2]"), "filter").output)

    assert replaced("[1, 2]") == [2]
    assert replaced("x" * 100_000) == [2]


def test_null_and_booleans_reach_sql_parameters():
    flows = Flows()
    values = {"note": None, "flag": False, "days": 3}
    parameters = {name: f"${{{{ inputs.{name} }}}}" for name in values}
    flows.workflow({"insert": sql(**parameters, text="<${{ inputs.note }}>")}, inputs=values)
    assert flows.run().status is Status.SUCCESS
    sent = started_steps(flows)["insert"].change.options["parameters"]
    assert sent == {"note": None, "flag": False, "days": "3", "text": "<>"}


@pytest.mark.parametrize("key", ["customer-1", "${{ inputs.customer }}"])
def test_a_message_key_is_not_a_secret(key):
    kafka = {"type": "kafka", "config": {"connection": "k", "topic": "out", "key": key}}
    spec = workflow_spec({"send": kafka, "insert": sql(key=key, note=None)})
    assert spec.steps["send"].target.options["key"] == key


def test_a_slow_fan_out_yields_to_other_runs():
    flows = Flows()
    flows.workflow({"wide": HTTP | {"each": "inputs.ids"}}, inputs={"ids": list(range(40))})
    runs = [flows.begin(run="exe_1")]
    flows.ok(flows.due.plan(flows.now, epoch=flows.state.epoch, policies=None))
    clock = count(step=workflows.SLICE_US // 4).__next__
    plan = workflows.plan_workflows(flows.view, runs, epoch=1, now=flows.now, monotonic_us=clock)
    assert 0 < len(plan.command.going) < 10
    assert plan.cut == ("exe_1",)


async def test_jobs_fire_while_an_expression_is_being_evaluated(monkeypatch):
    is_evaluating, may_finish = threading.Event(), threading.Event()

    def slow_expression(_text, _variables, **_options):
        is_evaluating.set()
        return may_finish.wait(30)

    monkeypatch.setattr("engine.scheduler.variables.evaluate", slow_expression)
    spec = workflow_spec({"slow": {"type": "condition", "config": {"expression": "true"}}})
    async with running_scheduler("ignore") as leader:
        job = NewJob(id="job_w", spec=spec, enabled=True, next_us=None)
        leader.store.apply(CreateJobs(jobs=(job,)))
        leader.store.apply(TriggerJob(job_id="job_w", execution_id="exe_1"))
        await leader.until(is_evaluating.is_set)
        leader.clock.pass_(SECOND)
        await leader.until(lambda: leader.fired)
        assert leader.store.view.flow("exe_1").ready == ("slow",)
        may_finish.set()
        await leader.until(lambda: leader.store.view.flow("exe_1") is None)
