from __future__ import annotations

from dataclasses import replace
from typing import Any

import httpx
import pytest

from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.findings import RecordFindings
from tests.engine.history.events import make_finding
from tests.kit.api_node import ApiNode
from tests.kit.features.executions import JOB, trigger


async def search_results(
    client: httpx.AsyncClient, query: str, **params: Any
) -> list[dict[str, Any]]:
    response = await client.get("/api/v1/search", params={"q": query, **params})
    assert response.status_code == 200, response.text
    results: list[dict[str, Any]] = response.json()["data"]["results"]
    return results


async def test_jobs_are_found_by_name_namespace_and_tag(client: httpx.AsyncClient) -> None:
    job = {**JOB, "namespace": "shop", "tags": {"team": "billing"}}
    await client.post("/api/v1/jobs", json=job)
    for query in ("nightly", "shop nightly", "billing"):
        assert ("job", "nightly") in {
            (result["kind"], result["title"]) for result in await search_results(client, query)
        }


async def test_an_action_result_links_to_the_job_without_changing_it(
    client: httpx.AsyncClient,
) -> None:
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]
    first = (await search_results(client, "pause job nightly"))[0]
    assert (first["kind"], first["title"], first["page"]) == ("action", "Pause nightly", "job")
    assert first["params"] == {"id": job["id"]}
    assert (await client.get("/api/v1/jobs/default/nightly")).json()["data"]["version"] == 1


async def test_pages_templates_and_actions_are_found(client: httpx.AsyncClient) -> None:
    assert (await search_results(client, "timeline"))[0]["page"] == "timeline"
    assert "template" in {result["kind"] for result in await search_results(client, "slack")}
    assert (await search_results(client, "new job"))[0]["page"] == "editor"


@pytest.mark.slow
async def test_a_run_is_found_by_its_id_and_failures_by_their_job(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json={**JOB, "retry_policy": {"max_attempts": 1}})
    identity = await trigger(client)
    api_node.begin(identity)
    api_node.finish(identity, AttemptOutcome.FAILED)
    await client.get(f"/api/v1/executions/{identity}")
    for query in (identity, identity[:12], "nightly failed"):
        assert identity in {
            result["params"].get("id") for result in await search_results(client, query)
        }


async def test_an_anomaly_is_found_by_its_text_and_its_job(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]
    anomaly = replace(make_finding(), job_id=job["id"], detector="shared_failure")
    api_node.store.apply(RecordFindings(findings=(anomaly,)))
    for query in ("shared failure", "nightly finding"):
        (match,) = [
            result for result in await search_results(client, query) if result["kind"] == "finding"
        ]
        assert (match["page"], match["params"]) == ("anomalies", {"finding": anomaly.id})


async def test_result_count_and_query_length_are_limited(client: httpx.AsyncClient) -> None:
    assert len(await search_results(client, "", limit=3)) == 3
    response = await client.get("/api/v1/search", params={"q": "x" * 201})
    assert response.status_code == 400
    assert response.json()["error"]["details"][0]["field"] == "q"


async def test_parsed_filters_are_returned_and_removable(
    client: httpx.AsyncClient,
) -> None:
    await client.post("/api/v1/jobs", json={**JOB, "tags": {"team": "billing"}, "enabled": False})
    question = "paused nightly of team billing"
    data = (await client.get("/api/v1/search", params={"q": question})).json()["data"]
    assert [(item["text"], item["without"]) for item in data["filters"]] == [
        ("paused", "nightly of team billing"),
        ("nightly", "paused of team billing"),
        ("team billing", "paused nightly"),
    ]
    assert data["results"][0]["title"] == "nightly"
    assert data["note"].startswith("keyword search only")


async def test_markup_and_sql_in_a_query_are_plain_text(client: httpx.AsyncClient) -> None:
    description = "<img src=x onerror=alert(1)> '; DROP TABLE jobs --"
    await client.post("/api/v1/jobs", json={**JOB, "description": description})
    for query in ("onerror alert", "'; DROP TABLE jobs --", 'since:"\x00" %_\\', "team:'"):
        response = await client.get("/api/v1/search", params={"q": query})
        assert response.status_code == 200
    assert "nightly" in {result["title"] for result in await search_results(client, "onerror")}


async def test_pages_of_the_manual_are_found_and_read(client: httpx.AsyncClient) -> None:
    first = (await search_results(client, "how do I pause jobs"))[0]
    assert first["kind"] == "manual"
    page = await client.get(f"/api/v1/manual/{first['params']['topic']}")
    assert page.json()["data"]["text"].startswith("# ")
    for name in ("how-to/nothing", "../pyproject", "%2e%2e/README", "adr/0001-one-way-imports"):
        assert (await client.get(f"/api/v1/manual/{name}")).status_code == 404


@pytest.mark.slow
async def test_runs_are_found_by_their_job_description(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    document = {**JOB, "description": "Copies the orders.", "retry_policy": {"max_attempts": 1}}
    await client.post("/api/v1/jobs", json=document)
    identity = await trigger(client)
    api_node.begin(identity)
    api_node.finish(identity, AttemptOutcome.FAILED)
    await client.get(f"/api/v1/executions/{identity}")
    runs = [
        result
        for result in await search_results(client, "failed runs of orders")
        if result["kind"] == "execution"
    ]
    assert [run["params"]["id"] for run in runs] == [identity]
    assert not await search_results(client, "failed runs of orders since:2999-01-01")


@pytest.mark.slow
async def test_runs_are_found_by_their_error_and_only_for_the_named_job(
    client: httpx.AsyncClient, api_node: ApiNode
) -> None:
    errors = {
        "ledger-sync": "Disk full on /srv",
        "ledger-sync-eu": "refused",
        "pay-sync": "refused",
    }
    for name in (*errors, "disk"):  # "disk" is also a word of another job's error
        await client.post("/api/v1/jobs", json={**JOB, "name": name})
    runs = [
        {"job_name": name, "status": "failed", "error": error}
        | {"completed_at": f"2025-0{month}-0{day}T00:00:00Z"}
        for month, (name, error) in enumerate(errors.items(), 1)
        for day in (1, 2, 3)
    ]
    await client.post("/api/v1/history/import", json={"label": "old", "executions": runs})
    assert api_node.history.wait_for(api_node.store.index, 60)
    for query, job in (
        ("failed runs of ledger-sync", "ledger-sync"),
        ("disk full", "ledger-sync"),
        ("runs with disk full errors", "ledger-sync"),
        ("pay-sync refused", "pay-sync"),
    ):
        results = await search_results(client, query, limit=6)
        found = [result for result in results if result["kind"] == "execution"]
        assert [run["title"] for run in found] == [job] * 3, query
        assert found[0]["detail"].endswith(errors[job])


@pytest.mark.slow
async def test_search_reports_what_it_leaves_out(
    client: httpx.AsyncClient, api_node: ApiNode
) -> None:
    async def search(query: str, **params: Any) -> Any:
        return (await client.get("/api/v1/search", params={"q": query, **params})).json()["data"]

    for name in ("ledger-a", "ledger-b"):
        await client.post("/api/v1/jobs", json={**JOB, "name": name})
    run = {"job_name": "ledger-a", "status": "failed", "error": "ZebraError"}
    runs = [run | {"completed_at": f"2025-01-{day:02}T00:00:00Z"} for day in range(1, 26)]
    await client.post("/api/v1/history/import", json={"label": "old", "executions": runs})
    assert api_node.history.wait_for(api_node.store.index, 60)
    for query, shown in (("ZebraError", 3), ("ZebraError kind:run", 20), ("runs of ledger-a", 20)):
        data = await search(query)
        assert (len(data["results"]), data["total"], data["truncated"]) == (shown, 25, True)
        assert data["hints"][0].startswith(f"showing {shown} of 25 matching runs")
    complete = await search("ZebraError kind:runs", limit=25)
    assert (complete["total"], complete["truncated"], complete["hints"]) == (25, False, [])
    assert (await search("ledger kind:job", limit=1))["hints"][0].startswith("more results")
    assert not (await search("ledger kind:job", limit=2))["truncated"]
    assert "use one of job, workflow, run," in (await search("ledger kind:rnu"))["hints"][0]
