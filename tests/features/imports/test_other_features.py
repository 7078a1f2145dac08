"""Imported jobs, and every kind of schedule, work with the features that read jobs."""

from __future__ import annotations

import httpx
import pytest

from app.features.imports.importers.importer import importers
from tests.kit.api_node import ApiNode
from tests.kit.features.importers import DATA, create_connections, run_import, sample_of

SCHEDULES = {
    "aws": (
        *("cron(0 2 * * ? *)", "cron(H 2 * * ? 2030-2040)", "rate(2 hours)"),
        *("at(2099-01-01T09:00:00)", "cron(0 2 * * ? *); cron(0 9 ? * MON *)"),
    ),
    "debian": ("@every 90m", "@reboot", "@manually", "@at 2099-01-01T09:00:00Z", "@daily; @hourly"),
}
ROUTES = (
    *("cost/summary", "cost/savings", "cost/reasons", "cost/chargeback", "cost/export"),
    *("recommendations", "balance", "risks", "forecasts/load", "forecasts/batch", "capacity/plan"),
    *("timeline", "calendar", "overview", "exports/crontab", "exports/kubernetes"),
    *("search?q=jobs that run at night", "jobs"),
)
JOB_ROUTES = (
    *("jobs/{}/next", "jobs/{}/recommendations", "jobs/{}/forecast", "jobs/{}/why"),
    "cost/jobs/{}/report",
)


async def test_cost_savings_handle_a_schedule_in_aws_syntax(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    webhook = {"url": "http://127.0.0.1:9/"}
    job = {"name": "a", "schedule": "cron(0 2 * * ? *)", "dialect": "aws", "webhook": webhook}
    assert (await client.post("/api/v1/jobs", json=job)).is_success
    assert (await client.post("/api/v1/rates", json={"name": "all", "call": 0.25})).is_success
    run = (await client.post("/api/v1/jobs/default/a/trigger", json={})).json()["data"]
    api_node.begin(run["id"])
    api_node.finish(run["id"])
    assert api_node.history.wait_for(api_node.store.index, 60)
    assert (await client.get("/api/v1/cost/savings")).status_code == 200


@pytest.mark.slow
async def test_no_read_only_route_fails_on_imported_jobs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    for system in importers.names():
        sample = sample_of(system)
        await create_connections(client, sample)
        await run_import(client, system, (DATA / sample.SAMPLE).read_bytes(), enabled="true")
    webhook = {"url": "http://127.0.0.1:9/"}
    jobs = [
        {"name": f"{dialect}-{number}", "schedule": text, "dialect": dialect, "webhook": webhook}
        for dialect, texts in SCHEDULES.items()
        for number, text in enumerate(texts)
    ]
    created = await client.post("/api/v1/jobs/batch", json={"jobs": jobs})
    assert created.status_code == 201, created.text
    assert (await client.post("/api/v1/rates", json={"name": "all", "call": 0.25})).is_success
    ids = [job.id for job in api_node.store.view.jobs()]
    for job in api_node.store.view.jobs():
        if job.spec.protocol != "workflow":  # savings are only computed for jobs that have run
            run = (await client.post(f"/api/v1/jobs/{job.id}/trigger", json={})).json()["data"]
            api_node.begin(run["id"])
            api_node.finish(run["id"])
    assert api_node.history.wait_for(api_node.store.index, 60)
    for path in (*ROUTES, *(route.format(job_id) for route in JOB_ROUTES for job_id in ids)):
        response = await client.get(f"/api/v1/{path}")
        assert response.is_success, (path, response.text)
