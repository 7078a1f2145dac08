"""Tests that resumes and automatic retries repeat the same steps, also in sub-workflows."""

import pytest

from engine.model.runs.outcome import STOPPED_SUFFIX
from tests.kit.features.workflows import (
    BACKUP,
    BACKUP_EDGES,
    PATH,
    Workflows,
    call,
    response_data,
    states,
)

TWICE = {"retry_policy": {"max_attempts": 2}}
SUB = {"type": "sub_workflow", "config": {"workflow": "inner"}}
APPROVAL = {"type": "approval"}


@pytest.fixture
def workflows(api_node, client):
    return Workflows(api_node, client)


async def create(workflows, nodes, *edges, is_nested, **fields):
    if is_nested:
        await workflows.create(nodes, *edges, name="inner")
        nodes, edges = {"sub": SUB}, ()
    await workflows.create(nodes, *edges, **fields)


@pytest.mark.parametrize("is_nested", [False, pytest.param(True, marks=pytest.mark.slow)])
@pytest.mark.parametrize("is_retried", [False, True])
@pytest.mark.parametrize(
    ("broken", "repeated"), [("copy", [*BACKUP, "report"]), ("report", ["report"])]
)
async def test_a_cleaned_up_step_is_repeated_if_needed(
    workflows, is_nested, is_retried, broken, repeated
):
    nodes, edges = BACKUP | {"report": call("report")}, (*BACKUP_EDGES, "unmount -> report")
    await create(workflows, nodes, *edges, is_nested=is_nested, **(TWICE if is_retried else {}))
    run = await workflows.start(broken=[broken])
    if not is_retried:
        await workflows.resume(run)
    assert workflows.called == ([*nodes, *repeated] if is_retried else repeated)


@pytest.mark.parametrize("undoes", ["unmount", "missing"])
async def test_only_an_earlier_step_can_be_undone(client, undoes):
    nodes = BACKUP | {"copy": call("copy", undoes=undoes)}
    document = {"name": "backup", "nodes": nodes, "edges": BACKUP_EDGES}
    assert "not an earlier step" in (await client.post("/api/v1/workflows", json=document)).text


@pytest.mark.slow
@pytest.mark.parametrize("is_nested", [False, True])
async def test_a_successful_at_most_once_step_is_repeated_only_by_force(workflows, is_nested):
    nodes = BACKUP | {"pay": call("pay", guarantee="at_most_once")}
    edges = "mount -> pay", "pay -> copy", "copy -> unmount: complete"
    await create(workflows, nodes, *edges, is_nested=is_nested, **TWICE)
    run = await workflows.start(broken=["copy"])
    assert workflows.called == ["mount", "pay", "copy", "unmount"]
    assert "step pay is at_most_once" in await workflows.rejection(run)
    await workflows.resume(run, force=True)
    assert workflows.called == ["mount", "pay", "copy", "unmount"]


async def test_a_new_build_is_tested_and_approved_again(workflows, client):
    nodes = {name: call(name) for name in ("build", "test", "publish")}
    nodes |= {"sign": APPROVAL, "drop": call("drop", compensates="build")}
    await workflows.create(nodes, "build -> test", "test -> sign", "sign -> publish")
    run = await workflows.start(broken=["publish"])
    await response_data(client.post(f"{PATH}/runs/{run['id']}/nodes/sign/approve"))
    workflows.finish()
    assert states(await workflows.resume(run))["sign"] == "waiting"
    assert workflows.called == ["build", "test"]


async def test_a_step_that_got_past_a_failure_is_reused(workflows):
    nodes = {name: call(name) for name in "az"} | {"pay": call("pay", condition="any_success")}
    await workflows.create(nodes | {"b": call("b")}, "a -> pay", "b -> pay", "pay -> z")
    await workflows.resume(await workflows.start(broken="az"))
    assert workflows.called == ["a", "z"]


@pytest.mark.parametrize(("broken", "undone"), [("3", ["undo"]), ("123", [])])
async def test_a_partly_successful_fan_out_is_compensated(workflows, broken, undone):
    fan = call("${{ item }}", each="[1, 2, 3]")
    await workflows.create({"fan": fan, "undo": call("undo", compensates="fan")})
    run = await workflows.start(broken=broken)
    assert workflows.called == [*"123", *undone]
    await workflows.resume(run)
    assert workflows.called == [*"123"]


@pytest.mark.parametrize("is_nested", [False, True])
@pytest.mark.parametrize("broken", ["", "x"])
@pytest.mark.parametrize("step", [APPROVAL, call("slow")])
async def test_a_users_decision_is_final(workflows, client, api_node, is_nested, broken, step):
    await create(workflows, {"step": step, "x": call("x")}, is_nested=is_nested, **TWICE)
    run = await response_data(client.post(f"{PATH}/trigger"), 202)
    while workflows.advance():
        pass
    inner = api_node.store.view.flow([*api_node.store.view.flows()][-1])
    reject = f"workflows/{inner.workflow.id}/runs/{inner.run.id}/nodes/step/reject"
    cancel = f"executions/{inner.steps['step'].execution}/cancel"
    assert (await client.post(f"/api/v1/{reject if step is APPROVAL else cancel}")).is_success
    workflows.broken = {broken}
    workflows.finish()
    ended = await response_data(client.get(f"/api/v1/executions/{run['id']}"))
    assert (ended["status"], workflows.called) == ("failed", ["x"])
    assert (
        ended["reason"].endswith(STOPPED_SUFFIX)
        == (STOPPED_SUFFIX in ended["reason"])
        == (not broken)
    )
