"""Cleanup after a cancel or a timeout, and the automatic retry of a workflow."""

import pytest

from engine.model.runs.execution import Status
from engine.state.messages.executions import CancelExecution, LostAttempt, RecoverExecutions
from engine.state.messages.time import SetTimeBack
from engine.state.messages.workers import EndLeases
from engine.state.snapshot import decode_state, encode_state
from tests.kit.engine.workflows import HTTP, http, names
from tests.kit.flows import Flows
from tests.kit.jobs import SECOND

APPROVAL = {"type": "approval"}
ONCE = {"retry_policy": {"max_attempts": 1}}
TWICE = {"retry_policy": {"max_attempts": 2, "initial_interval": "10s"}}
SAGA = {
    **dict.fromkeys(("reserve", "ship", "detach", "report"), HTTP),
    "unmount": {**HTTP, "undoes": []},
    "pay": APPROVAL,
    "release": {**HTTP, "compensates": "reserve"},
}
EDGES = (
    *("reserve -> pay", "pay -> ship", "pay -> report: failure"),
    *("pay -> unmount: complete", "unmount -> detach"),
)


def waiting_saga(nodes=SAGA, **fields):
    flows = Flows()
    flows.workflow(nodes, *EDGES, timeout="1h", **fields)
    flows.begin()
    flows.finish()
    return flows


def cancel(flows):
    flows.ok(CancelExecution(id="exe_1"))


def time_out(flows):
    flows.now += 3601 * SECOND
    flows.ok(EndLeases(attempts=(LostAttempt("exe_1", 1),), workers=()))


def retry(flows):
    flows.finish()
    flows.now += 60 * SECOND
    flows.state = decode_state(encode_state(flows.state))
    flows.view.replace_state(flows.state)
    flows.finish()


def advance(flows):
    """Start the steps that are ready, without a response from their targets."""
    while command := flows.due.plan(flows.now, epoch=flows.state.epoch, policies=None):
        flows.ok(command)


@pytest.mark.parametrize(("abort", "status"), [(cancel, "cancelled"), (time_out, "failed")])
def test_cleanup_steps_and_compensations_run_before_an_aborted_run_ends(abort, status):
    flows = waiting_saga(cleanup_timeout="10m")
    abort(flows)
    flows.take_over()
    flows.finish()
    assert names(flows) == ["reserve", "unmount", "detach", "release"]
    assert flows.end("exe_1").status == status


@pytest.mark.parametrize("abort", [cancel, time_out])
def test_a_workflow_without_a_cleanup_timeout_ends_at_once(abort):
    flows = waiting_saga()
    assert "cleanup_timeout" not in flows.state.jobs["job_nightly"].spec.target.options
    abort(flows)
    assert not flows.state.executions


@pytest.mark.parametrize("stop", [cancel, time_out])
def test_a_cleanup_that_hangs_is_stopped_and_the_run_is_not_retried(stop):
    flows = waiting_saga(SAGA | {"unmount": APPROVAL}, cleanup_timeout="10m", **TWICE)
    cancel(flows)
    flows.finish()
    stop(flows)
    assert flows.end("exe_1").status is Status.CANCELLED
    assert not flows.state.executions


def test_a_failed_cleanup_is_reported():
    flows = waiting_saga(cleanup_timeout="10m")
    flows.answer = lambda name, _run: None if name == "release" else "ok"
    cancel(flows)
    flows.finish()
    assert "cancelled on request; cleanup failed: release: broke" in flows.end("exe_1").reason


def test_a_retry_does_not_guess_what_a_cleanup_has_undone():
    flows = waiting_saga(SAGA | {"unmount": HTTP}, cleanup_timeout="10m", **TWICE)
    time_out(flows)
    flows.finish()
    assert names(flows) == ["reserve", "unmount", "detach", "release"]
    assert "not retried, because step unmount has no undoes" in flows.end("exe_1").reason


def test_a_run_that_is_cancelled_between_attempts_is_compensated():
    flows = waiting_saga(cleanup_timeout="10m", **TWICE)
    time_out(flows)
    flows.finish()
    assert names(flows) == ["reserve", "unmount", "detach"]
    cancel(flows)
    flows.finish()
    assert names(flows)[3:] == ["release"]
    assert flows.end("exe_1").status is Status.CANCELLED


def test_a_cancel_reaches_fan_outs_and_the_cleanup_of_sub_workflows():
    flows = Flows()
    flows.workflow(
        {"ask": APPROVAL, "tidy": HTTP}, "ask -> tidy: complete", name="inner", cleanup_timeout="1m"
    )
    nodes = {
        "sub": {"type": "sub_workflow", "config": {"workflow": "inner"}},
        "fan": {**HTTP, "each": "[1, 2, 3]", "parallel": 1},
        "last": {**HTTP, "condition": "all_complete"},
    }
    flows.workflow(nodes, "sub -> last", "fan -> last", cleanup_timeout="10m")
    flows.begin()
    advance(flows)
    cancel(flows)
    flows.finish()
    assert names(flows) == ["tidy", "last"]
    assert flows.end("exe_1").status is Status.CANCELLED


def test_no_step_starts_while_a_timed_out_run_waits_for_its_retry():
    flows = Flows()
    flows.workflow({"a": HTTP, "b": HTTP}, "a -> b: complete", timeout="1h", **TWICE)
    flows.begin()
    advance(flows)
    time_out(flows)
    retry(flows)
    assert names(flows) == ["a", "b"]


def test_a_retry_continues_sub_workflows_where_they_failed():
    calls = []

    def answer(name, run):
        calls.append(name + run.change.body)
        return None if calls[-1] == "load2b" and calls.count("load2b") == 1 else "ok"

    flows = Flows(answer)
    inner = {
        "get": http("${{ inputs.n }}"),
        "load": http("${{ inputs.n }}${{ item }}", each="['a', 'b']", **ONCE),
    }
    flows.workflow(inner, "get -> load", name="inner", inputs={"n": 0})
    config = {"workflow": "inner", "inputs": {"n": "${{ item }}"}}
    flows.workflow({"sub": {"type": "sub_workflow", "config": config, "each": "[1, 2]"}}, **TWICE)
    flows.begin()
    retry(flows)
    assert flows.end("exe_1").status is Status.SUCCESS
    assert calls == ["get1", "load1a", "load1b", "get2", "load2a", "load2b", "load2b"]


def test_a_retry_does_not_repeat_a_step_that_needed_only_one_of_its_sources():
    flows = Flows(lambda name, _run: None if name == "a" else "ok")
    nodes = {"a": {**HTTP, **ONCE}, "b": HTTP, "c": {**HTTP, "condition": "any_success"}}
    flows.workflow(nodes, "a -> c", "b -> c", **TWICE)
    flows.begin()
    retry(flows)
    assert names(flows) == ["a", "b", "c", "a"]


def test_a_retry_never_sends_an_ambiguous_at_most_once_step_again():
    flows = Flows()
    flows.workflow({"pay": {**HTTP, "guarantee": "at_most_once"}}, name="inner", **TWICE)
    flows.workflow({"sub": {"type": "sub_workflow", "config": {"workflow": "inner"}}}, **TWICE)
    flows.begin()
    advance(flows)
    flows.take_over()
    flows.ok(RecoverExecutions(epoch=flows.state.epoch))
    retry(flows)
    assert not flows.sent
    assert "not retried, because step sub may have had its effect" in flows.end("exe_1").reason


def test_a_retry_does_not_repeat_an_at_most_once_step_that_read_a_compensated_output():
    flows = Flows(lambda name, _run: None if name == "ship" else "ok")
    config = {"url": "http://h/${{ steps.reserve.output }}"}
    nodes = {name: SAGA[name] for name in ("reserve", "release", "ship")}
    nodes["pay"] = {"type": "http", "config": config, "guarantee": "at_most_once"}
    flows.workflow(nodes, "reserve -> pay", "pay -> ship", name="inner")
    flows.workflow({"sub": {"type": "sub_workflow", "config": {"workflow": "inner"}}}, **TWICE)
    flows.begin()
    retry(flows)
    assert names(flows) == ["reserve", "pay", "ship", "release"]
    assert "not retried, because step sub may have had its effect" in flows.end("exe_1").reason


def test_the_error_of_a_timed_out_run_names_the_timeout():
    flows = waiting_saga()
    time_out(flows)
    assert "did not finish within its timeout of 1h" in flows.end("exe_1").reason


def test_a_delay_keeps_its_length_when_the_time_is_set_back():
    flows = Flows()
    delays = {"for": {"duration": "10s"}, "until": {"until": "1970-01-01T02:00:00Z"}}
    flows.workflow({name: {"type": "delay", "config": config} for name, config in delays.items()})
    flows.now = 3600 * SECOND
    run = flows.begin()
    flows.finish()
    flows.ok(SetTimeBack(epoch=flows.state.epoch, to_us=SECOND))
    assert flows.state.flows[run].waits == {"for": 11 * SECOND, "until": 7200 * SECOND}
