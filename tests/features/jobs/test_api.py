from __future__ import annotations

import httpx
import pytest

from tests.kit.api_node import ApiNode
from tests.kit.features.jobs import HTTP_SERVICE, create, document


async def test_a_created_job_is_found_by_id_and_by_name(client: httpx.AsyncClient) -> None:
    job = await create(client, namespace="ops", enabled=True)
    for ref in (job["id"], "ops/nightly", "ops%2Fnightly"):
        response = await client.get(f"/api/v1/jobs/{ref}")
        assert response.json() == {"success": True, "data": job, "error": None}
    assert job["next_run"] is not None
    assert job["updated_by"] == "anonymous"


async def test_a_dry_run_creates_nothing_and_lists_next_fire_times(
    client: httpx.AsyncClient,
) -> None:
    response = await client.post("/api/v1/jobs?dry_run=true", json=document())
    assert response.status_code == 200
    assert len(response.json()["data"]["next"]) == 5
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 0


async def test_a_repeated_idempotency_key_creates_one_job(client: httpx.AsyncClient) -> None:
    headers = {"Idempotency-Key": "once"}
    ids = set()
    for _ in range(2):
        response = await client.post("/api/v1/jobs", json=document(), headers=headers)
        assert response.status_code == 201
        ids.add(response.json()["data"]["id"])
    assert len(ids) == 1


async def test_a_duplicate_name_is_a_conflict(client: httpx.AsyncClient) -> None:
    await create(client)
    response = await client.post("/api/v1/jobs", json=document())
    assert response.status_code == 409
    assert response.json()["error"]["code"] == "CONFLICT"


async def test_a_batch_is_all_or_nothing(client: httpx.AsyncClient) -> None:
    bad = {"jobs": [document("a"), document("b", schedule="61 * * * *")]}
    response = await client.post("/api/v1/jobs/batch", json=bad)
    assert response.status_code == 400
    assert response.json()["error"]["details"][0]["field"] == "jobs[1].schedule"
    good = {"jobs": [document("a"), document("b")]}
    response = await client.post("/api/v1/jobs/batch", json=good)
    assert response.status_code == 201
    assert response.json()["data"]["created"] == 2
    assert (await client.get("/api/v1/jobs")).json()["data"]["total"] == 2


async def test_a_stale_if_match_header_is_a_conflict(
    client: httpx.AsyncClient,
) -> None:
    job = await create(client)
    tag = (await client.get(f"/api/v1/jobs/{job['id']}")).headers["ETag"]
    url = f"/api/v1/jobs/{job['id']}"
    changed = await client.put(url, json=document(timeout="1m"), headers={"If-Match": tag})
    assert changed.status_code == 200
    assert changed.json()["data"]["version"] == 2
    stale = await client.put(url, json=document(timeout="2m"), headers={"If-Match": tag})
    assert stale.status_code == 409
    stale = await client.delete(url, headers={"If-Match": '"1"'})
    assert stale.status_code == 409


async def test_a_matching_etag_returns_304(client: httpx.AsyncClient) -> None:
    await create(client)
    first = await client.get("/api/v1/jobs")
    again = await client.get("/api/v1/jobs", headers={"If-None-Match": first.headers["ETag"]})
    assert again.status_code == 304
    assert again.content == b""


async def test_enable_disable_and_delete_return_the_job(client: httpx.AsyncClient) -> None:
    await create(client)
    enabled = await client.post("/api/v1/jobs/default/nightly/enable")
    assert enabled.json()["data"]["enabled"] is True
    disabled = await client.post("/api/v1/jobs/default/nightly/disable")
    assert disabled.json()["data"]["enabled"] is False
    deleted = await client.delete("/api/v1/jobs/default/nightly")
    assert deleted.status_code == 200
    assert deleted.json()["data"]["name"] == "nightly"
    assert (await client.get("/api/v1/jobs/default/nightly")).status_code == 404


async def test_a_job_may_be_named_like_a_subresource(client: httpx.AsyncClient) -> None:
    for name in ("next", "stats", "executions", "versions", "trigger", "batch"):
        job = await create(client, name)
        response = await client.get(f"/api/v1/jobs/default/{name}")
        assert response.json()["data"]["id"] == job["id"], name


async def test_lists_filter_sort_and_page_without_gaps(client: httpx.AsyncClient) -> None:
    for number in range(7):
        tags = {"team": "pay" if number % 2 else "ops"}
        await create(client, f"job-{number}", tags=tags, enabled=number > 3)

    async def names(query: str) -> list[str]:
        collected: list[str] = []
        cursor = ""
        while True:
            data = (await client.get(f"/api/v1/jobs?{query}&limit=2{cursor}")).json()["data"]
            collected += [job["name"] for job in data["jobs"]]
            if data["next_cursor"] is None:
                assert len(collected) == data["total"]
                return collected
            cursor = f"&cursor={data['next_cursor']}"

    everything = [f"job-{number}" for number in range(7)]
    assert await names("sort=name") == everything
    assert await names("sort=-name") == everything[::-1]
    assert await names("sort=created_at") == everything
    assert await names("sort=-created_at") == everything[::-1]
    assert sorted(await names("sort=next_run")) == everything
    assert sorted(await names("sort=-last_run")) == everything
    assert await names("tag=team:pay") == ["job-1", "job-3", "job-5"]
    assert await names("tag=team%3Dpay") == ["job-1", "job-3", "job-5"]
    assert await names("tag=team:pay&sort=-name") == ["job-5", "job-3", "job-1"]
    assert await names("enabled=true") == ["job-4", "job-5", "job-6"]
    assert await names("q=JOB-3") == ["job-3"]
    assert await names("namespace=elsewhere") == []


async def test_next_fire_times_are_returned_in_utc_and_local_time(
    client: httpx.AsyncClient,
) -> None:
    job = await create(client, timezone="Asia/Kolkata")
    data = (await client.get(f"/api/v1/jobs/{job['id']}/next?count=3")).json()["data"]
    assert len(data["next"]) == 3
    assert data["next"][0]["utc"].endswith("T20:55:00Z")
    assert data["next"][0]["local"].endswith("T02:25:00+05:30")


async def test_secrets_are_redacted_in_responses(client: httpx.AsyncClient) -> None:
    auth = {"type": "bearer", "token": "very-secret"}
    job = await create(client, webhook=HTTP_SERVICE | {"auth": auth})
    assert job["webhook"]["auth"]["token"] == "***"
    response = await client.get(f"/api/v1/jobs/{job['id']}/versions")
    assert "very-secret" not in response.text


async def test_versions_are_listed_and_restored(client: httpx.AsyncClient) -> None:
    job = await create(client, timeout="1m")
    url = f"/api/v1/jobs/{job['id']}"
    await client.put(url, json=document(timeout="2m"), params={"comment": "longer"})
    versions = (await client.get(f"{url}/versions")).json()["data"]["versions"]
    assert [(v["version"], v["comment"]) for v in versions] == [(2, "longer"), (1, "")]
    assert (await client.get(f"{url}/versions/1")).json()["data"]["config"]["timeout"] == "1m"
    rolled = (await client.post(f"{url}/rollback/1")).json()["data"]
    assert rolled["rolled_back_from"] == 2
    assert rolled["new_version"] == 3
    assert rolled["job"]["timeout"] == "1m"
    assert (await client.post(f"{url}/rollback/9")).status_code == 404


async def test_a_write_without_a_leader_returns_503_with_retry_after(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    api_node.store.is_ready = False
    response = await client.post("/api/v1/jobs", json=document())
    assert response.status_code == 503
    assert response.json()["error"]["code"] == "NO_LEADER"
    assert response.headers["Retry-After"] == "1"


async def test_a_linearizable_read_goes_through_the_log(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    before = api_node.store.index
    assert (await client.get("/api/v1/jobs?consistency=linearizable")).status_code == 200
    assert api_node.store.index == before + 1


async def test_a_linearizable_read_resolves_the_name_after_catching_up(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = await create(client, "next")

    async def catch_up() -> None:
        """Simulate catching up on entries that deleted and recreated the job."""
        await api_node.gate.jobs.delete(before["id"], actor="ann", request_id="req_1")
        document = {key: before[key] for key in ("name", "schedule", "webhook")}
        await api_node.gate.jobs.create([document], actor="ann", request_id="req_2")

    monkeypatch.setattr(api_node.gate.proposer, "barrier", catch_up)
    response = await client.get("/api/v1/jobs/default/next?consistency=linearizable")
    assert response.status_code == 200
    assert response.json()["data"]["id"] != before["id"]
