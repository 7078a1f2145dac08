from __future__ import annotations

from dataclasses import replace
from typing import Any

import httpx

from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.findings import RecordFindings
from tests.engine.history.events import make_finding
from tests.features.executions.test_api import JOB, trigger
from tests.kit.door import Door


async def found(client: httpx.AsyncClient, words: str, **more: Any) -> list[dict[str, Any]]:
    answer = await client.get("/api/v1/search", params={"q": words, **more})
    assert answer.status_code == 200, answer.text
    results: list[dict[str, Any]] = answer.json()["data"]["results"]
    return results


async def test_jobs_are_found_by_name_namespace_and_tag(client: httpx.AsyncClient) -> None:
    job = {**JOB, "namespace": "shop", "tags": {"team": "billing"}}
    await client.post("/api/v1/jobs", json=job)
    for words in ("nightly", "shop nightly", "billing"):
        assert ("job", "nightly") in {
            (one["kind"], one["title"]) for one in await found(client, words)
        }


async def test_an_action_leads_to_the_job_and_does_nothing(client: httpx.AsyncClient) -> None:
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]
    first = (await found(client, "pause job nightly"))[0]
    assert (first["kind"], first["title"], first["page"]) == ("action", "Pause nightly", "job")
    assert first["params"] == {"id": job["id"]}
    assert (await client.get("/api/v1/jobs/default/nightly")).json()["data"]["version"] == 1


async def test_pages_templates_and_actions_are_found(client: httpx.AsyncClient) -> None:
    assert (await found(client, "timeline"))[0]["page"] == "timeline"
    assert "template" in {one["kind"] for one in await found(client, "slack")}
    assert (await found(client, "new job"))[0]["page"] == "editor"


async def test_a_run_is_found_by_its_id_and_failures_by_their_job(
    door: Door, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json={**JOB, "retry_policy": {"max_attempts": 1}})
    identity = await trigger(client)
    door.begin(identity)
    door.finish(identity, AttemptOutcome.FAILED)
    await client.get(f"/api/v1/executions/{identity}")
    for words in (identity, identity[:12], "nightly failed"):
        assert identity in {one["params"].get("id") for one in await found(client, words)}


async def test_a_finding_is_found_by_what_it_says_and_by_its_job(
    door: Door, client: httpx.AsyncClient
) -> None:
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]
    made = replace(make_finding(), job_id=job["id"], detector="shared_failure")
    door.store.apply(RecordFindings(findings=(made,)))
    for words in ("shared failure", "nightly finding"):
        (one,) = [one for one in await found(client, words) if one["kind"] == "finding"]
        assert (one["page"], one["params"]) == ("anomalies", {"finding": made.id})


async def test_a_search_is_bounded(client: httpx.AsyncClient) -> None:
    assert len(await found(client, "", limit=3)) == 3
    answer = await client.get("/api/v1/search", params={"q": "x" * 201})
    assert answer.status_code == 400
    assert answer.json()["error"]["details"][0]["field"] == "q"


async def test_what_a_question_asks_for_is_said_back_and_can_be_taken_away(
    client: httpx.AsyncClient,
) -> None:
    await client.post("/api/v1/jobs", json={**JOB, "tags": {"team": "billing"}, "enabled": False})
    question = "paused nightly of team billing"
    answer = (await client.get("/api/v1/search", params={"q": question})).json()["data"]
    assert [(one["text"], one["without"]) for one in answer["filters"]] == [
        ("paused", "nightly of team billing"),
        ("nightly", "paused of team billing"),
        ("team billing", "paused nightly"),
    ]
    assert answer["results"][0]["title"] == "nightly"
    assert answer["note"].startswith("keyword search only")


async def test_text_that_looks_like_markup_or_sql_stays_text(client: httpx.AsyncClient) -> None:
    description = "<img src=x onerror=alert(1)> '; DROP TABLE jobs --"
    await client.post("/api/v1/jobs", json={**JOB, "description": description})
    for words in ("onerror alert", "'; DROP TABLE jobs --", 'since:"\x00" %_\\', "team:'"):
        answer = await client.get("/api/v1/search", params={"q": words})
        assert answer.status_code == 200
    assert "nightly" in {one["title"] for one in await found(client, "onerror")}


async def test_pages_of_the_manual_are_found_and_read(client: httpx.AsyncClient) -> None:
    first = (await found(client, "how do I pause jobs"))[0]
    assert first["kind"] == "manual"
    page = await client.get(f"/api/v1/manual/{first['params']['topic']}")
    assert page.json()["data"]["text"].startswith("# ")
    for name in ("how-to/nothing", "../pyproject", "%2e%2e/README", "adr/0001-four-floors"):
        assert (await client.get(f"/api/v1/manual/{name}")).status_code == 404


async def test_runs_are_found_by_what_their_job_is_for(
    door: Door, client: httpx.AsyncClient
) -> None:
    document = {**JOB, "description": "Copies the orders.", "retry_policy": {"max_attempts": 1}}
    await client.post("/api/v1/jobs", json=document)
    identity = await trigger(client)
    door.begin(identity)
    door.finish(identity, AttemptOutcome.FAILED)
    await client.get(f"/api/v1/executions/{identity}")
    runs = [
        one for one in await found(client, "failed runs of orders") if one["kind"] == "execution"
    ]
    assert [one["params"]["id"] for one in runs] == [identity]
    assert not await found(client, "failed runs of orders since:2999-01-01")
