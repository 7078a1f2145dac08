"""Tests for a job's `region_config` over REST."""

from __future__ import annotations

from pathlib import Path

from engine.model.workflows.workflow import step_job
from tests.kit.api_node import scratch_api_node
from tests.kit.features.quotas import job, post_ok

REGION_CONFIG = {"data_residency": ["DE", "FR"], "routing": "fixed", "regions": ["frankfurt"]}


async def test_data_residency_countries_are_normalized_and_validated(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path) as (_, client):
        config = REGION_CONFIG | {"data_residency": ["de", "France"]}
        await post_ok(client, "jobs", job("close", region_config=config))
        stored = (await client.get("/api/v1/jobs/default%2Fclose")).json()["data"]
        assert stored["region_config"] == REGION_CONFIG
        refused = await client.post(
            "/api/v1/jobs", json=job("pay", region_config={"data_residency": ["EU"]})
        )
        [detail] = refused.json()["error"]["details"]
        assert (refused.status_code, detail["field"]) == (400, "region_config.data_residency[0]")


async def test_workflow_steps_inherit_data_residency(tmp_path: Path) -> None:
    nodes = {"load": {"type": "http", "config": {"url": "http://127.0.0.1:9/load"}}}
    flow = {"schedule": "@daily", "dispatch": {"type": "workflow", "workflow": {"nodes": nodes}}}
    async with scratch_api_node(tmp_path) as (api_node, client):
        view = api_node.store.view
        for countries, reason in (([], ""), (["FR"], "it may run in FR only")):
            about = {"region_config": {"data_residency": countries}}
            made_one = await post_ok(
                client, "jobs", flow | about | {"name": f"in-{len(countries)}"}
            )
            step = step_job(view.job(made_one["id"]), "load")
            assert view.residency_violation(step).startswith(reason)
            assert bool(view.residency_violation(step)) == bool(reason)
