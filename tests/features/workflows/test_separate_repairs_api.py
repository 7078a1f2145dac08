"""Tests that repairs of a workflow and of its `job` steps do not repeat each other's work."""

import pytest

from engine.core.clock import DAY_US, rfc3339
from engine.scheduler.backfills import plan_backfills
from engine.scheduler.redrives import plan_redrives
from tests.kit.features.workflows import PATH, Workflows, call, response_data

pytestmark = pytest.mark.slow

CHARGE = {"type": "job", "config": {"job": "charge"}}
NOTE = {"note": "done by hand"}


@pytest.fixture
async def workflows(api_node, client):
    job = {"name": "charge", "schedule": "@manually", "webhook": {"url": "http://h/charge"}}
    job |= {"retry_policy": {"max_attempts": 1}, "concurrency": "allow"}
    await response_data(client.post("/api/v1/jobs", json=job), 201)
    return Workflows(api_node, client)


async def dead_letters(client):
    listed = await response_data(client.get("/api/v1/dead-letters"))
    return [letter["execution_id"] for letter in listed["dead_letters"]]


async def repair(client, run, action):
    path, body = f"executions/{run}/{action}", NOTE if action == "mark-done" else {}
    if action == "redrive":
        path, body = "redrives", {"executions": [run]}
    response = await client.post(f"/api/v1/{path}", json=body)
    assert response.is_success, response.text


def finish(workflows, broken=()):
    """Run everything that is due, including redrives and backfills, and return the requests."""
    store, workflows.broken, workflows.called = workflows.api_node.store, set(broken), []
    moment = {"epoch": store.view.epoch, "now": store.now_us()}
    for command in (*plan_redrives(store.view, **moment), *plan_backfills(store.view, **moment)[0]):
        store.apply(command)
    workflows.finish()
    return workflows.called


@pytest.mark.parametrize("action", ["redrive", "replay", "mark-done"])
@pytest.mark.parametrize(("each", "called"), [("", ["mail"]), ("[1, 1]", ["charge", "mail"])])
async def test_a_resume_reuses_a_step_that_was_repaired(workflows, client, action, each, called):
    await workflows.create({"a": CHARGE | {"each": each}, "b": call("mail")}, "a -> b")
    run = await workflows.start(broken=["charge"])
    await repair(client, (await dead_letters(client))[0], action)
    finish(workflows)
    assert (await workflows.resume(run))["status"] == "success"
    assert (workflows.called, await dead_letters(client)) == (called, [])


async def test_a_resume_waits_for_a_repair_and_reads_its_output(workflows, client):
    await workflows.create({"a": CHARGE, "b": call("mail${{ steps.a.output.n }}")}, "a -> b")
    run = await workflows.start(broken=["charge"])
    await repair(client, *await dead_letters(client), "replay")
    assert "is being repeated" in await workflows.rejection(run)
    workflows.responses["charge"] = '{"n": 7}'
    finish(workflows)
    await workflows.resume(run)
    assert workflows.called == ["mail7"]


async def test_a_redrive_leaves_a_step_to_the_retry_of_its_workflow(workflows, client, api_node):
    await workflows.create({"a": CHARGE}, retry_policy={"max_attempts": 2})
    run, workflows.broken = await response_data(client.post(f"{PATH}/trigger"), 202), {"charge"}
    while api_node.store.view.execution(run["id"]).attempt == 1:
        workflows.step()
    (letter,) = await dead_letters(client)
    assert (await client.post(f"/api/v1/executions/{letter}/replay")).status_code == 409
    await repair(client, *await dead_letters(client), "redrive")
    assert (finish(workflows), finish(workflows)) == (["charge"], [])


async def test_a_pause_holds_a_redrive_that_was_already_proposed(workflows, client, api_node):
    await workflows.create({"a": CHARGE})
    await workflows.start(broken=["charge"])
    await repair(client, *await dead_letters(client), "redrive")
    store = api_node.store
    (proposal,) = plan_redrives(store.view, epoch=store.view.epoch, now=store.now_us())
    await response_data(client.post("/api/v1/pauses", json={"scope": "all"}), 201)
    store.apply(proposal)
    assert finish(workflows) == []


@pytest.mark.parametrize("marked", ["workflow", "step", "step of an open run"])
async def test_a_step_that_was_marked_as_done_is_not_redriven(workflows, client, marked):
    approval = {"sign": {"type": "approval"}} if "open" in marked else {}
    await workflows.create({"a": CHARGE} | approval)
    run = (await workflows.start(broken=["charge"]))["id"]
    await repair(client, *await dead_letters(client), "redrive")
    url = f"/api/v1/executions/{run}" if marked == "workflow" else f"{PATH}/runs/{run}/nodes/a"
    assert (await client.post(f"{url}/mark-done", json=NOTE)).is_success
    await client.post(f"{PATH}/runs/{run}/nodes/sign/approve")
    assert (finish(workflows), finish(workflows), await dead_letters(client)) == ([], [], [])


async def test_a_run_is_not_resumed_after_a_backfill_of_its_fire_time(workflows, client, api_node):
    await workflows.create({"a": call("mail")}, schedule="@daily")
    backfill = {"from": rfc3339(api_node.store.now_us() - DAY_US), "which": "all"}
    for broken in (["mail"], []):
        await response_data(
            client.post("/api/v1/jobs/default/nightly/backfill", json=backfill), 202
        )
        assert finish(workflows, broken) == ["mail"]
    _, failed = (await response_data(client.get(f"{PATH}/runs")))["runs"]
    assert "was already repeated" in await workflows.rejection(failed)
    assert (await workflows.resume(failed, force=True))["status"] == "success"


@pytest.mark.parametrize(("broken", "status"), [("load", 202), ("mail", 400)])
async def test_a_backfill_does_not_repeat_an_at_most_once_step(workflows, client, broken, status):
    nodes = {"a": call("load"), "b": call("pay", guarantee="at_most_once"), "c": call("mail")}
    await workflows.create(nodes, "a -> b", "b -> c", schedule="@daily")
    url = "/api/v1/jobs/default/nightly/backfill"
    backfill = {"from": rfc3339(workflows.api_node.store.now_us() - DAY_US)}
    await response_data(client.post(url, json=backfill | {"which": "all"}), 202)
    finish(workflows, [broken])
    response = await client.post(url, json=backfill)
    assert (response.status_code, "at_most_once" in response.text) == (status, status == 400), (
        response.text
    )


async def test_a_resume_with_another_list_leaves_no_dead_letters(workflows, client):
    await workflows.create({"a": CHARGE | {"each": "inputs.ids"}}, inputs={"ids": [1, 2]})
    run = await workflows.start(broken=["charge"])
    await repair(client, (await dead_letters(client))[0], "redrive")
    await workflows.resume(run, inputs={"ids": [2]})
    assert (finish(workflows), await dead_letters(client)) == ([], [])


async def test_a_failed_compensation_is_obsolete_after_a_resume(workflows, client):
    nodes = {"a": call("order"), "b": call("ship"), "c": CHARGE | {"compensates": "a"}}
    await workflows.create(nodes, "a -> b")
    run = await workflows.start(broken=["ship", "charge"])
    assert len(await dead_letters(client)) == 1
    await workflows.resume(run)
    assert await dead_letters(client) == []


@pytest.mark.parametrize("repaired", ["run", "step"])
async def test_the_steps_after_a_repair_get_their_setup_again(workflows, client, repaired):
    cleanup = call("unmount") | {"undoes": "a", "condition": "all_complete"}
    nodes = {"a": call("mount"), "b": CHARGE, "c": call("verify"), "d": cleanup}
    await workflows.create(nodes, "a -> b", "b -> c", "c -> d")
    run = await workflows.start(broken=["charge"])
    if repaired == "run":
        await repair(client, *await dead_letters(client), "mark-done")
        await workflows.resume(run)
    else:
        await client.post(f"{PATH}/runs/{run['id']}/nodes/b/mark-done", json=NOTE)
        finish(workflows)
    assert workflows.called == ["mount", "verify", "unmount"]


@pytest.mark.parametrize(("action", "refusal"), [("repair", "was repaired"), ("reject", "no fire")])
async def test_a_backfill_respects_repairs_and_rejections(
    workflows, client, api_node, action, refusal
):
    await workflows.create({"a": CHARGE, "b": {"type": "approval"}}, "a -> b", schedule="@daily")
    path = "/api/v1/jobs/default/nightly/backfill"
    period = {"from": rfc3339(api_node.store.now_us() - DAY_US)}
    await client.post(path, json=period | {"which": "all"})
    finish(workflows, ["charge"])
    if action == "repair":
        await repair(client, *await dead_letters(client), "mark-done")
    else:
        run = await workflows.resume(*(await response_data(client.get(f"{PATH}/runs")))["runs"])
        await client.post(f"{PATH}/runs/{run['id']}/nodes/b/reject")
        finish(workflows)
    assert api_node.history.wait_for(api_node.store.index, 60)
    assert refusal in (await client.post(path, json=period)).text


async def test_redacted_values_are_never_sent(workflows, client):
    await workflows.create({"a": call("list"), "b": call("mail")}, "a -> b", inputs={"token": ""})
    copied = await client.post(f"{PATH}/trigger", json={"inputs": {"token": "***"}})
    assert "is redacted" in copied.text
    workflows.responses["list"] = "***"
    run = await workflows.start(broken=["mail"])
    await client.patch(PATH, json={"nodes": {"b": call("mail${{ steps.a.output }}")}})
    assert "redacted" in (await workflows.resume(run))["error"]
    assert workflows.called == []


INNER = {"type": "sub_workflow", "config": {"workflow": "inner"}}


async def create_inner(client, *edges, **steps):
    nodes = {name: call(name) for edge in edges for name in edge.partition(":")[0].split(" -> ")}
    document = {"name": "inner", "nodes": nodes | steps, "edges": edges}
    await response_data(client.post("/api/v1/workflows", json=document), 201)


async def resume_inner(workflows, client, broken=()):
    path = "/api/v1/workflows/default/inner/runs"
    (run,) = (await response_data(client.get(path)))["runs"]
    await response_data(client.post(f"{path}/{run['id']}/restart", json={}), 202)
    finish(workflows, broken)


async def test_a_resume_reuses_a_sub_workflow_that_succeeded_by_its_fallback(workflows, client):
    await create_inner(
        client, "order -> card", "card -> invoice: failure", invoice=call("invoice", recovers=True)
    )
    await workflows.create({"a": INNER, "b": call("mail")}, "a -> b")
    run = await workflows.start(broken=["order"])
    await resume_inner(workflows, client, ["card"])
    await workflows.resume(run)
    assert workflows.called == ["mail"]


@pytest.mark.parametrize("broken", ["release", "log"])
async def test_a_step_that_a_sub_workflow_undid_is_repeated(workflows, client, broken):
    await create_inner(client, "release -> log")
    nodes = {"a": call("reserve"), "b": call("ship"), "c": INNER | {"compensates": "a"}}
    await workflows.create(nodes, "a -> b")
    run = await workflows.start(broken=["ship", broken])
    if broken == "release":
        await resume_inner(workflows, client)
    await workflows.resume(run)
    assert workflows.called == ["reserve", "ship"]


async def test_a_repair_lasts_through_several_resumes(workflows, client):
    cleanup = call("unmount") | {"undoes": "a", "condition": "all_complete"}
    nodes = {"a": call("mount"), "b": CHARGE, "c": call("verify"), "d": cleanup}
    await workflows.create(nodes, "a -> b", "b -> c", "c -> d")
    run = await workflows.start(broken=["charge"])
    await repair(client, *await dead_letters(client), "redrive")
    finish(workflows)
    await workflows.resume(await workflows.resume(run, broken=["verify"]))
    assert workflows.called == ["mount", "verify", "unmount"]


async def test_a_resume_repeats_what_a_retry_had_discarded(workflows, client, api_node):
    nodes = {name: call(name) for name in "acz"} | {"b": call("b", undoes=[])}
    await workflows.create(nodes, "a -> b: complete", "b -> c", retry_policy={"max_attempts": 2})
    run, workflows.broken = await response_data(client.post(f"{PATH}/trigger"), 202), {"a", "z"}
    while api_node.store.view.execution(run["id"]).attempt == 1:
        workflows.step()
    finish(workflows, ["b"])
    await workflows.resume(run)
    assert workflows.called == ["b", "c"]


@pytest.mark.parametrize(("action", "status"), [("redrive", 202), ("replay", 409)])
async def test_a_backfill_and_a_repair_send_a_step_once(
    workflows, client, api_node, action, status
):
    await workflows.create({"a": CHARGE}, schedule="@daily")
    path = "/api/v1/jobs/default/nightly/backfill"
    period = {"from": rfc3339(api_node.store.now_us() - DAY_US)}
    await client.post(path, json=period | {"which": "all"})
    finish(workflows, ["charge"])
    await repair(client, *await dead_letters(client), action)
    assert (await client.post(path, json=period)).status_code == status
    assert (finish(workflows), finish(workflows)) == (["charge"], [])


@pytest.mark.parametrize("repaired", ["run", "step"])
@pytest.mark.parametrize(
    ("field", "edges"), [("compensates", []), ("undoes", ["b -> c: complete"])]
)
async def test_a_repaired_cleanup_is_needed_again(workflows, client, repaired, field, edges):
    nodes = {"a": call("mount"), "b": call("copy"), "c": CHARGE | {field: "a"}}
    await workflows.create(nodes, "a -> b", *edges)
    run = await workflows.start(broken=["copy", "charge"])
    if repaired == "run":
        await repair(client, *await dead_letters(client), "mark-done")
        await workflows.resume(run, broken=["copy"])
    else:
        await client.post(f"{PATH}/runs/{run['id']}/nodes/c/mark-done", json=NOTE)
        finish(workflows, ["copy"])
    assert workflows.called == ["mount", "copy", "charge"]


async def test_a_repair_after_a_compensated_step_is_repeated_with_consent(workflows, client):
    nodes = {"a": call("build"), "b": CHARGE, "c": call("drop") | {"compensates": "a"}}
    await workflows.create(nodes, "a -> b")
    run = await workflows.start(broken=["charge"])
    await repair(client, *await dead_letters(client), "mark-done")
    assert "step b was marked or repaired" in await workflows.rejection(run)
    await workflows.resume(run, force=True)
    assert workflows.called == ["build", "charge"]


async def test_a_sub_workflow_is_not_resumed_after_its_parent_was_marked(workflows, client):
    await create_inner(client, "order -> card")
    await workflows.create({"a": INNER})
    await repair(client, (await workflows.start(broken=["card"]))["id"], "mark-done")
    with pytest.raises(AssertionError, match="marked as done"):
        await resume_inner(workflows, client)


async def test_a_failed_rerun_does_not_revive_the_step_of_a_marked_workflow(workflows, client):
    await workflows.create({"a": CHARGE})
    run = await workflows.start(broken=["charge"])
    (letter,) = await dead_letters(client)
    await repair(client, run["id"], "mark-done")
    await repair(client, letter, "replay")
    assert (finish(workflows, ["charge"]), await dead_letters(client)) == (["charge"], [])
