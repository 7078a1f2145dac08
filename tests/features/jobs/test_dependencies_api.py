"""Tests for job dependencies over REST."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest

from engine.state.messages.executions import Fire, StartExecutions
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.features.quotas import job, post_ok

Pair = tuple[ApiNode, httpx.AsyncClient]


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[Pair]:
    async with scratch_api_node(tmp_path) as opened:
        yield opened


async def dependencies_of(client: httpx.AsyncClient, name: str) -> list[str]:
    dependencies = (await client.get(f"/api/v1/jobs/default%2F{name}")).json()["data"][
        "dependencies"
    ]
    return list(dependencies["depends_on"]) if dependencies else []


async def test_runs_and_jobs_report_their_dependencies_and_dependents(pair: Pair) -> None:
    api_node, client = pair
    report = job("report", dependencies=["extract"], enabled=True)
    ids = (await post_ok(client, "jobs/batch", {"jobs": [report, job("extract", enabled=True)]}))[
        "ids"
    ]
    extract = (await client.get(f"/api/v1/jobs/{ids[1]}")).json()["data"]
    assert extract["waited_for_by"] == ["default/report"]
    view = api_node.store.view
    fires = tuple(Fire(job_id, 1, view.next_us(job_id) or 0, None) for job_id in ids)
    (run,) = api_node.store.apply(StartExecutions(epoch=view.epoch, fires=fires)).value
    (waiting,) = view.open_executions(ids[0])
    execution = (await client.get(f"/api/v1/executions/{waiting.id}")).json()["data"]
    fire_time = extract["next_run"]
    assert (execution["status"], execution["reason"]) == (
        "pending",
        f"waits for default/extract of {fire_time}",
    )
    explanation = (await client.get(f"/api/v1/jobs/{ids[0]}/why", params={"at": fire_time})).json()[
        "data"
    ]
    assert f"Waits for default/extract of {fire_time}, until " in explanation["summary"]
    api_node.finish(run)
    api_node.begin(waiting.id)
    assert view.open_executions(ids[0])[0].started_us


async def explain_next_fire(client: httpx.AsyncClient, ref: str, **options):
    at = (await client.get(f"/api/v1/jobs/{ref}", **options)).json()["data"]["next_run"]
    response = await client.get(f"/api/v1/jobs/{ref}/why", params={"at": at}, **options)
    return response.json()["data"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("condition", "verdict"), [("all_success", "skipped"), ("all_complete", "planned")]
)
async def test_a_future_fire_time_is_explained_with_its_dependencies(pair, condition, verdict):
    _, client = pair
    dependencies = {"depends_on": ["extract"], "condition": condition}
    jobs = [job("extract", enabled=True), job("report", dependencies=dependencies, enabled=True)]
    await post_ok(client, "jobs/apply", {"jobs": jobs})
    before = await explain_next_fire(client, "default/report")
    assert before["summary"] == "Will run if its dependencies (default/extract) are met"
    await post_ok(client, "pauses", {"scope": "job:default/extract"})
    paused = await explain_next_fire(client, "default/report")
    assert paused["verdict"] == verdict
    assert ("will not run (paused by" in paused["summary"]) == (verdict == "skipped")
    await post_ok(client, "jobs/default/extract/disable", {})
    after = await explain_next_fire(client, "default/report")
    assert after["verdict"] == verdict
    assert ("the job is disabled" in after["summary"]) == (verdict == "skipped")


async def test_an_explanation_does_not_reveal_the_state_of_a_hidden_dependency(tmp_path):
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        root = bearer(ADMIN)
        await post_ok(client, "jobs", job("close", namespace="theirs", enabled=False), headers=root)
        report = job("report", namespace="mine", dependencies=["theirs/close"], enabled=True)
        await post_ok(client, "jobs", report, headers=root)
        key = await issue_key(client, "dev", ["developer"], "mine")
        full = await explain_next_fire(client, "mine/report", headers=root)
        assert full["summary"].startswith("Will not run: dependencies: theirs/close")
        limited = await explain_next_fire(client, "mine/report", headers=key)
        assert limited["summary"] == "Will run if its dependencies (theirs/close) are met"


async def test_jobs_are_applied_in_any_order_and_cycles_are_rejected(pair: Pair) -> None:
    _, client = pair
    chain = [job("a", dependencies="b"), job("b", dependencies="c"), job("c")]
    await post_ok(client, "jobs/apply", {"jobs": chain})
    circle = [job("c", dependencies="d"), job("d", dependencies=["a"])]
    refused = await client.post("/api/v1/jobs/apply", json={"jobs": circle})
    assert (refused.status_code, "wait for each other for ever" in refused.text) == (400, True)
    assert (await client.get("/api/v1/jobs/default%2Fd")).status_code == 404
    turned = [job("a"), job("b", dependencies="a"), job("c", dependencies="b")]
    await post_ok(client, "jobs/apply", {"jobs": turned})
    assert [await dependencies_of(client, name) for name in "abc"] == [[], ["a"], ["b"]]


async def test_a_dependency_can_be_deleted_only_with_its_dependents(pair: Pair) -> None:
    _, client = pair
    await post_ok(client, "jobs/apply", {"jobs": [job("a"), job("b", dependencies="a")]})
    refused = await client.delete("/api/v1/jobs/default%2Fa")
    assert (refused.status_code, "default/b waits for a" in refused.text) == (409, True)
    done = await post_ok(client, "bulk", {"do": "delete", "jobs": ["default/a", "default/b"]})
    assert (len(done["changed"]), done["skipped"]) == (2, [])


async def test_a_dependency_in_another_namespace_requires_read_permission(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        root = bearer(ADMIN)
        await post_ok(client, "jobs", job("close", namespace="theirs"), headers=root)
        key = await issue_key(client, "dev", ["developer"], "mine")
        dependent = job("report", namespace="mine", dependencies=["theirs/close"])
        refused = await client.post("/api/v1/jobs", json=dependent, headers=key)
        assert (refused.status_code, "execution:read" in refused.text) == (403, True)
        await post_ok(client, "jobs", dependent, headers=root)
        stored = (await client.get("/api/v1/jobs/mine%2Freport", headers=key)).json()["data"]
        assert stored["dependencies"]["depends_on"] == ["theirs/close"]
