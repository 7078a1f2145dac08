"""Tests that Chronos never guesses what a step that runs after a failure has undone."""

import pytest

from tests.kit.features.workflows import PATH, Workflows, call, response_data

TWICE = {"retry_policy": {"max_attempts": 2}}
STEPS = ["fetch", "mount", "copy", "unmount"]
WORK = "fetch -> mount", "mount -> copy"
CLEANUP = "copy -> unmount: complete"


@pytest.fixture
def workflows(api_node, client):
    return Workflows(api_node, client)


def nodes_with(**cleanup):
    return {name: call(name) for name in STEPS} | {"unmount": call("unmount", **cleanup)}


@pytest.mark.parametrize("is_retried", [False, True])
@pytest.mark.parametrize(
    ("cleanup", "repeated"),
    [
        ({"undoes": "mount"}, STEPS[1:]),
        ({"undoes": ["mount"]}, STEPS[1:]),
        ({"undoes": []}, STEPS[2:]),
    ],
)
async def test_a_cleanup_undoes_the_steps_that_it_names(workflows, is_retried, cleanup, repeated):
    fields = TWICE if is_retried else {}
    response = await workflows.create(nodes_with(**cleanup), *WORK, CLEANUP, **fields)
    assert "X-Chronos-Warnings" not in response.headers
    run = await workflows.start(broken=["copy"])
    if not is_retried:
        await workflows.resume(run)
    assert workflows.called == ([*STEPS, *repeated] if is_retried else repeated)


async def test_a_cleanup_may_follow_a_join(workflows):
    nodes = nodes_with() | {"all": {"type": "join", "condition": "all_complete"}}
    await workflows.create(nodes, *WORK, "copy -> all", "all -> unmount")
    run = await workflows.start(broken=["copy"])
    assert "step unmount may have undone fetch, mount" in await workflows.rejection(run)


async def test_an_error_handler_counts_only_if_it_has_run(workflows):
    nodes = nodes_with() | {"last": call("last")}
    await workflows.create(nodes, *WORK, "copy -> unmount: failure", "mount -> last")
    await workflows.resume(await workflows.start(broken=["last"]))
    assert workflows.called == ["last"]
    assert "may have undone" in await workflows.rejection(await workflows.start(broken=["copy"]))


async def test_work_that_ended_before_the_cleanup_is_reused(workflows):
    nodes = nodes_with() | {"report": call("report")}
    await workflows.create(nodes, *WORK, CLEANUP, "unmount -> report")
    await workflows.resume(await workflows.start(broken=["report"]))
    assert workflows.called == ["report"]


@pytest.mark.parametrize(
    ("choice", "repeated"),
    [
        ({"reuse": ["mount"]}, STEPS[2:]),
        ({"reuse": ["fetch"], "from": ["mount"]}, STEPS[1:]),
        ({"from": ["fetch"]}, STEPS),
        ({"force": True}, STEPS),
    ],
)
async def test_a_resume_waits_for_the_users_choice(workflows, choice, repeated):
    await workflows.create(nodes_with(), *WORK, CLEANUP)
    run = await workflows.start(broken=["copy"])
    refusal = await workflows.rejection(run)
    assert all(way in refusal for way in ("undoes: STEP", "undoes: []", "--from", "--reuse"))
    workflows.finish()
    assert workflows.called == STEPS
    await workflows.resume(run, **choice)
    assert workflows.called == repeated


async def test_a_refused_resume_works_once_the_step_is_declared(workflows, client):
    await workflows.create(nodes_with(), *WORK, CLEANUP)
    run = await workflows.start(broken=["copy"])
    document = await response_data(client.get(PATH))
    await response_data(client.put(PATH, json=document | {"nodes": nodes_with(undoes=[])}))
    await workflows.resume(run)
    assert workflows.called == STEPS[2:]


@pytest.mark.parametrize(
    ("edge", "fields"),
    [
        (CLEANUP, {}),
        ("copy -> unmount: failure", {}),
        ("copy -> unmount", {"condition": "all_complete"}),
    ],
)
async def test_a_workflow_with_retries_must_declare_what_is_undone(workflows, client, edge, fields):
    document = {"name": "nightly", "nodes": nodes_with(**fields), "edges": [*WORK, edge]}
    created = await client.post("/api/v1/workflows", json=document | TWICE)
    await workflows.create(document["nodes"], *document["edges"])
    edited = await client.put(PATH, json=document | TWICE)
    for response in (created, edited):
        assert response.status_code == 400
        assert "nodes.unmount.undoes" in response.text


async def test_the_retry_of_a_parent_does_not_choose_for_its_sub_workflow(workflows):
    await workflows.create(nodes_with(), *WORK, CLEANUP, name="inner")
    step = {"type": "sub_workflow", "config": {"workflow": "inner"}}
    await workflows.create({"backup": step}, **TWICE)
    run = await workflows.start(broken=["copy"])
    assert (run["status"], workflows.called) == ("failed", STEPS)
    assert "step unmount may have undone" in await workflows.rejection(run)


async def test_an_empty_list_survives_an_edit(workflows, client):
    await workflows.create(nodes_with(undoes=[]), *WORK, CLEANUP)
    document = await response_data(client.get(PATH))
    edited = await response_data(client.put(PATH, json=document | {"description": "new"}))
    assert edited["nodes"]["unmount"]["undoes"] == []
