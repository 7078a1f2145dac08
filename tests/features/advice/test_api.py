"""Tests for the recommendation and load balancing API, with a real history."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

import httpx
import pytest
from msgspec import structs

from analytics.demo import facts
from app.features.advice import analysis, ranking
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, open_api_node

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("waits_for_analysis")]

JOB = "/api/v1/jobs/demo/report-build"
ADVICE = f"{JOB}/recommendations"
RANKED = "/api/v1/recommendations"
MOVED = "0 0-13,15-23 * * *; 30 14 * * *"
OFF = "/api/v1/balance?switched_off=true"


@pytest.fixture
async def demo(api_node: ApiNode, client: httpx.AsyncClient) -> ApiNode:
    await client.post("/api/v1/demo?history=40d")
    assert api_node.history.wait_for(api_node.store.index, 60)
    return api_node


@pytest.mark.main_path
async def test_recommendation_is_returned_previewed_applied_and_rolled_back(
    demo: ApiNode, client: httpx.AsyncClient
) -> None:
    advice = (await client.get(ADVICE)).json()["data"]
    assert advice["optimal_time_slots"][0]["hour"] == facts.GOOD_HOUR
    assert advice["suggested_schedule"] == MOVED
    assert (advice["backtest"]["judged"], advice["backtest"]["holds"]) == (0, False)
    assert 0 < advice["confidence"] <= 1
    preview = (await client.get(f"{ADVICE}/preview")).json()["data"]
    assert len(preview["gone"]) == len(preview["added"]) == 30
    apply = partial(client.post, f"{ADVICE}/apply?note=agreed", headers={"Idempotency-Key": "a"})
    done = (await apply()).json()["data"]
    assert (await apply()).json()["data"]["rolled_back_by"] == done["rolled_back_by"]
    assert done["job"]["schedule"] == advice["suggested_schedule"]
    assert done["new_version"] == 2
    assert demo.history.wait_for(demo.store.index, 60)
    versions = (await client.get(f"{JOB}/versions")).json()["data"]["versions"]
    assert "agreed" in versions[0]["comment"]
    back = await client.post(done["rolled_back_by"].removeprefix("POST "))
    assert back.json()["data"]["job"]["schedule"] == "0 * * * *"


async def test_ranked_list_follows_imports_and_changes_and_is_bounded(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def ranked(query: str = "") -> dict[str, Any]:
        return dict((await client.get(RANKED + query)).json()["data"])

    assert (await ranked())["recommendations"] == []
    await client.post("/api/v1/demo?history=40d")
    assert api_node.history.wait_for(api_node.store.index, 60)
    (row,) = (await ranked())["recommendations"]
    assert row["job_name"] == facts.BEST_HOUR.name
    assert row["schedule"]["suggested"] == MOVED
    assert row["schedule"]["removed_hours"] == [facts.BAD_HOUR]
    assert row["gain"]["failures"] > 0 < row["gain"]["time_ms"]
    assert (await ranked("?namespace=default"))["recommendations"] == []
    with monkeypatch.context() as patch:
        patch.setattr(ranking, "LISTED_MAX", 0)
        assert (await ranked())["truncated"]
    done = (await client.post(f"{ADVICE}/apply")).json()["data"]
    after = await ranked()
    assert (after["recommendations"], after["truncated"]) == ([], False)
    assert [(job["job_id"], job["version"]) for job in after["applied"]] == [(row["job_id"], 2)]
    await client.patch(f"/api/v1/jobs/{row['job_id']}?comment=note", json={"schedule": MOVED})
    assert api_node.history.wait_for(api_node.store.index, 60)
    assert (await ranked())["applied"] == after["applied"]
    await client.post(done["rolled_back_by"].removeprefix("POST "))
    undone = await ranked()
    assert (undone["recommendations"], undone["applied"]) == ([row | {"version": 4}], [])


async def test_a_job_is_analyzed_alone_until_the_analysis_of_all_jobs_ends(
    demo, client, monkeypatch
):
    monkeypatch.setattr(analysis, "WAIT_S", 0)
    with demo.context.get(analysis.Analyst)._one_at_a_time:
        assert (await client.get(RANKED)).json()["data"]["truncated"]
        demo.export()
        refused = await client.post("/api/v1/sql", json={"sql": "FROM recommendations"})
        assert (refused.status_code, "still being analyzed" in refused.text) == (503, True)
        done = (await client.post(f"{ADVICE}/apply")).json()["data"]
    assert done["job"]["schedule"] == MOVED


async def test_an_analysis_from_before_an_import_is_not_shown_as_complete(
    api_node, client, monkeypatch
):
    assert not (await client.get(RANKED)).json()["data"]["truncated"]
    await client.post("/api/v1/demo?history=2d")
    assert api_node.history.wait_for(api_node.store.index, 60)
    with monkeypatch.context() as patch, api_node.context.get(analysis.Analyst)._one_at_a_time:
        patch.setattr(analysis, "WAIT_S", 0)
        assert (await client.get(RANKED)).json()["data"]["truncated"]
    assert (await client.get(RANKED)).json()["data"]["analyzed"]


async def test_a_job_whose_analysis_fails_is_named_and_affects_no_other(demo, client, monkeypatch):
    settings_of = analysis.settings_of

    def with_broken_schedule(job):
        settings = settings_of(job)
        broken = structs.replace(settings, timing=settings.timing._replace(text="never"))
        return broken if job.name == "cache-warm" else settings

    monkeypatch.setattr(analysis, "settings_of", with_broken_schedule)
    ranked = (await client.get(RANKED)).json()["data"]
    assert ranked["failed"] == ["demo/cache-warm"]
    assert [row["job_name"] for row in ranked["recommendations"]] == ["report-build"]
    advice = (await client.get("/api/v1/jobs/demo/cache-warm/recommendations")).json()["data"]
    assert "analysis of this job failed" in advice["why"]


async def test_cached_ranking_is_limited_to_the_callers_namespaces(tmp_path: Path) -> None:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        root = bearer(ADMIN)
        await client.post("/api/v1/demo?history=40d", headers=root)
        assert api_node.history.wait_for(api_node.store.index, 60)
        insider = await issue_key(client, "ann", ["viewer"], "demo")
        outsider = await issue_key(client, "eve", ["viewer"], "red")
        for headers, count in ((root, 1), (outsider, 0), (insider, 1)):
            data = (await client.get(RANKED, headers=headers)).json()["data"]
            assert len(data["recommendations"]) == count
            assert data["analyzed"] == count * len(facts.JOBS)


async def test_recommendation_without_enough_runs_cannot_be_applied(
    client: httpx.AsyncClient,
) -> None:
    job = {"name": "a", "schedule": "@hourly", "webhook": {"url": "http://127.0.0.1:9/"}}
    await client.post("/api/v1/jobs", json=job)
    url = "/api/v1/jobs/default/a/recommendations"
    response = await client.get(url)
    assert response.status_code == 200
    assert not response.json()["data"]["enough"]
    assert "not enough data" in response.json()["data"]["why"]
    assert (await client.get(f"{url}/preview")).json()["data"]["suggested"] is None
    refused = await client.post(f"{url}/apply")
    assert refused.status_code == 409
    assert "not enough data" in refused.json()["error"]["message"]


async def test_balancing_is_idempotent_and_undo_skips_edited_jobs(
    demo: ApiNode, client: httpx.AsyncClient
) -> None:
    plan = (await client.get(OFF)).json()["data"]
    assert plan["after"]["starts"] <= plan["before"]["starts"] / 2
    assert len(plan["moves"]) >= 6
    headers = {"Idempotency-Key": "thin-out"}
    body = {"switched_off": True}
    done = (await client.post("/api/v1/balance/apply", json=body, headers=headers)).json()["data"]
    assert len(done["changed"]) == len(plan["moves"])
    repeated = (await client.post("/api/v1/balance/apply", json=body, headers=headers)).json()[
        "data"
    ]
    assert repeated["batch"] == done["batch"]
    assert len(repeated["changed"]) == len(done["changed"])
    job = (await client.get(f"/api/v1/jobs/{done['changed'][0]['job']}")).json()["data"]
    assert job["version"] == 2
    await client.put(f"/api/v1/jobs/{job['id']}", json={**job, "description": "edited"})
    batch = {"batch": done["batch"]}
    undone = (await client.post("/api/v1/balance/undo", json=batch)).json()["data"]
    assert len(undone["changed"]) == len(done["changed"]) - 1
    assert undone["skipped"][0]["reason"] == "it was edited since"
    back = (await client.get(f"/api/v1/jobs/{done['changed'][1]['job']}")).json()["data"]
    assert (back["schedule"].split()[0], back["window"]) == ("0", facts.HERD_WINDOW)


async def test_job_changed_since_the_plan_is_skipped(
    demo: ApiNode, client: httpx.AsyncClient
) -> None:
    first = (await client.get(OFF)).json()["data"]["moves"][0]
    jobs = [{"id": first["job_id"], "version": 7}, {"id": "job_none"}]
    body = {"switched_off": True, "jobs": jobs}
    done = (await client.post("/api/v1/balance/apply", json=body)).json()["data"]
    assert done["changed"] == []
    assert [skipped["reason"] for skipped in done["skipped"]] == [
        "changed since the plan was made",
        "there is no such job",
    ]


@pytest.mark.parametrize(
    ("path", "body", "field"),
    [
        ("apply", {"jobs": 3}, "jobs"),
        ("apply", {"jobs": [{"version": 1}]}, "jobs.0.id"),
        ("apply", {"jobs": [{"id": "job_a", "version": "1"}]}, "jobs.0.version"),
        ("apply", {"switched_off": "yes"}, "switched_off"),
        ("apply", {"every": True}, "every"),
        ("undo", {"batch": "last"}, "batch"),
    ],
)
async def test_invalid_body_is_rejected_with_its_field(
    client: httpx.AsyncClient, path: str, body: dict[str, object], field: str
) -> None:
    refused = await client.post(f"/api/v1/balance/{path}", json=body)
    assert refused.status_code == 400
    assert refused.json()["error"]["details"][0]["field"] == field
