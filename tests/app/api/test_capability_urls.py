"""A read-only user cannot obtain a heartbeat's ping URL or the address of a request bin."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.features.collaboration.room_names import room_access
from app.node.current_jobs import CurrentJobs
from app.writes.refused import Refused
from engine.core.ids import ping_key
from engine.model.jobs.document import parse_job
from engine.state.messages.jobs import CreateJobs, NewJob
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, open_api_node

KEY = "5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278"
OTHER_KEY = "0c1d2e3f-d4c7-4bf5-bcc8-b8d8a82ea278"
JOB = "/api/v1/jobs/default/backup"


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        client.headers.update(bearer(ADMIN))
        yield api_node, client


def heartbeat(**options: str) -> dict[str, Any]:
    dispatch = {"type": "heartbeat", "heartbeat": options}
    return {"name": "backup", "schedule": "@daily", "dispatch": dispatch}


async def data(request: Any) -> Any:
    response = await request
    assert response.is_success, response.text
    return response.json()["data"]


async def accepted(client: httpx.AsyncClient, *keys: str) -> list[bool]:
    return [(await client.post(f"/ping/{key}")).is_success for key in keys]


async def reader(client: httpx.AsyncClient, *permissions: str) -> dict[str, str]:
    await data(client.post("/api/v1/roles", json={"name": "reader", "permissions": permissions}))
    return await issue_key(client, "reader", ["reader"])


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"key": KEY}], ids=["generated", "chosen"])
async def test_reader_cannot_find_the_ping_url_anywhere(
    api_node: ApiNode, client: httpx.AsyncClient, options: dict[str, str]
) -> None:
    job = await data(client.post("/api/v1/jobs", json=heartbeat(**options)))
    key = job["ping"].removeprefix("/ping/")
    assert await accepted(client, key) == [True]
    await data(client.patch(JOB, json={"description": "edited"}))
    auditor = await reader(client, "job:read", "execution:read", "admin:audit")
    assert (await client.delete(f"/api/v3/checks/{key}", headers=auditor)).status_code == 403
    await api_node.attempts.flush(whole=True)
    assert api_node.history.wait_for(api_node.store.view.applied_index, 60)
    api_node.history.set_jobs_source(CurrentJobs(api_node.store.view, api_node.clock))
    api_node.export()
    paths = (
        *(JOB + below for below in ("", "/versions", "/versions/1", "/executions", "/why")),
        *("/api/v1/jobs", "/api/v1/events/recent", "/api/v1/search?q=backup", "/api/v3/checks"),
        *("/api/v1/audit", "/api/v1/audit/export", "/api/v1/exports/crontab"),
    )
    responses = [await client.get(path, headers=auditor) for path in paths]
    for table in ("jobs", "job_versions", "executions", "attempts", "audit"):
        query = {"sql": f"SELECT * FROM {table}"}
        responses.append(await client.post("/api/v1/sql", json=query, headers=auditor))
    for response in responses:
        assert response.is_success, response.text
        assert key not in response.text, response.url
    assert await accepted(client, ping_key(job["id"])) == [False]
    caller = api_node.services.callers.by_key(auditor["Authorization"].removeprefix("Bearer "))
    assert caller is not None
    with pytest.raises(Refused, match="job:trigger"):
        await room_access(api_node.services, caller, f"job/{job['id']}")


async def test_user_who_may_trigger_the_job_sees_its_ping_url(client: httpx.AsyncClient) -> None:
    await data(client.post("/api/v1/jobs", json=heartbeat(key=KEY)))
    job = await data(client.get(JOB, headers=await reader(client, "job:read", "job:trigger")))
    assert (job["ping"], job["dispatch"]["heartbeat"]["key"]) == (f"/ping/{KEY}", KEY)


async def test_a_read_only_healthchecks_client_uses_the_unique_key(
    client: httpx.AsyncClient,
) -> None:
    await data(client.post("/api/v1/jobs", json=heartbeat()))
    viewer = await issue_key(client, "viewer", ["viewer"])
    (check,) = (await client.get("/api/v3/checks/", headers=viewer)).json()["checks"]
    path = f"/api/v3/checks/{check['unique_key']}"
    assert (await client.get(path, headers=viewer)).json() == check
    assert (await client.get(f"{path}/flips/", headers=viewer)).json() == {"flips": []}


async def test_edits_and_rollbacks_keep_the_url(client: httpx.AsyncClient) -> None:
    await data(client.post("/api/v1/jobs", json=heartbeat(key=KEY)))
    await data(client.patch(JOB, json={"description": "edited"}))
    await data(client.put(JOB, json=heartbeat(key="***", grace="1m")))
    rolled_back = await data(client.post(f"{JOB}/rollback/1"))
    assert rolled_back["job"]["ping"] == f"/ping/{KEY}"


async def test_a_deployed_url_works_until_the_key_is_changed(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = "job_0123456789abcdef0123"
    spec, _ = parse_job(heartbeat(key=KEY))
    released = NewJob(id=identity, spec=spec, enabled=False, next_us=None)
    api_node.store.apply(CreateJobs(jobs=(released,)))
    keys = ping_key(identity), KEY, OTHER_KEY
    await data(client.patch(JOB, json={"description": "edited"}))
    assert await accepted(client, *keys) == [True, True, False]
    await data(client.put(JOB, json=heartbeat(key=OTHER_KEY)))
    assert await accepted(client, *keys) == [False, False, True]
    job = await data(client.put(JOB, json=heartbeat()))
    assert await accepted(client, *keys) == [False, False, False]
    assert (await client.post(job["ping"])).is_success


async def test_a_reader_of_a_request_bin_does_not_get_its_address(
    client: httpx.AsyncClient,
) -> None:
    address = (await data(client.post("/api/v1/bins", json={"name": "inbox"})))["capture_path"]
    capture = (await client.post(address, content=b"{}")).headers["x-chronos-capture"]
    headers = await reader(client, "bin:read", "capture:read")
    below = f"/-/captures/{capture}"
    for path in ("", "/-/versions", "/-/captures", below, f"{below}/as/curl", f"{below}/as/job"):
        payload = await data(client.get(f"/api/v1/bins/default/inbox{path}", headers=headers))
        assert address.rpartition("/")[2] not in str(payload), path
