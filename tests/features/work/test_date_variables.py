"""Commands get the date and the period of their work, also as the steps of a workflow."""

import pytest

from engine.dispatch.commands.order import order_of
from engine.dispatch.dispatcher import Request

TOKYO = {"schedule": "0 2 * * *", "timezone": "Asia/Tokyo", "enabled": True}
PERIOD = {
    "CHRONOS_DATE": "2027-03-10",
    "CHRONOS_PERIOD_START": "2027-03-09T15:00:00Z",
    "CHRONOS_PERIOD_END": "2027-03-10T15:00:00Z",
}
CASES = [({}, {"CHRONOS_DATE": "2027-03-11"}), ({"covers": "previous-day"}, PERIOD)]


def variables_at_night(pipeline):
    """Return the date variables of each command that starts in Tokyo on 11 March."""
    pipeline.responds = False
    pipeline.run_until("10 17:00")
    runs = [(run, pipeline.view.job_of(run)) for run in pipeline.view.open_executions()]
    orders = [order_of(Request(execution=run, job=job)) for run, job in runs if job.spec.runs_shell]
    return [{key: order.variables()[key] for key in order.dates} for order in orders]


def workflow(name, nodes, **fields):
    return {"name": name, "dispatch": {"type": "workflow", "workflow": {"nodes": nodes}}, **fields}


@pytest.mark.parametrize(("fields", "expected"), CASES)
async def test_a_command_gets_its_date(pipeline, fields, expected):
    await pipeline.call("jobs", {"name": "load", "command": "load", **TOKYO, **fields})
    assert variables_at_night(pipeline) == [expected]


async def test_a_job_that_sets_the_variable_itself_keeps_its_value(pipeline):
    command = {"run": "load", "env": {"CHRONOS_DATE": "today"}}
    await pipeline.call("jobs", {"name": "load", "command": command, **TOKYO})
    assert variables_at_night(pipeline) == [{}]


@pytest.mark.parametrize(("fields", "expected"), CASES)
async def test_steps_at_any_depth_get_the_date_of_the_outermost_workflow(
    pipeline, fields, expected
):
    inline = {"type": "command", "config": {"run": "load"}}
    await pipeline.call("jobs", {"name": "shared", "schedule": "@manually", "command": "load"})
    await pipeline.call("jobs", workflow("inner", {"own": inline}, schedule="@manually"))
    others = {name: {"type": "job", "config": {"job": name}} for name in ("shared", "inner")}
    await pipeline.call("jobs", workflow("outer", {"own": inline, **others}, **TOKYO, **fields))
    assert variables_at_night(pipeline) == [expected] * 3
