"""Tests that a resume reuses a step only if it would be given the same values."""

import re

import pytest

from engine.model.jobs.document import parse_job
from engine.model.workflows.workflow_document import as_job
from engine.model.workflows.workflow_warnings import workflow_warnings
from tests.kit.features.workflows import PATH, Workflows, call, delete_run, response_data

CHAIN = {name: call(name) for name in ("extract", "build", "check")}
EDGES = ["extract -> build", "build -> check"]
DAY_AND_PATH = {"day": "1", "path": "raw${{ inputs.day }}", "file": "${{ inputs.path }}.csv"}


@pytest.fixture
def workflows(api_node, client):
    return Workflows(api_node, client)


async def edit(client, **patch):
    await response_data(client.patch(PATH, json=patch))


async def preview(client, run, **body):
    return await response_data(client.post(f"{PATH}/runs/{run['id']}/resume-preview", json=body))


async def test_a_step_after_an_inserted_step_runs_again_as_previewed(workflows, client):
    await workflows.create(CHAIN | {"page": call("page")}, *EDGES, "build -> page: failure")
    run = await workflows.start(broken=["check"])
    edges = ["extract -> dedupe", "dedupe -> build", "build -> check", "build -> page: failure"]
    await edit(client, nodes={"dedupe": call("dedupe")}, edges=edges)
    planned = await preview(client, run)
    assert [tuple(step.values()) for step in planned["steps"]] == [
        ("extract", "reuse", "it has succeeded"),
        ("dedupe", "run", "it is new"),
        ("build", "run", "the steps before it have changed"),
        ("check", "run", "it did not succeed"),
        ("page", "skip", "its branch is not taken if the other steps succeed"),
    ]
    assert planned["risks"] == []
    await workflows.resume(run)
    assert workflows.called == ["dedupe", "build", "check"]


@pytest.mark.parametrize(
    ("change", "reuse", "called"),
    [
        (call("rebuild"), [], ["rebuild", "check"]),
        (call("rebuild"), ["build"], ["check"]),
        ({"timeout": "1h", "name": "Build", "position": {"x": 1, "y": 2}}, [], ["check"]),
    ],
)
async def test_an_edit_of_its_request_repeats_a_step(workflows, client, change, reuse, called):
    await workflows.create(CHAIN, *EDGES)
    run = await workflows.start(broken=["check"])
    await edit(client, nodes={"build": change})
    await workflows.resume(run, reuse=reuse)
    assert workflows.called == called


@pytest.mark.parametrize(
    "body", [{"reuse": ["check"]}, {"reuse": ["build"], "from": ["extract"]}, {"reuse": [[]]}]
)
async def test_a_step_that_cannot_be_reused_is_refused(workflows, client, body):
    await workflows.create(CHAIN, *EDGES)
    run = await workflows.start(broken=["check"])
    assert (await client.post(f"{PATH}/runs/{run['id']}/restart", json=body)).status_code == 400


@pytest.mark.parametrize(
    "patch",
    [
        {"nodes": {"pay": None, "charge": call("pay2")}, "edges": ["charge -> mail"]},
        {"nodes": {"pay": call("pay2")}},
        {"nodes": {"pay": call("pay2")}, "guarantee": "at_least_once"},
    ],
)
async def test_a_renamed_or_edited_payment_needs_consent(workflows, client, patch):
    nodes = {"pay": call("pay"), "mail": call("mail")}
    await workflows.create(nodes, "pay -> mail", guarantee="at_most_once")
    run = await workflows.start(broken=["mail"])
    await edit(client, **patch)
    (risk,) = (await preview(client, run))["risks"]
    assert "step pay is at_most_once" in risk
    assert risk in await workflows.rejection(run)
    await workflows.resume(run, force=True)
    assert workflows.called == ["pay2", "mail"]


async def test_a_step_stays_undone_when_its_compensation_is_removed(workflows, client):
    await workflows.create(CHAIN | {"drop": call("drop", compensates="build")}, *EDGES)
    run = await workflows.start(broken=["check"])
    await edit(client, nodes={"drop": None})
    await workflows.resume(run)
    assert workflows.called == ["build", "check"]


@pytest.mark.slow
@pytest.mark.parametrize("is_deleted", [False, True])
@pytest.mark.parametrize(("given", "called"), [({}, ["raw2.csv"]), ({"path": "own"}, [])])
async def test_computed_defaults_follow_a_changed_input(
    workflows, api_node, given, called, is_deleted
):
    await workflows.create(
        CHAIN | {"build": call("${{ inputs.file }}")}, *EDGES, inputs=DAY_AND_PATH
    )
    first = await workflows.start(broken=["check"], inputs=given)
    run = await workflows.resume(first, broken=["check"])
    if is_deleted:
        delete_run(api_node, first["id"])
    await workflows.resume(run, inputs={"day": "2"})
    assert workflows.called == [*called, "check"]


async def test_a_condition_sees_a_changed_input_through_a_variable(workflows):
    nodes = {name: call(name) for name in ("full", "inc")}
    nodes["mode"] = {"type": "condition", "config": {"expression": "variables.m == 'full'"}}
    fields = {"inputs": {"mode": "full"}, "variables": {"m": "${{ inputs.mode }}"}}
    await workflows.create(nodes, "mode -> full: true", "mode -> inc: false", **fields)
    await workflows.resume(await workflows.start(broken=["full"]), inputs={"mode": "inc"})
    assert workflows.called == ["inc"]


async def test_a_longer_list_runs_only_its_new_entries_and_the_steps_after_it(workflows):
    fan = call("${{ item }}", each="inputs.items")
    await workflows.create(CHAIN | {"extract": fan}, *EDGES, inputs={"items": ["a"]})
    await workflows.resume(await workflows.start(broken=["check"]), inputs={"items": ["b", "a"]})
    assert workflows.called == ["b", "build", "check"]


async def test_a_step_that_read_a_failure_runs_again(workflows):
    tell = call("tell-${{ steps.a.status }}", condition="any_success")
    nodes = {name: call(name) for name in "az"} | {"b": call("b", recovers=False), "tell": tell}
    await workflows.create(nodes, "a -> b: failure", "a -> tell", "b -> tell", "tell -> z")
    await workflows.resume(await workflows.start(broken="az"))
    assert workflows.called == ["a", "tell-success", "z"]


@pytest.mark.parametrize("folder", ["run.id", "variables.folder", "run.work_id"])
async def test_steps_that_share_a_folder_agree_on_its_name(workflows, folder):
    nodes = CHAIN | {name: call(name + "-${{ " + folder + " }}") for name in ("extract", "check")}
    saved = await workflows.create(nodes, *EDGES, variables={"folder": "${{ run.id }}"})
    is_stable = folder == "run.work_id"
    assert ("use run.work_id" in saved.headers.get("X-Chronos-Warnings", "")) is not is_stable
    run = await workflows.start(broken=["build"])
    first = workflows.called
    await workflows.resume(run)
    assert re.fullmatch(r"check-\w+", workflows.called[-1])
    assert workflows.called[-1].replace("check", "extract") in first + workflows.called
    assert len(workflows.called) == (2 if is_stable else 3)


async def test_a_step_that_shares_the_run_id_with_no_other_is_reused(workflows):
    await workflows.create(CHAIN | {"extract": call("${{ run.id }}")}, *EDGES)
    await workflows.resume(await workflows.start(broken=["check"]))
    assert workflows.called == ["check"]


async def test_a_rerun_of_a_job_keeps_the_work_id(workflows, client):
    job = {"name": "a", "schedule": "@manually", "webhook": {"url": "http://h/${{ run.work_id }}"}}
    await response_data(client.post("/api/v1/jobs", json=job), 201)
    for _ in range(2):
        await client.post("/api/v1/jobs/default/a/trigger")
        (run,) = workflows.api_node.store.view.open_executions()
        workflows.finish()
    assert (await client.get(f"/api/v1/executions/{run.id}")).is_success
    assert (await client.post(f"/api/v1/executions/{run.id}/replay")).is_success
    workflows.finish()
    other, first, repeated = workflows.called
    assert other != first == repeated


async def test_a_preview_does_not_confirm_a_guess_of_a_sensitive_input(workflows, client, api_node):
    api_node.store.view.cipher = api_node.keyring
    inputs = [{"name": "pin", "type": "string", "sensitive": True}]
    await workflows.create(CHAIN | {"build": call("${{ inputs.pin }}/b")}, *EDGES, inputs=inputs)
    run = await workflows.start(broken=["check"], inputs={"pin": "1234"})
    right = await preview(client, run, inputs={"pin": "1234"})
    assert right == await preview(client, run, inputs={"pin": "9999"})
    await workflows.resume(run, inputs={"pin": "1234"})
    assert workflows.called == ["check"]


@pytest.mark.parametrize(("step", "is_warned"), [({}, True), ({"timeout": "5m"}, False)])
def test_a_script_that_does_not_get_the_workflows_timeout_produces_a_warning(step, is_warned):
    nodes = {"a": {"type": "script", "config": {"run": "mkdir ${{ run.work_id }}"}, **step}}
    spec, _ = parse_job(as_job({"name": "long", "timeout": "48h", "nodes": nodes}))
    assert [problem.field for problem in workflow_warnings(spec)] == ["nodes.a.timeout"] * is_warned


async def test_an_edited_step_is_repeated_when_another_is_marked(workflows, client):
    await workflows.create(CHAIN, *EDGES)
    run = await workflows.start(broken=["build"])
    await edit(client, nodes={"extract": call("extract-anew")})
    workflows.broken, workflows.called = set(), []
    path = f"{PATH}/runs/{run['id']}/nodes/build/skip"
    await response_data(client.post(path, json={"note": "not needed"}))
    workflows.finish()
    assert workflows.called == ["extract-anew", "check"]
