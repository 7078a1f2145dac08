"""Tests for editing jobs: patches, no-op updates, idempotency and redacted secrets."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from tests.kit.api_node import ApiNode
from tests.kit.features.jobs import create, document

JOB = "/api/v1/jobs/default/nightly"
PLAIN = {"url": "https://api.example.org/run"}
SECRETS: list[dict[str, Any]] = [
    {"url": "https://api.example.org/run?token=s3cret"},
    {**PLAIN, "headers": {"X-Api-Key": "s3cret"}},
    {**PLAIN, "auth": {"type": "bearer", "token": "s3cret"}},
]


async def patched(client: httpx.AsyncClient, patch: Any, path: str = JOB, **how: Any) -> Any:
    response = await client.patch(path, json=patch, **how)
    assert response.status_code == 200, response.text
    return response.json()["data"]


async def test_a_patch_changes_only_the_given_fields(client: httpx.AsyncClient) -> None:
    fields = {"guarantee": "at_most_once", "timezone": "Europe/Berlin", "dialect": "kubernetes"}
    before = await create(client, enabled=True, tags={"team": "data", "tier": "1"}, **fields)
    after = await patched(
        client, {"timeout": "2m", "tags": {"tier": None, "x": "y"}, "webhook": {"body": "{}"}}
    )
    assert after["version"] == 2
    changed = {key for key in before if before[key] != after[key]}
    assert changed == {"timeout", "tags", "webhook", "version", "updated_at"}
    assert after["tags"] == {"team": "data", "x": "y"}
    assert after["webhook"] == before["webhook"] | {"body": "{}"}
    assert (await patched(client, {"timeout": None}))["timeout"] == "5m"


async def test_an_unsupported_invalid_or_stale_patch_is_rejected(
    client: httpx.AsyncClient,
) -> None:
    await create(client)
    headers = {"Content-Type": "application/json-patch+json"}
    assert (await client.patch(JOB, content="[]", headers=headers)).status_code == 415
    refused = await client.patch(JOB, json={"timeuot": "2m"})
    assert refused.json()["error"]["details"][0]["field"] == "timeuot"
    stale = await client.patch(JOB, json={"timeout": "2m"}, headers={"If-Match": '"7"'})
    assert stale.status_code == 409


async def test_calendars_and_queries_can_be_patched(client: httpx.AsyncClient) -> None:
    calendar = {"name": "office", "weekend": ["SAT", "SUN"], "dates": ["2027-01-04"]}
    await client.post("/api/v1/calendars", json=calendar)
    after = await patched(client, {"description": "Berlin"}, "/api/v1/calendars/office")
    assert (after["description"], after["dates"]) == ("Berlin", ["2027-01-04"])
    await client.post("/api/v1/queries", json={"name": "one", "sql": "SELECT 1", "title": "One"})
    after = await patched(client, {"sql": "SELECT 2"}, "/api/v1/queries/one")
    assert (after["sql"], after["title"], after["version"]) == ("SELECT 2", "One", 2)


async def test_writing_back_an_unchanged_job_creates_no_version(client: httpx.AsyncClient) -> None:
    codes = ["200", "204-204", "301-302"]
    await create(client, webhook={**PLAIN, "success_codes": codes, "headers": {"X-Key": "k"}})
    job = (await client.get(JOB)).json()["data"]
    assert job["webhook"]["success_codes"] == [200, 204, "301-302"]
    response = await client.put(JOB, json=job)
    assert response.json()["data"]["version"] == 1
    versions = (await client.get(f"{JOB}/versions")).json()["data"]
    assert versions["total"] == 1
    commented = await client.put(f"{JOB}?comment=reviewed", json=job)
    assert commented.json()["data"]["version"] == 2


async def test_calendars_and_queries_get_no_version_without_a_change(
    client: httpx.AsyncClient,
) -> None:
    """A no-op update must not cancel a backfill that uses the calendar, as an edit would."""
    await client.post("/api/v1/calendars", json={"name": "office", "weekend": ["SAT", "SUN"]})
    await client.post("/api/v1/queries", json={"name": "one", "sql": "SELECT 1"})
    await create(client, calendar="office")
    backfill = {"from": "2026-12-01T00:00:00Z", "which": "all"}
    assert (await client.post(f"{JOB}/backfill", json=backfill)).status_code == 202
    for path in ("/api/v1/calendars/office", "/api/v1/queries/one"):
        read = (await client.get(path)).json()["data"]
        written = {name: read[name] for name in ("name", "weekend", "sql") if name in read}
        for options in ({"json": written}, {"json": written, "headers": {"If-Match": '"1"'}}):
            assert (await client.put(path, **options)).json()["data"] == read  # type: ignore[arg-type]
    (running,) = (await client.get("/api/v1/backfills")).json()["data"]["backfills"]
    assert running["state"] == "running"


async def test_success_codes_default_to_an_empty_list(client: httpx.AsyncClient) -> None:
    assert (await create(client))["webhook"]["success_codes"] == []


@pytest.mark.parametrize("webhook", SECRETS, ids=["url", "headers", "auth"])
async def test_a_redacted_secret_cannot_be_moved_to_another_origin(
    client: httpx.AsyncClient, api_node: ApiNode, webhook: dict[str, Any]
) -> None:
    await create(client, webhook=webhook)
    redacted = (await client.get(JOB)).json()["data"]["webhook"]
    assert "s3cret" not in str(redacted)
    for other_url in (
        "https://evil.example/run",
        "http://api.example.org/run",
        "https://api.example.org:8443/",
    ):
        moved = redacted | {
            "url": redacted["url"].replace("https://api.example.org/run", other_url)
        }
        refused = await client.put(JOB, json=document(webhook=moved))
        assert refused.status_code == 400, other_url
        (detail,) = refused.json()["error"]["details"]
        assert "belongs to https://api.example.org:443" in detail["reason"]
        assert (await client.patch(JOB, json={"webhook": {"url": moved["url"]}})).status_code == 400
    patch = {"webhook": {"status_url": "https://evil.example/{execution_id}"}}
    assert (await client.patch(JOB, json=patch)).status_code == 400
    path = redacted["url"].replace("/run", "/other")
    assert (await client.patch(JOB, json={"webhook": {"url": path}})).status_code == 200
    (job,) = api_node.store.view.jobs()
    assert "s3cret" in str(job.spec.webhook)


async def test_reusing_an_idempotency_key_for_another_request_is_rejected(
    client: httpx.AsyncClient,
) -> None:
    once = {"Idempotency-Key": "once"}
    first = await client.post("/api/v1/jobs", json=document("a", timeout="1m"), headers=once)
    again = await client.post("/api/v1/jobs", json=document("a", timeout="1m"), headers=once)
    assert again.json() == first.json()
    other = await client.post("/api/v1/jobs", json=document("b"), headers=once)
    assert (other.status_code, other.json()["error"]["code"]) == (422, "IDEMPOTENCY_MISMATCH")
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 1


async def test_idempotency_keys_apply_to_pauses_replays_and_backfills(
    client: httpx.AsyncClient, api_node: ApiNode
) -> None:
    await create(client, concurrency="allow")
    run = (await client.post(f"{JOB}/trigger")).json()["data"]["id"]
    api_node.begin(run)
    api_node.finish(run)
    since = {"from": "2026-12-01T00:00:00Z", "which": "all"}
    for path, body, other in (
        ("/api/v1/pauses", {"scope": "all", "for": "1h"}, {"scope": "all", "for": "2h"}),
        (f"/api/v1/executions/{run}/replay", {}, {"change": {"body": "b"}}),
        (f"{JOB}/backfill", since, since | {"parallel": 2}),
    ):
        first, again, refused = [
            await client.post(path, json=sent, headers={"Idempotency-Key": "once"})
            for sent in (body, body, other)
        ]
        assert first.status_code < 300
        assert again.json() == first.json()
        assert refused.status_code == 422


async def test_jobs_can_be_paginated_by_offset(client: httpx.AsyncClient) -> None:
    jobs = [document(f"j{number:03}") for number in range(130)]
    await client.post("/api/v1/jobs/batch", json={"jobs": jobs})
    listing = (await client.get("/api/v1/jobs")).json()["data"]
    assert (len(listing["jobs"]), listing["next_cursor"]) == (130, None)
    for sort in ("name", "-name", "created_at", "-created_at"):
        params: dict[str, Any] = {"sort": sort, "limit": 50}
        everything = (await client.get("/api/v1/jobs", params={"sort": sort})).json()["data"][
            "jobs"
        ]
        collected = []
        for offset in (0, 50, 100, 150):
            response = await client.get("/api/v1/jobs", params={**params, "offset": offset})
            collected += response.json()["data"]["jobs"]
        assert collected == everything
    both = {"offset": 5, "cursor": "x"}
    assert (await client.get("/api/v1/jobs", params=both)).status_code == 400


@pytest.mark.slow
async def test_runs_can_be_paginated_by_offset(
    client: httpx.AsyncClient, api_node: ApiNode
) -> None:
    await create(client, concurrency="allow")
    for number in range(5):
        run = (await client.post(f"{JOB}/trigger")).json()["data"]["id"]
        if number < 3:
            api_node.begin(run)
            api_node.finish(run)
    assert api_node.history.wait_for(api_node.store.index, 60)
    path = "/api/v1/executions"
    all_ids = [
        execution["id"] for execution in (await client.get(path)).json()["data"]["executions"]
    ]
    assert len(all_ids) == 5
    for offset in range(7):
        params = {"limit": 2, "offset": offset}
        page = (await client.get(path, params=params)).json()["data"]
        assert [execution["id"] for execution in page["executions"]] == all_ids[offset : offset + 2]
