"""Tests for marking a workflow step as done, and for skipping it."""

import pytest

from tests.kit.access import config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node
from tests.kit.features.workflows import PATH, Workflows, call, response_data, states

TWICE = {"retry_policy": {"max_attempts": 2}}
SUB = {"type": "sub_workflow", "config": {"workflow": "inner"}}
APPROVAL = {"type": "approval"}


@pytest.fixture
def workflows(api_node, client):
    return Workflows(api_node, client)


async def mark(workflows, run, action, **body):
    """Mark the step `a`, and return the run that continues, once nothing is left to do."""
    workflows.called = []
    url = f"{PATH}/runs/{run['id']}/nodes/a/{action}"
    run = await response_data(workflows.client.post(url, json={"note": "fixed manually", **body}))
    workflows.finish()
    return await response_data(workflows.client.get(f"{PATH}/runs/{run['id']}"))


@pytest.mark.slow
@pytest.mark.parametrize("each", ["", "[1, 2]"])
@pytest.mark.parametrize("moment", ["running", "failed", "retrying", "ended"])
async def test_a_run_continues_with_the_given_output(workflows, client, api_node, moment, each):
    nodes = {"a": call("a", each=each, parallel=1), "b": call("b${{ steps.a.output.n }}")}
    await workflows.create(nodes, "a -> b", **(TWICE if moment == "retrying" else {}))
    workflows.broken = {"a", "b7"}
    run, view = await response_data(client.post(f"{PATH}/trigger"), 202), api_node.store.view
    while workflows.advance():
        pass
    while moment != "running" and not view.flow(run["id"]).is_over:
        workflows.step()
    if moment in ("retrying", "ended"):
        workflows.advance()
    run = await mark(workflows, run, "mark-done", output={"n": 7})
    assert (workflows.called, states(run)) == (["b7"], {"a": "success", "b": "failed"})

    run = await workflows.resume(run)
    assert (workflows.called, run["node_states"]["a"]["note"]) == (["b7"], "fixed manually")
    assert (await client.get("/api/v1/audit")).text.count("fixed manually") == 1


@pytest.mark.parametrize("step", [call("a"), {"type": "delay", "config": {"duration": "1h"}}])
@pytest.mark.parametrize(
    ("action", "status", "called"), [("skip", "skipped", "b"), ("mark-done", "success", "bu")]
)
async def test_a_skipped_step_is_not_compensated(workflows, step, action, status, called):
    await workflows.create({"a": step, "b": call("b"), "u": call("u", compensates="a")}, "a -> b")
    run = await mark(workflows, await workflows.start(broken="ab"), action)
    assert (states(run)["a"], workflows.called) == (status, [*called])
    assert await mark(workflows, run, action) == run


@pytest.mark.slow
async def test_steps_that_cannot_be_marked(workflows, client):
    await workflows.create({"sign": APPROVAL}, name="inner")
    nodes = {name: call(name) for name in "abz"} | {"sign": APPROVAL, "sub": SUB}
    await workflows.create(nodes, "a -> b: failure", "sign -> z")
    url = f"{PATH}/runs/{(await workflows.start(broken='a'))['id']}"

    async def skip(step, note="why"):
        return await client.post(f"{url}/nodes/{step}/skip", json={"note": note})

    assert (await skip("a", " ")).status_code == 400
    assert "already reacted" in (await skip("a")).text
    assert "has not reached" in (await skip("z")).text
    for _ in ("open", "ended"):
        assert "already done" in (await skip("b")).text
        assert "it is an approval" in (await skip("sign")).text
        assert "has an approval" in (await skip("sub")).text
        assert (await skip("missing")).status_code == 404
        await client.post(f"{url}/cancel")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("edges", "status"),
    [(["a -> sign"], 200), (["a -> sign: failure"], 403), (["a -> z", "sign -> z"], 403)],
)
async def test_only_an_approver_may_make_an_approval_unnecessary(tmp_path, edges, status):
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        boss = await issue_key(client, "boss", ["operator"], "default")
        client.headers.update(await issue_key(client, "operator", ["operator"], "default"))
        nodes = {
            "a": {"type": "delay", "config": {"duration": "1h"}},
            "sign": APPROVAL | {"config": {"approvers": ["key:boss"]}},
            "z": call("z", condition="any_success"),
        }
        workflows = Workflows(api_node, client)
        await workflows.create(nodes, *edges)
        url, body = f"{PATH}/runs/{(await workflows.start())['id']}/nodes/a/skip", {"note": "why"}
        assert (await client.post(url, json=body)).status_code == status
        assert (await client.post(url, json=body, headers=boss)).is_success is (status == 403)
