"""Tests that a failed workflow run has the cause of its failed step."""

import pytest
from msgspec import UNSET, structs

from engine.model.runs.report import AttemptReport
from engine.state.entry import Entry
from engine.state.snapshot import decode_state, encode_state
from tests.kit.flows import Flows

LINE = "cannot open /srv/day-7.csv"
STEP = {"type": "http", "config": {"url": "http://127.0.0.1:9/"}}


class FailingFlows(Flows):
    """Workflows in which everything that is called `load` fails with `LINE` in its log."""

    def __init__(self):
        super().__init__(lambda name, _run: None if name == "load" else "ok")

    def _answered(self, execution):
        result = super()._answered(execution)
        report = AttemptReport(cause_line=LINE) if result.error else UNSET
        return structs.replace(result, report=report)


@pytest.mark.parametrize(
    "step",
    [STEP, STEP | {"each": "[1, 2]"}, {"type": "sub_workflow", "config": {"workflow": "inner"}}],
)
def test_a_workflow_run_has_the_cause_of_its_step(step):
    flows = FailingFlows()
    flows.workflow({"load": STEP}, name="inner")
    flows.workflow({"load": step, "other": STEP})
    ended = flows.run()
    assert ended.result.error.startswith("load: ")
    assert (ended.cause.masked, ended.cause.line) == ("cannot open <path>", LINE)


def test_the_cause_of_a_step_survives_a_snapshot():
    flows = FailingFlows()
    flows.workflow({"load": STEP, "wait": {"type": "delay", "config": {"duration": "1h"}}})
    run = flows.begin()
    flows.finish()
    assert decode_state(encode_state(flows.state)).flows[run].steps["load"].cause_line == LINE


def test_a_handled_failure_leaves_no_cause():
    flows = FailingFlows()
    flows.workflow({"load": STEP, "other": STEP | {"recovers": True}}, "load -> other: failure")
    assert flows.run().result.report is UNSET


def test_the_log_of_another_namespace_does_not_become_the_cause():
    flows = FailingFlows()
    flows.job(name="load", namespace="payroll", webhook=STEP["config"])
    flows.workflow({"load": {"type": "job", "config": {"job": "payroll/load"}}})
    assert flows.run().cause.line == "load: broke"


def test_entries_of_earlier_levels_record_no_cause(monkeypatch):
    monkeypatch.setattr("tests.kit.jobs.Entry", lambda **fields: Entry(level=5, **fields))
    flows = FailingFlows()
    flows.workflow({"load": STEP})
    assert flows.run().result.report is UNSET
