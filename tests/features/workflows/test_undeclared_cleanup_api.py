"""Tests that no step is reused after a cleanup step that may have undone it."""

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
        ({}, STEPS),
        ({"undoes": "mount"}, STEPS[1:]),
        ({"undoes": ["mount"]}, STEPS[1:]),
        ({"undoes": []}, STEPS[2:]),
    ],
)
async def test_a_cleanup_undoes_all_earlier_steps_unless_it_names_them(
    workflows, is_retried, cleanup, repeated
):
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
    await workflows.resume(await workflows.start(broken=["copy"]))
    assert workflows.called == STEPS


async def test_an_error_handler_counts_only_if_it_has_run(workflows):
    nodes = nodes_with() | {"last": call("last")}
    await workflows.create(nodes, *WORK, "copy -> unmount: failure", "mount -> last")
    await workflows.resume(await workflows.start(broken=["last"]))
    assert workflows.called == ["last"]
    await workflows.resume(await workflows.start(broken=["copy", "last"]))
    assert sorted(workflows.called) == ["copy", "fetch", "last", "mount"]


async def test_work_that_ended_before_the_cleanup_is_reused(workflows):
    nodes = nodes_with() | {"report": call("report")}
    await workflows.create(nodes, *WORK, CLEANUP, "unmount -> report")
    await workflows.resume(await workflows.start(broken=["report"]))
    assert workflows.called == ["report"]


async def test_an_at_most_once_step_waits_for_the_users_decision(workflows, client):
    nodes = nodes_with() | {"fetch": call("fetch", guarantee="at_most_once")}
    await workflows.create(nodes, *WORK, CLEANUP, **TWICE)
    run = await workflows.start(broken=["copy"])
    assert workflows.called == STEPS
    ended = await response_data(client.get(f"/api/v1/executions/{run['id']}"))
    assert "not retried, because step fetch is at_most_once" in ended["reason"]
    assert "because the cleanup step unmount may have undone it" in await workflows.rejection(run)
    await workflows.resume(run, reuse=["fetch"])
    assert workflows.called == STEPS[1:]


async def test_an_empty_list_survives_an_edit(workflows, client):
    await workflows.create(nodes_with(undoes=[]), *WORK, CLEANUP)
    document = await response_data(client.get(PATH))
    edited = await response_data(client.put(PATH, json=document | {"description": "new"}))
    assert edited["nodes"]["unmount"]["undoes"] == []
