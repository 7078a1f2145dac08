"""Built-in queries and questions tell jobs apart by their namespace and present name."""

import pytest

from app.features.sql.saved_queries import built_in_names, built_in_query
from app.node.current_jobs import CurrentJobs
from engine.core.clock import HOUR_US, rfc3339

pytestmark = pytest.mark.slow

JOBS = {"prod/backup", "staging/backup", "prod/export"}
STATUSES = ("success", "skipped", "failed", "failed")
PER_JOB = {
    *("cost-of-failures", "error-budget-by-job", "failures-by-job", "flapping-jobs"),
    *("jobs-without-success", "missed-runs", "needs-action", "retries-that-helped"),
    *("runs-by-job", "slowest-jobs", "success-rate-by-job"),
}


@pytest.fixture
async def post(api_node, client):
    """Calls a node with two jobs named `backup`, one of them recreated, and a renamed job."""

    async def post(path, document):
        response = await client.post(f"/api/v1/{path}", json=document)
        assert response.is_success, response.text
        return response.json()["data"]

    async def add_runs(job_id, hours_ago):
        ends = [rfc3339(api_node.clock.now_us() - hours * HOUR_US) for hours in hours_ago]
        runs = [
            {"job_id": job_id, "status": STATUSES[-hours], "started_at": at, "completed_at": at}
            for hours, at in zip(hours_ago, ends, strict=True)
        ]
        await post("history/import", {"label": "old", "executions": runs})

    for namespace, name in (("prod", "backup"), ("staging", "backup"), ("prod", "former")):
        target = {"schedule": "@yearly", "webhook": {"url": "https://example.com/run"}}
        job_id = (await post("jobs", {"namespace": namespace, "name": name} | target))["id"]
        await add_runs(job_id, (4, 3, 2))
        if name == "former":
            await client.patch(f"/api/v1/jobs/{job_id}", json={"name": "export"})
        if namespace == "staging":
            await client.delete(f"/api/v1/jobs/{job_id}")
            job_id = (await post("jobs", {"namespace": namespace, "name": name} | target))["id"]
        await add_runs(job_id, (1,))
    assert api_node.history.wait_for(api_node.store.index, 60)
    api_node.history.set_jobs_source(CurrentJobs(api_node.store.view, api_node.clock))
    api_node.export()
    return post


def records(result):
    names = [column["name"] for column in result["columns"]]
    return [dict(zip(names, row, strict=True)) for row in result["rows"]]


def full_name(row):
    return row.get("job") or f"{row.get('namespace')}/{row['job_name']}"


async def test_every_built_in_query_identifies_jobs(post, api_node):
    now_us = api_node.clock.now_us()
    periods = {"since": rfc3339(now_us - 24 * HOUR_US), "until": rfc3339(now_us)}
    periods |= {"days": 10_000, "hours": 240_000}
    for name in sorted(built_in_names()):
        sql = built_in_query(name).spec.sql
        parameters = {key: value for key, value in periods.items() if f"${key}" in sql}
        rows = records(await post(f"queries/{name}/run", {"parameters": parameters}))
        assert "former" not in str(rows), name
        jobs = [full_name(row) for row in rows if row.keys() & {"job", "job_name"}]
        assert set(jobs) <= JOBS, name
        assert name not in PER_JOB or sorted(jobs) == sorted(JOBS), name
        assert all(row.get("jobs", 0) <= len(JOBS) + 1 for row in rows), name


async def test_questions_identify_jobs_and_count_runs_as_the_statistics_do(post):
    async def ask(question):
        statement = await post("assistant/query", {"input": question})
        return records(await post("sql", {"sql": statement["sql"]}))

    failed = await ask("which jobs failed in the past 2 days?")
    assert sorted(map(full_name, failed)) == sorted(JOBS)
    for name in ("export", "former", "staging/backup"):
        (counts,) = await ask(f"how many runs did {name} have in the past 6 days?")
        assert counts["runs"] == 3, name
    assert [row["runs"] for row in await ask("how many runs per job?")] == [3, 3, 3]


async def test_a_users_query_keeps_a_name_that_a_later_built_in_one_has(client):
    path = "/api/v1/queries/cost-by-job"
    assert (await client.get(path)).json()["data"]["built_in"]
    own = {"name": "cost-by-job", "sql": "SELECT 1 AS mine"}
    assert (await client.post("/api/v1/queries", json=own)).status_code == 201
    assert (await client.get(path)).json()["data"]["sql"] == own["sql"]
    assert (await client.delete(path)).is_success
