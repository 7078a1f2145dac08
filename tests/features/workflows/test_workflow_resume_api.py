"""Tests that resuming a workflow run repeats only what failed or was compensated."""

import pytest

from engine.model.workflows.checkpoint import Checkpoint
from engine.state.messages.executions import Begin, StartExecutions, TriggerJob
from tests.kit.features.workflows import (
    PATH,
    Workflows,
    call,
    delete_run,
    response_data,
    states,
)
from tests.kit.flows import Flows
from tests.kit.sizes import sampled


@pytest.fixture
def workflows(api_node, client):
    return Workflows(api_node, client)


async def test_only_failed_entries_run_again_however_often_a_run_is_resumed(workflows):
    nodes = {
        "first": call("first"),
        "fan": call("${{ item }}", each="inputs.items"),
        "last": call("${{ steps.fan.output[0] }}${{ steps.fan.output[3] }}-${{ inputs.day }}"),
    }
    await workflows.create(nodes, "first -> fan", "fan -> last", inputs={"items": [], "day": ""})
    workflows.responses |= {"a": "1", "d": "4", "e": "5"}
    run = await workflows.start(inputs={"items": [*"abcd"], "day": "Mon"}, broken="bc")
    run = await workflows.resume(run, broken="c")
    assert workflows.called == ["b", "c"]
    counts = {"total": 4, "running": 0, "failed": 1, "succeeded": 3, "reused": 2}
    assert run["node_states"]["fan"]["items"] == counts

    run = await workflows.resume(run, inputs={"items": [*"deba"]})
    assert workflows.called == ["e", "41-Mon"]
    assert states(run) == {"first": "reused", "fan": "success", "last": "success"}


@pytest.mark.slow
async def test_a_fan_out_is_done_when_its_failed_entry_is_removed(workflows):
    await workflows.create({"fan": call("${{ item }}", each="inputs.items")}, inputs={"items": []})
    run = await workflows.start(inputs={"items": [*"ab"]}, broken="b")
    run = await workflows.resume(run, inputs={"items": ["a"]})
    assert (run["status"], states(run), workflows.called) == ("success", {"fan": "reused"}, [])


async def test_entries_that_a_cancel_prevented_from_starting_run_on_resume(workflows, client):
    await workflows.create({"fan": call("${{ item }}", each="['a', 'b']", parallel=1)})
    run = await response_data(client.post(f"{PATH}/trigger"), 202)
    while not workflows.called:
        workflows.step()
    cancelled = await response_data(client.post(f"{PATH}/runs/{run['id']}/cancel"))
    assert states(cancelled) == {"fan": "cancelled"}
    await workflows.resume(run)
    assert workflows.called == ["b"]


@pytest.mark.slow
async def test_a_sub_workflow_continues_where_it_failed(workflows):
    inner = {name: call(name + "${{ inputs.n }}") for name in ("get", "put", "end")}
    await workflows.create(inner, "get -> put", "put -> end", name="inner", inputs={"n": 0})
    config = {"workflow": "inner", "inputs": {"n": "${{ item }}"}}
    await workflows.create({"sub": {"type": "sub_workflow", "config": config, "each": "[1, 2]"}})
    run = await workflows.start(broken=["put2"])
    run = await workflows.resume(run, broken=["end2"])
    assert workflows.called == ["put2", "end2"]

    sub_run = {"id": run["node_states"]["sub"]["execution_id"]}
    await workflows.resume(sub_run, at="/api/v1/workflows/default/inner")
    assert workflows.called == ["end2"]
    assert (await workflows.resume(run))["status"] == "success"
    assert workflows.called == []


@pytest.mark.slow
@pytest.mark.parametrize("attempts", [1, 2])
async def test_a_cancel_before_a_sub_workflow_continues_keeps_its_progress(
    workflows, client, api_node, attempts
):
    """The step is ready but not yet started, in a resumed run or in the run's second attempt."""
    await workflows.create({"a": call("a"), "b": call("b")}, "a -> b", name="inner")
    step = {"type": "sub_workflow", "config": {"workflow": "inner"}}
    retries = {"max_attempts": attempts}
    await workflows.create({"sub": step}, retry_policy=retries, cleanup_timeout="1h")
    if attempts == 1:
        failed = await workflows.start(broken="b")
        run = await response_data(client.post(f"{PATH}/runs/{failed['id']}/restart"), 202)
    else:
        workflows.broken = {"b"}
        run = await response_data(client.post(f"{PATH}/trigger"), 202)
        while api_node.store.view.execution(run["id"]).attempt == 1:
            workflows.step()
    begin = Begin(run["id"], attempts)
    api_node.store.apply(StartExecutions(epoch=api_node.store.view.epoch, begins=(begin,)))
    await response_data(client.post(f"{PATH}/runs/{run['id']}/cancel"))
    workflows.finish()
    await workflows.resume(run)
    assert workflows.called == ["b"]


@pytest.mark.parametrize(
    ("broken", "repeated"),
    [(["pay"], ["reserve", "mail", "pay", "ship"]), (["pay", "release"], ["pay", "ship"])],
)
async def test_a_step_runs_again_if_it_was_compensated(workflows, broken, repeated):
    nodes = {name: call(name) for name in ("reserve", "mail", "pay", "ship")}
    nodes["release"] = call("release", compensates="reserve")
    await workflows.create(nodes, "reserve -> mail", "mail -> pay", "pay -> ship")
    await workflows.resume(await workflows.start(broken=broken))
    assert workflows.called == repeated


@pytest.mark.parametrize("guarantee", ["at_least_once", "at_most_once"])
async def test_steps_after_a_compensated_step_run_again(workflows, guarantee):
    nodes = {
        "mk": call("mk"),
        "undo": call("undo", compensates="mk"),
        "use": call("use${{ steps.mk.output }}", guarantee=guarantee),
        "next": call("next${{ steps['use'].output }}"),
        "mkdir": call("mkdir-${{ steps.mk.status }}"),
        "z": call("z"),
    }
    await workflows.create(nodes, "mk -> use", "use -> next", "next -> mkdir", "mkdir -> z")
    workflows.responses |= {"mk": "1", "use1": "1"}
    run = await workflows.start(broken="z")
    workflows.responses |= {"mk": "2", "use2": "2"}
    if is_risky := guarantee == "at_most_once":
        assert "step use is at_most_once and would run again" in await workflows.rejection(run)
    await workflows.resume(run, force=is_risky)
    assert workflows.called == ["mk", "use2", "next2", "mkdir-success", "z"]


async def test_a_step_that_only_an_input_names_keeps_its_output(workflows):
    nodes = {"mk": call("mk"), "use": call("use${{ steps[inputs.source].output }}")}
    await workflows.create(nodes, "mk -> use", inputs={"source": "mk"})
    workflows.responses["mk"] = "1"
    await workflows.start()
    assert workflows.called == ["mk", "use1"]


@pytest.mark.slow
@pytest.mark.parametrize("consent", [{"force": True}, {"from": ["sub"]}])
async def test_a_sub_workflow_whose_run_was_deleted_restarts_only_on_request(
    workflows, api_node, consent
):
    await workflows.create({"a": call("a"), "b": call("b")}, "a -> b", name="inner")
    await workflows.create({"sub": {"type": "sub_workflow", "config": {"workflow": "inner"}}})
    run = await workflows.start(broken="b")
    delete_run(api_node, run["node_states"]["sub"]["execution_id"])
    assert "step sub is no longer in the history" in await workflows.rejection(run)
    await workflows.resume(run, **consent)
    assert workflows.called == ["a", "b"]


async def test_a_deleted_run_of_an_at_most_once_step_stays_ambiguous(workflows, client, api_node):
    await workflows.create({"pay": call("pay", guarantee="at_most_once")})
    run = await response_data(client.post(f"{PATH}/trigger"), 202)
    workflows.advance()
    (step,) = (step for step in api_node.store.view.open_executions() if step.part)
    await response_data(client.post(f"{PATH}/runs/{run['id']}/cancel"))
    delete_run(api_node, step.id)
    assert "step pay is at_most_once" in await workflows.rejection(run)


async def test_own_steps_inherit_at_most_once_and_other_steps_must_allow_a_repeat(
    workflows, api_node, client
):
    await workflows.create({"a": call("a")}, name="inner")
    nodes = {
        "pay": call("pay"),
        "read": call("read", guarantee="at_least_once"),
        "sub": {"type": "sub_workflow", "config": {"workflow": "inner"}},
    }
    document = {"name": "nightly", "nodes": nodes, "guarantee": "at_most_once"}
    refused = await client.post("/api/v1/workflows", json=document)
    assert "default/inner may be sent again" in refused.text
    nodes["sub"]["guarantee"] = "at_least_once"
    await workflows.create(nodes, guarantee="at_most_once")
    steps = api_node.store.view.job("default/nightly").spec.steps
    assert (steps["pay"].guarantee, steps["read"].guarantee) == ("at_most_once", "at_least_once")


async def test_a_resumed_run_cleans_up_again_and_keeps_the_scheduled_time(workflows):
    await workflows.create({"a": call("${{ run.scheduled_time }}")}, name="inner")
    tidy = {"type": "sub_workflow", "config": {"workflow": "inner"}}
    nodes = {"load": call("load"), "tidy": tidy}
    await workflows.create(nodes, "load -> tidy: complete")
    run = await workflows.start(broken=["load"])
    first = workflows.called
    await workflows.resume(run)
    assert workflows.called == first


async def test_a_second_resume_must_be_forced(workflows, client):
    await workflows.create({"a": call("a"), "b": call("b")}, "a -> b")
    run = await workflows.start(broken="b")
    workflows.broken.clear()
    restart, key = f"{PATH}/runs/{run['id']}/restart", {"Idempotency-Key": "first"}
    resumed = await response_data(client.post(restart, headers=key), 202)
    assert f"already resumed as {resumed['id']} (pending)" in await workflows.rejection(run)
    workflows.finish()
    assert (await response_data(client.post(restart, headers=key), 202))["id"] == resumed["id"]
    assert f"already resumed as {resumed['id']} (success)" in await workflows.rejection(run)
    original = await response_data(client.get(f"{PATH}/runs/{run['id']}"))
    assert original["resumed_as"] == [{"id": resumed["id"], "status": "success"}]
    assert (await client.post(restart, json={"force": "yes"})).status_code == 400
    await workflows.resume(run, force=True)
    assert workflows.called == ["b"]


def test_the_log_accepts_only_one_of_two_simultaneous_resumes():
    flows = Flows()
    job = flows.workflow({"a": call("a")}, concurrency="allow")
    resume = {"replay_of": "exe_0", "checkpoint": Checkpoint(run="exe_0", job_id=job)}
    flows.run(**resume)
    rejected = flows.refused(TriggerJob(job_id=job, execution_id="exe_2", **resume))
    assert rejected.message == "run exe_0 was already resumed as exe_1"


async def test_an_ambiguous_at_most_once_step_is_repeated_only_by_force(workflows, client):
    await workflows.create({"pay": call("pay", guarantee="at_most_once")})
    run = await response_data(client.post(f"{PATH}/trigger"), 202)
    workflows.advance()
    await response_data(client.post(f"{PATH}/runs/{run['id']}/cancel"))
    assert "step pay is at_most_once" in await workflows.rejection(run)
    await workflows.resume(run, force=True)
    assert workflows.called == ["pay"]


DELAYS = {name: {"type": "delay", "config": {"duration": "20h"}} for name in "ab"}


@pytest.mark.parametrize(
    ("nodes", "edges", "warning"),
    [
        (DELAYS, ["a -> b"], "but the run times out after 24h"),
        (DELAYS, [], ""),
    ],
)
async def test_a_surprising_definition_produces_a_warning(workflows, nodes, edges, warning):
    header = (await workflows.create(nodes, *edges)).headers.get("X-Chronos-Warnings", "")
    assert warning in header
    assert bool(header) is bool(warning)


async def test_resuming_from_a_later_step_still_cleans_up_after_the_failed_one(workflows):
    nodes = {name: call(name) for name in ("copy", "publish", "unmount", "page")}
    edges = "copy -> publish", "copy -> unmount: complete", "copy -> page: failure"
    await workflows.create(nodes, *edges)
    run = await workflows.start(broken=["copy"])
    await workflows.resume(run, broken=["copy"], **{"from": ["publish"]})
    assert sorted(workflows.called) == ["copy", "page", "unmount"]


@pytest.mark.parametrize(
    "amount", sampled(["inputs.amount", "inputs['amount']", "steps.total.output"], quick=1)
)
@pytest.mark.parametrize("is_nested", [False, True])
async def test_a_condition_on_a_changed_input_is_evaluated_again(workflows, amount, is_nested):
    nodes = {
        "log": call("log${{ inputs.amount }}"),
        "total": {"type": "transform", "config": {"output": "${{ inputs.amount + 1 }}"}},
        "small": {"type": "condition", "config": {"expression": f"{amount} < 100"}},
        "pay": call("pay"),
        "review": call("review"),
    }
    edges = "log -> total", "total -> small", "small -> pay: true", "small -> review: false"
    inputs = {"amount": 10}
    await workflows.create(nodes, *edges, name="inner" if is_nested else "nightly", inputs=inputs)
    if is_nested:
        config = {"workflow": "inner", "inputs": {"amount": "${{ inputs.amount }}"}}
        await workflows.create({"sub": {"type": "sub_workflow", "config": config}}, inputs=inputs)
    await workflows.resume(await workflows.start(broken=["pay"]), inputs={"amount": 5000})
    assert workflows.called == ["log5000", "review"]


@pytest.mark.parametrize(
    ("inputs", "status"),
    sampled(
        [
            ({"amount": 5000}, "waiting"),
            ({"amount": 10}, "reused"),
            ({"amount_note": "b"}, "reused"),
        ],
        quick=1,
    ),
)
async def test_an_approval_that_names_a_changed_input_is_requested_again(
    workflows, client, inputs, status
):
    sign = {"type": "approval", "config": {"message": "Pay ${{ inputs.amount }}?"}}
    nodes, defaults = {"sign": sign, "pay": call("pay")}, {"amount": 10, "amount_note": "a"}
    await workflows.create(nodes, "sign -> pay", inputs=defaults)
    run = await workflows.start(broken=["pay"])
    await response_data(client.post(f"{PATH}/runs/{run['id']}/nodes/sign/approve"))
    workflows.finish()
    assert states(await workflows.resume(run, inputs=inputs))["sign"] == status
    assert workflows.called == ([] if status == "waiting" else ["pay"])


async def test_a_run_whose_outputs_cannot_be_stored_fails(workflows):
    outputs = {f"copy{number}": "${{ inputs.text }}" for number in range(20)}
    await workflows.create({"list": call("list")}, outputs=outputs, inputs={"text": "x" * 4_000})
    run = await workflows.start()
    assert (run["status"], "cannot be stored" in run["error"]) == ("failed", True)
