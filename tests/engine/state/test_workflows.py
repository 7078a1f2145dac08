"""Tests for workflows: step order, failure handling, inputs and outputs."""

import json
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.runs.execution import Status, Trigger
from engine.model.workflows.workflow_document import as_job
from engine.state.entry import Entry
from engine.state.machine import apply
from engine.state.messages import Rejected
from engine.state.messages.executions import CancelExecution, LostAttempt
from engine.state.messages.jobs import DeleteJob, UpdateJob
from engine.state.messages.workers import EndLeases
from engine.state.messages.workflows import AnswerStep
from engine.state.snapshot import decode_state, encode_state
from tests.kit.engine.workflows import HTTP, http, names
from tests.kit.flows import Flows
from tests.kit.jobs import SECOND

JOIN = {"type": "join"}


def failing(*names):
    return Flows(lambda name, _run: None if name in names else "ok")


def test_steps_run_in_dependency_order():
    flows = Flows()
    flows.workflow(
        {"a": HTTP, "b": HTTP, "c": JOIN, "d": HTTP}, "a -> b", "a -> c", "b -> c", "c -> d"
    )
    assert flows.run().status is Status.SUCCESS
    assert names(flows) == ["a", "b", "d"]
    assert not flows.state.flows
    assert not flows.state.executions


def test_failure_blocks_only_downstream_steps():
    flows = failing("a")
    flows.workflow(
        {"a": HTTP, "b": HTTP, "c": HTTP, "x": HTTP, "y": HTTP}, "a -> b", "b -> c", "x -> y"
    )
    end = flows.run()
    assert end.status is Status.FAILED
    assert "a: broke" in end.reason
    assert sorted(names(flows)) == ["a", "x", "y"]


@pytest.mark.parametrize(
    ("edge", "broken", "sent", "status"),
    [
        ("a -> b: failure", ["a"], ["a", "b"], Status.FAILED),
        ("a -> b: failure", [], ["a"], Status.SUCCESS),
        ("a -> b: complete", ["a"], ["a", "b"], Status.FAILED),
        ("a -> b: complete", [], ["a", "b"], Status.SUCCESS),
    ],
)
def test_edge_condition_decides_whether_the_next_step_runs(edge, broken, sent, status):
    flows = failing(*broken)
    flows.workflow({"a": HTTP, "b": HTTP}, edge)
    assert flows.run().status is status
    assert names(flows) == sent


@pytest.mark.parametrize(
    ("join", "broken", "begins"),
    [
        ("all_success", [], True),
        ("all_success", ["a"], False),
        ("any_success", ["a"], True),
        ("any_success", ["a", "b"], False),
        ("all_complete", ["a", "b"], True),
        ("any_complete", ["a", "b"], True),
    ],
)
def test_join_condition_decides_whether_a_step_starts(join, broken, begins):
    flows = failing(*broken)
    flows.workflow({"a": HTTP, "b": HTTP, "c": {**HTTP, "condition": join}}, "a -> c", "b -> c")
    flows.run()
    assert ("c" in names(flows)) is begins
    assert names(flows).count("c") <= 1


def test_condition_selects_a_branch_and_branches_merge():
    flows = Flows(lambda name, _run: '{"rows": 3}' if name == "count" else "ok")
    enough = {
        "type": "condition",
        "config": {"expression": "steps.count.output.rows > inputs.least"},
    }
    flows.workflow(
        {"count": HTTP, "enough": enough, "load": HTTP, "skip": HTTP, "end": HTTP},
        *("count -> enough", "enough -> load: true", "enough -> skip: false"),
        *("load -> end", "skip -> end"),
        inputs={"least": 2},
    )
    assert flows.run().status is Status.SUCCESS
    assert names(flows) == ["count", "load", "end"]
    flows.sent.clear()
    flows.run(run="exe_2", inputs={"least": 5})
    assert names(flows) == ["count", "skip", "end"]


def test_inputs_and_outputs_are_passed_to_later_steps():
    bodies = {}

    def answer(name, run):
        bodies[name] = run.change.body if run.change else ""
        return json.dumps({"files": ["a b", 'c"d']}) if name == "list" else "ok"

    flows = Flows(answer)
    flows.workflow(
        {
            "list": http('{"day": "${{ inputs.day }}"}'),
            "made": {
                "type": "transform",
                "config": {"output": {"all": "${{ steps.list.output.files }}"}},
            },
            "load": http(
                '{"first": "${{ steps.made.output.all[1] }}", "of": "${{ variables.bucket }}"}'
            ),
        },
        *("list -> made", "made -> load"),
        inputs={"day": "${{ run.scheduled_time }}"},
        variables={"bucket": "raw-${{ inputs.day }}"},
    )
    flows.run(inputs={"day": "Monday"})
    assert json.loads(bodies["list"]) == {"day": "Monday"}
    assert json.loads(bodies["load"]) == {"first": 'c"d', "of": "raw-Monday"}


def test_missing_value_fails_its_step():
    flows = Flows()
    flows.workflow({"a": HTTP, "b": http("${{ steps.a.output.rows }}")}, "a -> b")
    assert "b: steps.a.output has no rows" in flows.run().reason


def test_fan_out_respects_its_parallel_limit():
    most = 0

    def answer(name, run):
        nonlocal most
        most = max(
            most, sum(execution.part is not None for execution in flows.state.executions.values())
        )
        if name == "list":
            return json.dumps(list(range(2_500)))
        return None if run.change and run.change.body == "7" and run.attempt == 1 and fails else "1"

    flows, fails = Flows(answer), True
    load = http(
        "${{ item }}", each="steps.list.output", parallel=40, retry_policy={"max_attempts": 1}
    )
    flows.workflow(
        {"list": HTTP, "load": load, "sum": http("${{ steps.load.output }}")},
        "list -> load",
        "load -> sum",
    )
    end = flows.run()
    assert "1 of 2,500 failed, the first at entry 7" in end.reason
    assert names(flows).count("load") == 2_500
    assert most <= 41
    fails = False
    assert flows.run(run="exe_2").status is Status.SUCCESS


@pytest.mark.parametrize(
    ("values", "reason"), [("[]", ""), ('"a"', "not a list"), ("{}", "not a list")]
)
def test_fan_out_accepts_an_empty_list_and_rejects_other_types(values, reason):
    flows = Flows(lambda _name, _run: values)
    flows.workflow(
        {"a": HTTP, "b": {**HTTP, "each": "steps.a.output"}, "c": HTTP}, "a -> b", "b -> c"
    )
    assert reason in flows.run().reason
    assert names(flows) == (["a"] if reason else ["a", "c"])


def test_retries_keep_the_work_of_a_fallback():
    flows = Flows(lambda name, _run: "ok" if name == "invoice" else None)
    once = {**HTTP, "retry_policy": {"max_attempts": 1}}
    flows.workflow(
        {"card": once, "invoice": {**HTTP, "recovers": True, "undoes": []}, "ship": once},
        *("card -> invoice: failure", "card -> ship", "invoice -> ship"),
        retry_policy={"max_attempts": 3, "initial_interval": "1s"},
    )
    flows.begin()
    for _ in range(3):
        flows.finish()
        flows.now += 60 * SECOND
    assert names(flows) == ["card", "invoice", "ship", "ship", "ship"]


def test_retry_resumes_from_the_failed_step():
    tries = []

    def answer(name, _run):
        tries.append(name)
        return None if name == "b" and tries.count("b") < 2 else "ok"

    flows = Flows(answer)
    once = {**HTTP, "retry_policy": {"max_attempts": 1}}
    flows.workflow(
        {"a": HTTP, "b": once, "c": HTTP, "x": HTTP},
        *("a -> b", "b -> c", "a -> x"),
        retry_policy={"max_attempts": 2, "initial_interval": "1s"},
    )
    run = flows.begin()
    flows.finish()
    flows.now += 2 * SECOND
    flows.finish()
    assert flows.end(run).status is Status.SUCCESS
    assert sorted(tries) == ["a", "b", "b", "c", "x"]


def test_compensations_run_in_reverse_order():
    flows = failing("c")
    flows.workflow(
        {
            "a": HTTP,
            "b": HTTP,
            "c": HTTP,
            "undo-a": {**HTTP, "compensates": "a"},
            "undo-b": {**HTTP, "compensates": "b"},
            "undo-c": {**HTTP, "compensates": "c"},
        },
        *("a -> b", "b -> c"),
    )
    assert flows.run().status is Status.FAILED
    assert names(flows) == ["a", "b", "c", "undo-b", "undo-a"]
    flows.answer = lambda _name, _run: "ok"
    flows.sent.clear()
    assert flows.run(run="exe_2").status is Status.SUCCESS
    assert names(flows) == ["a", "b", "c"]


def test_approval_is_granted_denied_or_times_out():
    flows = Flows()
    flows.workflow(
        {"ask": {"type": "approval", "config": {"timeout": "1h"}}, "b": HTTP}, "ask -> b"
    )
    run = flows.begin()
    flows.finish()
    assert flows.refused(AnswerStep(run=run, node="b", is_approved=True)).code == "NOT_FOUND"
    flows.ok(AnswerStep(run=run, node="ask", is_approved=True, note="looks good"))
    assert isinstance(flows.do(AnswerStep(run=run, node="ask", is_approved=False)).result, Rejected)
    flows.finish()
    assert flows.end(run).status is Status.SUCCESS
    flows.begin(run="exe_2")
    flows.finish()
    flows.ok(AnswerStep(run="exe_2", node="ask", is_approved=False, note="not today"))
    flows.finish()
    assert "alice did not approve: not today" in flows.end("exe_2").reason
    flows.begin(run="exe_3")
    flows.finish()
    flows.now += 3601 * SECOND
    flows.finish()
    assert "nobody approved it within 1h" in flows.end("exe_3").reason


def test_delay_survives_a_leader_change():
    flows = Flows()
    flows.workflow(
        {"wait": {"type": "delay", "config": {"duration": "10m"}}, "b": HTTP}, "wait -> b"
    )
    run = flows.begin()
    flows.finish()
    flows.take_over()
    flows.finish()
    assert not flows.sent
    assert 0 < flows.due.wait_us(flows.now) <= 600 * SECOND
    flows.now += 600 * SECOND
    flows.finish()
    assert flows.end(run).status is Status.SUCCESS


def test_a_step_runs_another_job_or_workflow_with_inputs():
    bodies = {}

    def answer(name, run):
        bodies[name] = run.change.body if run.change else ""
        return "ok"

    flows = Flows(answer)
    flows.job(
        name="load", webhook={"url": "http://h/load", "method": "POST", "body": "${{ inputs.day }}"}
    )
    flows.job(
        **as_job(
            {"name": "inner", "nodes": {"deep": http("${{ inputs.day }}")}, "inputs": {"day": ""}}
        )
    )
    elsewhere = flows.job(name="elsewhere", webhook={"url": "http://h/elsewhere"})
    flows.workflow(
        {
            "one": {
                "type": "job",
                "config": {"job": "load", "inputs": {"day": "${{ inputs.day }}"}},
            },
            "two": {
                "type": "sub_workflow",
                "config": {"workflow": "inner", "inputs": {"day": "Tue"}},
            },
            "none": {"type": "job", "config": {"job": "elsewhere"}},
        },
        *("one -> two", "two -> none"),
        inputs={"day": "Mon"},
    )
    # Log entries of earlier releases could delete a job that a step runs.
    deletion = Entry(
        at=flows.now, actor="", request_id="", command=DeleteJob(id=elsewhere), level=3
    )
    apply(flows.state, flows.index, deletion)
    end = flows.run()
    assert bodies == {"load": "Mon", "deep": "Tue"}
    assert "none: there is no job default/elsewhere" in end.reason
    assert end.execution.trigger is Trigger.MANUAL


def test_step_waits_for_a_job_that_forbids_overlap():
    flows = Flows()
    flows.job(name="load", webhook={"url": "http://h/load"})
    step = {"type": "job", "config": {"job": "load"}}
    flows.workflow({"a": step, "b": step, "c": {**step, "each": "[1, 2, 3]"}})
    assert flows.run().status is Status.SUCCESS
    assert names(flows) == ["load"] * 5


def test_recursive_workflow_fails_at_the_depth_limit():
    flows = Flows()
    recursive = {"type": "sub_workflow", "config": {"workflow": "nightly"}}
    flows.workflow({"again": recursive}, concurrency="allow")
    assert "too deep" in flows.run().reason


def test_run_keeps_the_workflow_version_that_it_started_with():
    flows = Flows()
    flows.workflow({"a": HTTP, "b": HTTP, "c": HTTP}, "a -> b", "b -> c")
    run = flows.begin()
    flows.step()
    spec, _ = parse_job(as_job({"name": "nightly", "nodes": {"other": HTTP}}))
    flows.ok(UpdateJob(id="job_nightly", spec=spec, enabled=True, next_us=None))
    flows.finish()
    assert flows.end(run).execution.job_version == 1
    assert names(flows) == ["a", "b", "c"]
    assert not flows.state.former


@pytest.mark.parametrize("how", ["cancelled", "deleted", "late"])
def test_ending_a_run_ends_its_steps(how):
    flows = Flows()
    flows.workflow({"a": {**HTTP, "each": "[1, 2]"}, "b": HTTP}, timeout="1h")
    run = flows.begin()
    command = flows.due.plan(flows.now, epoch=flows.state.epoch, policies=None)
    flows.ok(command)
    flows.ok(flows.due.plan(flows.now, epoch=flows.state.epoch, policies=None))
    assert len(flows.state.executions) == 4
    if how == "cancelled":
        flows.ok(CancelExecution(id=run))
    elif how == "deleted":
        flows.ok(DeleteJob(id="job_nightly"))
    else:
        flows.now += 3601 * SECOND
        flows.ok(EndLeases(attempts=(LostAttempt(run, 1),), workers=()))
    assert not flows.state.executions
    assert not flows.state.flows
    assert not flows.state.open_by_job


def test_run_continues_after_a_snapshot_is_restored():
    flows = Flows(lambda name, _run: "[1, 2, 3]" if name == "a" else "ok")
    flows.workflow(
        {"a": HTTP, "b": http("${{ item }}", each="steps.a.output", parallel=1), "c": HTTP},
        "a -> b",
        "b -> c",
    )
    flows.begin()
    for _ in range(3):
        flows.step()
    restored = decode_state(encode_state(flows.state))
    assert restored.flows == flows.state.flows
    assert restored.executions == flows.state.executions
    flows.view.replace_state(restored)
    flows.state = restored
    flows.take_over()
    flows.finish()
    assert flows.end("exe_1").status is Status.SUCCESS
    assert names(flows).count("b") == 3


@pytest.mark.slow
def test_chain_of_1000_steps_runs_in_order():
    flows = Flows()
    chain = [f"s{index}" for index in range(1_000)]
    flows.workflow(dict.fromkeys(chain, HTTP), *(f"{a} -> {b}" for a, b in pairwise(chain)))
    assert flows.run().status is Status.SUCCESS
    assert names(flows) == chain


@pytest.mark.parametrize(
    "nodes",
    [
        {
            "a": {
                "type": "http",
                "config": {"url": "http://h", "headers": {"Authorization": "Bearer x"}},
            }
        },
        {"a": {"type": "command", "config": {"run": "rm ${{ inputs.a }}"}}},
        {"a": {"type": "heartbeat"}},
        {"a": {"type": "report", "config": {"kind": "weekly"}}},
        {"a b": HTTP},
        {},
    ],
)
def test_invalid_step_is_rejected(nodes):
    with pytest.raises(InvalidDocument):
        parse_job(as_job({"name": "a", "nodes": nodes}))


@st.composite
def graphs(draw):
    """Draw a graph of up to nine steps, and the set of steps that fail."""
    count = draw(st.integers(1, 9))
    joins = st.sampled_from(["all_success", "all_complete", "any_success", "any_complete"])
    ways = st.sampled_from(["", "", ": failure", ": complete"])
    nodes = {f"n{index}": {**HTTP, "condition": draw(joins)} for index in range(count)}
    edges = [
        f"n{a} -> n{b}{draw(ways)}"
        for b in range(count)
        for a in range(b)
        if draw(st.integers(0, 2)) == 0
    ]
    for name, node in nodes.items():
        if any(edge.endswith(f"> {name}: failure") for edge in edges):
            node["recovers"] = draw(st.booleans())
    return nodes, edges, draw(st.sets(st.sampled_from(sorted(nodes))))


def expected(nodes, edges, broken):
    """Reference implementation that returns the outcome of each step."""
    fates, ancestry, blockers = {}, {}, {}

    def leading_to(some):
        return {*some}.union(*(ancestry[source] for source, _ in some))

    for name, node in nodes.items():  # edges only lead to later nodes
        before = set()
        for edge in edges:
            ends, _, when = edge.partition(": ")
            source, _, target = ends.partition(" -> ")
            if target == name:
                before.add((source, when or "success"))
        ancestry[name] = leading_to(before)
        taken = {(source, when) for source, when in before if (fates[source], when) in TAKEN}
        blocked = {
            (source, when)
            for source, when in before
            if fates[source] == "blocked" or (fates[source], when) == ("failed", "success")
        }
        causes = {edge: blockers.get(edge[0], {edge[0]}) for edge in blocked}
        unfailed = {source for source, when in before - taken - blocked if when == "failure"}
        is_handler = any(when == "failure" for _, when in taken)
        if is_handler:
            blocked = {(source, when) for source, when in blocked if when != "failure"}
        fallbacks = {source for source, when in leading_to(taken) if when == "failure"}
        fallbacks -= {source for source, when in leading_to(taken) if when != "failure"}
        if all(causes[edge] <= fallbacks for edge in blocked):
            blocked = set()
        merged = {source for source, when in leading_to(taken | blocked) if when != "failure"}
        is_guarded = unfailed and not is_handler and not unfailed & merged
        can_begin = {
            "all_success": taken and not blocked and not is_guarded,
            "any_success": taken,
            "all_complete": (taken or blocked) and not is_guarded,
            "any_complete": taken or blocked,
        }[node["condition"]]
        if not before or can_begin:
            fates[name] = "failed" if name in broken else "success"
        elif blocked and "success" in node["condition"]:  # others only wait for completion
            fates[name], blockers[name] = "blocked", set().union(*causes.values())
        else:
            fates[name] = "skipped"
    return fates


def is_made_up_for(failed, nodes, edges, ran):
    """Reference implementation that returns whether a step's fallback has run."""
    return any(
        f"{failed} -> {name}: failure" in edges and nodes[name].get("recovers") for name in ran
    )


TAKEN = {
    *(("success", "success"), ("success", "complete")),
    *(("failed", "failure"), ("failed", "complete")),
}


@given(graphs(), st.lists(st.booleans(), max_size=30))
def test_every_step_is_decided_once_despite_leader_changes(graph, takeovers):
    nodes, edges, broken = graph
    flows = failing(*broken)
    flows.workflow(nodes, *edges)
    flows.begin()
    for is_next in takeovers:
        if is_next:
            flows.take_over()
        flows.step()
    flows.finish()
    fates = expected(nodes, edges, broken)
    ran = [name for name, fate in fates.items() if fate in ("success", "failed")]
    assert sorted(names(flows)) == sorted(ran)
    failed = [name for name in ran if fates[name] == "failed"]
    fails = not all(is_made_up_for(name, nodes, edges, ran) for name in failed)
    assert flows.end("exe_1").status is (Status.FAILED if fails else Status.SUCCESS)


@pytest.mark.parametrize(
    ("expression", "output", "error"),
    [
        ("steps", '{"a":{"status":"success","error":""', ""),
        ("duration('1s') - duration('3s')", '"-2s"', ""),
        ("steps.a.output + 1", "", "uses a number that is too large"),
    ],
)
def test_unusual_expression_values_affect_only_their_step(expression, output, error):
    flows = Flows(lambda _name, _run: "9" * 400 if error else "1")
    transform = {"type": "transform", "config": {"output": "${{ " + expression + " }}"}}
    flows.workflow({"a": HTTP, "b": transform}, "a -> b")
    assert flows.run().status is (Status.FAILED if error else Status.SUCCESS)
    step = flows.settled["b"].settled
    assert step.output.startswith(output)
    assert error in step.error
