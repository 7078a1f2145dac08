"""Tests for workflows over REST: defining, running, restarting and approving them."""

from __future__ import annotations

from pathlib import Path

import httpx
import pytest

from engine.model.jobs.canary import CanaryRule
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.features.workers import W1, claim, join, run_report, token
from tests.kit.features.workflows import NIGHTLY, FakeLeader, response_data

RETRIES = {"max_attempts": 1}


@pytest.fixture
def leader(api_node: ApiNode) -> FakeLeader:
    return FakeLeader(api_node)


async def test_a_failed_workflow_is_restarted_and_approved(
    client: httpx.AsyncClient, leader: FakeLeader
) -> None:
    path = "/api/v1/workflows"
    created = await response_data(client.post(path, json=NIGHTLY), 201)
    assert created["kind"] == "workflow"
    assert created["schedule"] == "@manually"
    assert created["next_run"] is None
    assert created["edges"][0] == {
        "source_node": "extract",
        "target_node": "load",
        "condition": "success",
    }
    assert created["nodes"]["publish"] == NIGHTLY["nodes"]["publish"]

    leader.broken = {"load"}
    run = await response_data(
        client.post(f"{path}/default/nightly/trigger", json={"inputs": {"day": "Mon"}}), 202
    )
    assert run["inputs"] == {"day": "Mon"}
    leader.finish()
    runs_path = f"{path}/{created['id']}/runs"
    broke = await response_data(client.get(f"{runs_path}/{run['id']}"))
    assert broke["status"] == "failed"
    assert "load: 2 of 2 failed" in broke["error"]
    states = {name: state["status"] for name, state in broke["node_states"].items()}
    assert states == {
        "extract": "success",
        "load": "failed",
        "sign": "skipped",
        "publish": "skipped",
    }
    extract = broke["node_states"]["extract"]
    assert extract["output"] == [1, 2]
    step = await response_data(client.get(f"/api/v1/executions/{extract['execution_id']}"))
    assert step["job_name"] == "nightly.extract"
    assert step["step_of"] == {"run_id": run["id"], "step": "extract"}
    assert broke["node_states"]["load"]["items"] == {
        "total": 2,
        "running": 0,
        "failed": 2,
        "succeeded": 0,
    }

    leader.broken.clear()
    leader.called.clear()
    restarted = await response_data(
        client.post(f"{runs_path}/{run['id']}/restart", json={"inputs": {"day": "Tue"}}), 202
    )
    leader.finish()
    assert leader.called == ["extract", "load", "load"]
    waits = await response_data(client.get(f"{runs_path}/{restarted['id']}"))
    assert waits["replay_of"] == run["id"]
    assert waits["node_states"]["sign"]["status"] == "waiting"
    approval_path = f"{runs_path}/{restarted['id']}/nodes/sign"
    await response_data(client.post(f"{approval_path}/approve", json={"note": "looks good"}))
    assert (await client.post(f"{approval_path}/approve")).status_code == 409
    leader.finish()
    ended = await response_data(client.get(f"{runs_path}/{restarted['id']}"))
    assert ended["status"] == "success"
    assert ended["node_states"]["sign"]["output"] == "looks good"
    runs = await response_data(client.get(runs_path))
    assert [item["status"] for item in runs["runs"]] == ["success", "failed"]
    assert runs["total"] == 2
    replay = f"/api/v1/jobs/{created['id']}/executions/{run['id']}/replay"
    refused = await client.post(replay, json={"change": {"body": "x"}})
    assert (refused.status_code, "is not supported for a workflow" in refused.text) == (400, True)


async def test_join_steps_on_the_taken_branch_succeed(
    client: httpx.AsyncClient, leader: FakeLeader
) -> None:
    nodes = {name: {"type": "join"} for name in ("begin", "yes", "no", "end")}
    nodes["ask"] = {"type": "condition", "config": {"expression": "1 > 0"}}
    edges = ["begin -> ask", "ask -> yes: true", "ask -> no: false", "yes -> end", "no -> end"]
    document = {"name": "a", "nodes": nodes, "edges": edges}
    created = await response_data(client.post("/api/v1/workflows", json=document), 201)
    path = f"/api/v1/workflows/{created['id']}"
    run = await response_data(client.post(f"{path}/trigger"), 202)
    leader.finish()
    states = (await response_data(client.get(f"{path}/runs/{run['id']}")))["node_states"]
    assert {name for name, state in states.items() if state["status"] == "success"} == {
        *("begin", "ask", "yes", "end")
    }


async def test_steps_after_a_failed_step_are_skipped_with_a_reason(
    client: httpx.AsyncClient, leader: FakeLeader
) -> None:
    http = {"type": "http", "config": {"url": "http://h/"}, "retry_policy": RETRIES}
    nodes = {"good": http, "bad": http, "then": http, "end": {"type": "join"}}
    edges = ["bad -> then", "then -> end", "good -> end"]
    document = {"name": "a", "nodes": nodes, "edges": edges}
    created = await response_data(client.post("/api/v1/workflows", json=document), 201)
    path = f"/api/v1/workflows/{created['id']}"
    leader.broken = {"bad"}
    run = await response_data(client.post(f"{path}/trigger"), 202)
    leader.finish()
    states = (await response_data(client.get(f"{path}/runs/{run['id']}")))["node_states"]
    assert {name: (state["status"], state["error"]) for name, state in states.items()} == {
        "good": ("success", ""),
        "bad": ("failed", "its attempt failed, the last with: HTTP 400"),
        "then": ("skipped", "bad failed"),
        "end": ("skipped", "bad failed"),
    }


async def test_a_run_is_not_found_under_another_workflow(
    client: httpx.AsyncClient, leader: FakeLeader
) -> None:
    join = {"nodes": {"a": {"type": "join"}}}
    created = await response_data(client.post("/api/v1/workflows", json={"name": "a", **join}), 201)
    other = await response_data(client.post("/api/v1/workflows", json={"name": "b", **join}), 201)
    job = {"name": "c", "schedule": "@daily", "webhook": {"url": "http://h/"}}
    plain = await response_data(client.post("/api/v1/jobs", json=job), 201)
    for kind, owner in (("workflows", other), ("jobs", plain)):
        run = await response_data(client.post(f"/api/v1/{kind}/{owner['id']}/trigger"), 202)
        path = f"/api/v1/workflows/{created['id']}/runs/{run['id']}"
        for request in (
            client.get(path),
            client.post(f"{path}/cancel"),
            client.post(f"{path}/restart"),
            client.post(f"{path}/nodes/a/approve"),
        ):
            assert (await request).status_code == 404
        leader.finish()
        assert (await client.get(path)).status_code == 404


async def test_a_run_can_be_restarted_from_any_step(
    client: httpx.AsyncClient, leader: FakeLeader
) -> None:
    http = {"type": "http", "config": {"url": "http://h/"}}
    document = {
        "name": "a",
        "nodes": dict.fromkeys(("one", "two", "three", "side"), http),
        "edges": ["one -> two", "two -> three"],
    }
    created = await response_data(client.post("/api/v1/workflows", json=document), 201)
    path = f"/api/v1/workflows/{created['id']}"
    run = await response_data(client.post(f"{path}/trigger"), 202)
    leader.finish()
    leader.called.clear()
    restart = f"{path}/runs/{run['id']}/restart"
    await response_data(client.post(restart, json={"from": ["two"]}), 202)
    leader.finish()
    assert leader.called == ["two", "three"]
    refused = await client.post(restart, json={"from": ["tow"]})
    assert refused.status_code == 400
    assert "did you mean two?" in refused.text


async def test_a_workflow_is_patched_and_deleted(client: httpx.AsyncClient) -> None:
    created = await response_data(client.post("/api/v1/workflows", json=NIGHTLY), 201)
    path = f"/api/v1/workflows/{created['id']}"
    patch = {"schedule": "0 2 * * *", "nodes": {"publish": {"timeout": "1m"}}}
    changed = await response_data(client.patch(path, json=patch))
    assert changed["nodes"]["publish"]["timeout"] == "1m"
    assert changed["nodes"]["extract"] == created["nodes"]["extract"]
    assert changed["version"] == 2
    same = await response_data(client.put(path, json=changed))
    assert same["version"] == 2
    listed = await response_data(client.get("/api/v1/workflows?q=night"))
    assert [workflow["id"] for workflow in listed["workflows"]] == [created["id"]]
    step = await response_data(client.get(f"/api/v1/jobs/{created['id']}.publish"))
    assert step["webhook"]["url"] == "http://h/publish"
    assert step["name"] == "nightly.publish"
    assert (await response_data(client.get("/api/v1/jobs/default/nightly.publish")))["id"] == step[
        "id"
    ]
    refused = await client.post(f"/api/v1/jobs/{step['id']}/trigger")
    assert (refused.status_code, "is a step of a workflow" in refused.text) == (409, True)
    await response_data(client.delete(path))
    assert (await client.get(path)).status_code == 404


async def test_a_plan_uses_past_step_durations(
    client: httpx.AsyncClient, leader: FakeLeader, api_node: ApiNode
) -> None:
    waits = {"type": "delay", "config": {"duration": "2h"}}
    later = {"nodes": {**NIGHTLY["nodes"], "wait": waits}, "schedule": "0 2 * * *"}
    document = NIGHTLY | later | {"edges": [*NIGHTLY["edges"], {"load -> wait": "complete"}]}
    path = "/api/v1/workflows/plan"
    new = await response_data(client.post(path, json=document, params={"by": "06:00"}))
    assert new["unknown"] == ["extract", "load", "sign", "publish"]
    assert new["critical"][-1] == "wait"
    assert new["begins"].endswith("T02:00:00Z")
    assert new["ends"].endswith("T04:00:00Z")
    assert new["quicker"]["late_ms"] == 0
    created = await response_data(client.post("/api/v1/workflows", json=NIGHTLY), 201)
    run = await response_data(client.post(f"/api/v1/workflows/{created['id']}/trigger"), 202)
    leader.finish()
    await response_data(
        client.post(f"/api/v1/workflows/{created['id']}/runs/{run['id']}/nodes/sign/approve")
    )
    leader.finish()
    assert api_node.history.wait_for(api_node.store.view.applied_index, 60)
    plan = await response_data(client.post(path, json=document, params={"by": "03:30"}))
    assert plan["unknown"] == []
    assert plan["steps"]["extract"]["usual_ms"] is not None
    assert plan["quicker"]["late_ms"] >= 30 * 60_000
    assert plan["quicker"]["share"] is None, "nobody quickens a delay"
    assert (await client.post(path, json=document, params={"by": "late"})).status_code == 400
    assert (await client.post(path, json={"name": "a"})).status_code == 400


async def test_validation_errors_name_their_step(client: httpx.AsyncClient) -> None:
    bad = {"name": "a", "nodes": {"x": {"type": "http", "config": {"url": "nowhere"}}}}
    refused = await client.post("/api/v1/workflows", json=bad)
    assert refused.status_code == 400
    assert "nodes.x.config.url" in refused.text
    assert "dispatch" not in refused.text


async def test_a_plain_job_accepts_inputs_only_if_it_uses_them(
    client: httpx.AsyncClient, api_node: ApiNode
) -> None:
    job = {"name": "a", "schedule": "@daily", "webhook": {"url": "http://h/${{ inputs.day }}"}}
    created = await response_data(client.post("/api/v1/jobs", json=job), 201)
    path = f"/api/v1/jobs/{created['id']}/trigger"
    run = await response_data(client.post(path, json={"inputs": {"day": "Mon"}}), 202)
    FakeLeader(api_node).advance()
    execution = api_node.store.view.execution(run["id"])
    assert execution is not None
    assert execution.change is not None
    assert execution.change.url == "http://h/Mon"
    job |= {"name": "b", "webhook": {"url": "http://h/"}}
    other = await response_data(client.post("/api/v1/jobs", json=job), 201)
    refused = await client.post(f"/api/v1/jobs/{other['id']}/trigger", json={"inputs": {"day": 1}})
    assert (refused.status_code, "are not read by this job" in refused.text) == (400, True)


async def test_writing_running_and_approving_require_permissions(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        leader = FakeLeader(api_node)
        sign = {"type": "approval", "config": {"approvers": ["key:boss"]}}
        document = {"name": "a", "namespace": "mine", "nodes": {"sign": sign}}
        viewer = await issue_key(client, "viewer", ["viewer"], "mine")
        developer = await issue_key(client, "developer", ["developer"], "mine")
        operator = await issue_key(client, "operator", ["operator"], "mine")
        boss = await issue_key(client, "boss", ["operator"], "mine")
        refused = await client.post("/api/v1/workflows", json=document, headers=viewer)
        assert refused.status_code == 403
        created = await response_data(
            client.post("/api/v1/workflows", json=document, headers=developer), 201
        )
        other = {"type": "job", "config": {"job": "theirs/a"}}
        reaching = document | {"name": "b", "nodes": {"x": other}}
        refused = await client.post("/api/v1/workflows", json=reaching, headers=developer)
        assert (refused.status_code, "job:trigger" in refused.text) == (403, True)
        path = f"/api/v1/workflows/{created['id']}"
        run = await response_data(client.post(f"{path}/trigger", headers=developer), 202)
        leader.finish()
        approve = f"{path}/runs/{run['id']}/nodes/sign/approve"
        assert (await client.post(approve, headers=developer)).status_code == 403
        refused = await client.post(approve, headers=operator)
        assert (refused.status_code, "approved by key:boss" in refused.text) == (403, True)
        await response_data(client.post(approve, headers=boss))
        leader.finish()
        ended = await response_data(client.get(f"{path}/runs/{run['id']}", headers=viewer))
        assert ended["status"] == "success"
        assert (await client.get(path, headers=bearer(ADMIN))).status_code == 200


async def test_a_canary_version_runs_its_own_steps(
    leader: FakeLeader, client: httpx.AsyncClient
) -> None:
    step = {"type": "http", "config": {"url": "http://h/step"}}
    workflow = {"name": "nightly", "nodes": {"old": step}, "edges": []}
    await response_data(client.post("/api/v1/workflows", json=workflow), 201)
    await leader.api_node.gate.jobs.update(
        "default/nightly",
        {
            "name": "nightly",
            "schedule": "@manually",
            "dispatch": {"type": "workflow", "workflow": {"nodes": {"new": step}}},
        },
        actor="ann",
        request_id="try",
        canary=CanaryRule(steps=(50,)),
    )
    for version in (2, 1):
        url = "/api/v1/jobs/default/nightly/trigger"
        await response_data(client.post(url, params={"version": version}), 202)
        leader.finish()
    assert leader.called == ["new", "old"]


@pytest.mark.parametrize("depth", [300, 1_500])
async def test_a_deeply_nested_response_fails_only_the_step_that_uses_it(
    client: httpx.AsyncClient, leader: FakeLeader, depth: int
) -> None:
    nodes = {
        "a": {"type": "http", "config": {"url": "http://h/deep"}},
        "b": {"type": "http", "config": {"url": "http://h/b?s=${{ steps.a.output }}"}},
        "c": {"type": "http", "config": {"url": "http://h/c"}},
        "sign": {"type": "approval", "config": {"message": "Continue?"}},
    }
    workflow = {"name": "nightly", "nodes": nodes, "edges": ["a -> b", "a -> c", "c -> sign"]}
    await response_data(client.post("/api/v1/workflows", json=workflow), 201)
    leader.responses["a"] = deep = "[" * depth + "]" * depth
    run = await response_data(client.post("/api/v1/workflows/default/nightly/trigger"), 202)
    leader.finish()

    path = f"/api/v1/workflows/default/nightly/runs/{run['id']}"
    steps = (await response_data(client.get(path)))["node_states"]
    assert leader.called == ["a", "c"]
    assert (steps["a"]["status"], steps["a"]["output"]) == ("success", deep)
    assert steps["b"]["status"] == "failed"
    assert steps["b"]["error"] == "the output of step a is nested more than 200 levels deep"
    assert (await client.post(f"{path}/cancel")).is_success
    assert (await response_data(client.get(path)))["status"] == "cancelled"


@pytest.mark.slow
async def test_a_restart_does_not_pass_on_a_truncated_response(client, leader) -> None:
    def nodes(url):
        urls = {"a": "http://h/a", "b": url}
        return {name: {"type": "http", "config": {"url": url}} for name, url in urls.items()}

    path = "/api/v1/workflows/default/nightly"
    workflow = {"name": "nightly", "nodes": nodes("http://h/b"), "edges": ["a -> b"]}
    await response_data(client.post("/api/v1/workflows", json=workflow), 201)
    leader.responses["a"], leader.broken = "1\n[12538 characters left out]\n6000", {"b"}
    run = await response_data(client.post(f"{path}/trigger"), 202)
    leader.finish()
    await response_data(client.patch(path, json={"nodes": nodes("http://h/${{ steps.a.output }}")}))
    restarted = await response_data(client.post(f"{path}/runs/{run['id']}/restart"), 202)
    leader.finish()
    steps = (await response_data(client.get(f"{path}/runs/{restarted['id']}")))["node_states"]
    assert steps["b"]["error"].startswith(
        "the output of step a was truncated or redacted in the earlier run"
    )


async def test_a_worker_reports_the_output_of_a_step(client, leader) -> None:
    ran = {"output": "warning\nready\n", "step_output": "ready"}
    nodes = {
        "a": {"type": "script", "config": {"run": "check", "labels": {"host": "db1"}}},
        "b": {"type": "transform", "config": {"output": "${{ steps.a.output }}"}},
    }
    path = "/api/v1/workflows/default/nightly"
    workflow = {"name": "nightly", "nodes": nodes, "edges": ["a -> b"]}
    await response_data(client.post("/api/v1/workflows", json=workflow), 201)
    run = await response_data(client.post(f"{path}/trigger"), 202)
    leader.finish()
    await join(client)
    (order,) = (await claim(client))["orders"]
    assert order["captures_output"]
    await response_data(
        client.post(f"{W1}/report", json={"ended": [run_report(order["execution_id"], **ran)]})
    )
    leader.finish()
    step = (await response_data(client.get(f"{path}/runs/{run['id']}")))["node_states"]["b"]
    assert step["output"] == "ready"


async def test_a_completion_callback_passes_on_its_full_output(api_node, client, leader) -> None:
    await api_node.keyring.ready()
    nodes = {
        "a": {"type": "http", "config": {"url": "http://h/a", "accepted": {"timeout": "1h"}}},
        "b": {"type": "transform", "config": {"output": "${{ size(steps.a.output) }}"}},
    }
    path = "/api/v1/workflows/default/nightly"
    workflow = {"name": "nightly", "nodes": nodes, "edges": ["a -> b"]}
    await response_data(client.post("/api/v1/workflows", json=workflow), 201)
    run = await response_data(client.post(f"{path}/trigger"), 202)
    api_node.begin(run["id"])
    store = api_node.store
    store.apply(leader.due.plan(store.now_us(), epoch=store.view.epoch, policies=None))
    step = store.view.flow(run["id"]).steps["a"].execution
    callback, headers = f"/api/v1/executions/{step}", token(api_node, step)
    await response_data(client.post(f"{callback}/log", content="half done", headers=headers))
    await response_data(
        client.post(f"{callback}/complete", content=str([1] * 9_000), headers=headers)
    )
    leader.finish()
    steps = (await response_data(client.get(f"{path}/runs/{run['id']}")))["node_states"]
    assert steps["b"]["output"] == 9_000


@pytest.mark.slow
async def test_listed_steps_have_the_same_states_as_in_each_run(
    client: httpx.AsyncClient, leader: FakeLeader, monkeypatch: pytest.MonkeyPatch
) -> None:
    nodes = NIGHTLY["nodes"] | {"sign": {"type": "condition", "config": {"expression": "true"}}}
    edges = ["extract -> load", "load -> sign", "sign -> publish: true"]
    document = NIGHTLY | {"nodes": nodes, "edges": edges}
    created = await response_data(client.post("/api/v1/workflows", json=document), 201)
    path = f"/api/v1/workflows/{created['id']}"
    leader.broken.add("load")
    failed = await response_data(client.post(f"{path}/trigger"), 202)
    leader.finish()
    leader.broken.clear()
    await response_data(client.post(f"{path}/runs/{failed['id']}/restart"), 202)
    leader.finish()
    await response_data(client.post(f"{path}/trigger"), 202)
    leader.step()

    runs = (await response_data(client.get(f"{path}/runs?steps=true")))["runs"]
    assert sorted(run["status"] for run in runs) == ["failed", "running", "success"]
    for run in runs:
        states = (await response_data(client.get(f"{path}/runs/{run['id']}")))["node_states"]
        for state in states.values():
            state.pop("output", None)
            state.pop("attempts", None)
        assert run["node_states"] == states

    monkeypatch.setattr("app.features.workflows.grid.RESULTS_MAX", 1)
    runs = (await response_data(client.get(f"{path}/runs?steps=true")))["runs"]
    assert ["node_states" in run for run in runs] == [True, True, False]
