"""Where a job may run, over REST."""

from __future__ import annotations

from pathlib import Path

from engine.model.workflows.workflow import step_job
from tests.features.quotas.test_api import job, made
from tests.kit.door import open_door

GIVEN = {"data_residency": ["DE", "FR"], "routing": "fixed", "regions": ["frankfurt"]}


async def test_a_job_says_in_which_countries_it_may_run(tmp_path: Path) -> None:
    async with open_door(tmp_path) as (_, client):
        said = GIVEN | {"data_residency": ["de", "France"]}
        await made(client, "jobs", job("close", region_config=said))
        found = (await client.get("/api/v1/jobs/default%2Fclose")).json()["data"]
        assert found["region_config"] == GIVEN
        refused = await client.post(
            "/api/v1/jobs", json=job("pay", region_config={"data_residency": ["EU"]})
        )
        [detail] = refused.json()["error"]["details"]
        assert (refused.status_code, detail["field"]) == (400, "region_config.data_residency[0]")


async def test_the_steps_of_a_workflow_stay_in_its_countries(tmp_path: Path) -> None:
    nodes = {"load": {"type": "http", "config": {"url": "http://127.0.0.1:9/load"}}}
    flow = {"schedule": "@daily", "dispatch": {"type": "workflow", "workflow": {"nodes": nodes}}}
    async with open_door(tmp_path) as (door, client):
        view = door.store.view
        for countries, reason in (([], ""), (["FR"], "it may run in FR only")):
            about = {"region_config": {"data_residency": countries}}
            made_one = await made(client, "jobs", flow | about | {"name": f"in-{len(countries)}"})
            step = step_job(view.job(made_one["id"]), "load")
            assert view.barred(step).startswith(reason)
            assert bool(view.barred(step)) == bool(reason)
