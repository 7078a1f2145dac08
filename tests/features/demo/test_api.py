"""Tests that the demo's synthetic history is labelled, idempotent and limited to demo jobs."""

from __future__ import annotations

import httpx
import pytest

from analytics.demo import facts
from app.features.demo.api import history_jobs
from engine.model.jobs.document import parse_job
from tests.kit.api_node import ApiNode

DEMO = "/api/v1/demo"


async def count(api_node: ApiNode, label: str) -> int:
    assert api_node.history.wait_for(api_node.store.index, 120)
    with api_node.history.cursor() as db:
        row = db.execute(
            "SELECT count(*) FROM executions WHERE node_id = ?", [f"import:{label}"]
        ).fetchone()
    return int(row[0]) if row else 0


async def test_loading_the_demo_again_does_not_duplicate_history(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    first = (await client.post(f"{DEMO}?history=3d")).json()["data"]
    past = first["history"]
    assert past["imported"] == past["executions"] == 3 * 516
    second = (await client.post(f"{DEMO}?history=4d")).json()["data"]
    assert second["created"] == 0
    assert second["history"]["label"] == past["label"]
    assert second["history"]["imported"] == 516
    assert await count(api_node, past["label"]) == 4 * 516


async def test_demo_jobs_are_disabled_and_labelled_as_synthetic(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post(f"{DEMO}?history=1d")
    jobs = (await client.get("/api/v1/jobs?tag=synthetic:true&limit=100")).json()["data"]["jobs"]
    assert {job["name"] for job in jobs} == {job.name for job in facts.JOBS}
    assert not any(job["enabled"] for job in jobs)
    assert all("SYNTHETIC" in job["description"] for job in jobs)
    assert api_node.history.wait_for(api_node.store.index, 120)
    runs = (await client.get("/api/v1/jobs/demo/report-build/executions")).json()["data"]
    assert runs["total"] == 24


@pytest.mark.slow
async def test_a_cleared_demo_leaves_no_runs_and_a_new_demo_gets_its_own(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    old = (await client.post(f"{DEMO}?history=1d")).json()["data"]["history"]
    cleared = (await client.delete(DEMO)).json()["data"]
    assert cleared["history"] == "deleted"
    assert await count(api_node, old["label"]) == 0
    new = (await client.post(f"{DEMO}?history=1d")).json()["data"]["history"]
    assert new["label"] != old["label"]
    assert new["imported"] == 516
    assert await count(api_node, new["label"]) == 516
    runs = (await client.get("/api/v1/jobs/demo/report-build/executions")).json()["data"]
    assert runs["total"] == 24


async def test_users_job_is_not_given_synthetic_history(client: httpx.AsyncClient) -> None:
    user_job = {
        "name": "ledger-sync",
        "namespace": "demo",
        "schedule": "@daily",
        "webhook": {"url": "http://127.0.0.1:9/run"},
    }
    await client.post("/api/v1/jobs", json=user_job)
    response = await client.post(f"{DEMO}?history=1d")
    assert response.status_code == 409
    assert "ledger-sync" in response.json()["error"]["message"]
    assert (await client.post(DEMO)).status_code == 201


@pytest.mark.parametrize("length", ["0", "1h", "91d", "long", ""])
async def test_invalid_history_length_is_rejected_before_anything_is_created(
    client: httpx.AsyncClient, length: str
) -> None:
    response = await client.post(f"{DEMO}?history={length}")
    assert response.status_code == 400
    assert response.json()["error"]["details"][0]["field"] == "history"
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 0


def test_every_job_of_the_history_is_a_valid_document() -> None:
    for document in history_jobs("http://127.0.0.1:8080"):
        spec, enabled = parse_job(document)
        assert not enabled
        assert spec.tags["chronos-demo"] == "true"
