"""Tests for the API of heartbeat jobs and their ping URLs."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.config.load import load_config
from engine.core.clock import SECOND_US
from tests.kit.access import config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node

KEY = "5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278"


async def create_heartbeat(
    client: httpx.AsyncClient, name: str = "backup", schedule: str = "0 3 * * *", **options: Any
) -> Any:
    created = await client.post(
        "/api/v1/jobs",
        json={
            "name": name,
            "schedule": schedule,
            "dispatch": {"type": "heartbeat", "heartbeat": options},
            "enabled": True,
        },
    )
    assert created.status_code == 201, created.text
    return created.json()["data"]


async def runs(api_node: ApiNode, client: httpx.AsyncClient, job: Any) -> list[Any]:
    api_node.history.written_upto(api_node.store.index)
    response = await client.get(f"/api/v1/jobs/{job['id']}/executions")
    executions: list[Any] = response.json()["data"]["executions"]
    return executions


async def test_pings_to_the_jobs_url_record_runs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await create_heartbeat(client)
    assert job["dispatch"]["heartbeat"]["grace"] == "5m"
    assert (await client.get(f"{job['ping']}/start?rid=a&create=1")).text == "OK"
    (open_run,) = await runs(api_node, client, job)
    assert open_run["status"] == "running"
    ended = await client.post(f"{job['ping']}/3?rid=a", content=b"no space left\0")
    assert (ended.status_code, ended.headers["ping-body-limit"]) == (200, "10000")
    (run,) = await runs(api_node, client, job)
    assert (run["status"], run["error"], run["response"]) == (
        "failed",
        "exit status 3",
        "no space left",
    )
    assert run["duration"] > 0
    assert (await client.head(job["ping"])).status_code == 200
    assert [entry["status"] for entry in await runs(api_node, client, job)] == ["success", "failed"]


async def test_ping_key_from_another_service_can_be_reused(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await create_heartbeat(client, key=KEY.upper())
    assert job["ping"] == f"/ping/{KEY}"
    for path in (f"/{KEY}", f"/ping/{KEY}/", f"/{KEY}/0", f"/ping/{KEY}/success"):
        assert (await client.get(path)).text == "OK", path
    assert len(await runs(api_node, client, job)) == 4
    duplicate = {"name": "b", "schedule": "@daily", "dispatch": job["dispatch"]}
    refused = await client.post("/api/v1/jobs", json=duplicate)
    assert "is already used by default/backup" in refused.text
    for path, status in ((f"/ping/{KEY}/256", 400), (f"/{KEY}/up", 400), (f"/{KEY[:-1]}9", 404)):
        assert (await client.get(path)).status_code == status, path


async def test_heartbeat_job_cannot_be_triggered(client: httpx.AsyncClient) -> None:
    job = await create_heartbeat(client)
    refused = await client.post(f"/api/v1/jobs/{job['id']}/trigger")
    assert refused.status_code == 409
    assert "runs elsewhere" in refused.json()["error"]["message"]


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ({"grace": "soon"}, "'soon' is not a duration"),
        ({"grace": ""}, "must be a duration"),
        ({"longest": "400d"}, "must be a duration"),
        ({"key": "abc"}, "is not a UUID"),
        ({"period": "1h"}, "is not a known field"),
    ],
)
async def test_invalid_option_is_rejected_with_its_field(
    client: httpx.AsyncClient, options: dict[str, str], said: str
) -> None:
    job = {"name": "a", "schedule": "@daily", "dispatch": {"type": "heartbeat"}}
    job["dispatch"] |= {"heartbeat": options}  # type: ignore[operator]
    refused = await client.post("/api/v1/jobs", json=job)
    (problem,) = refused.json()["error"]["details"]
    assert problem["field"] == f"dispatch.heartbeat.{next(iter(options))}"
    assert said in problem["reason"]


async def test_first_ping_of_an_interval_is_due_after_a_full_period(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    hour = 3600 * SECOND_US
    for number in range(5):  # each job has its own phase
        before = api_node.store.now_us()
        job = await create_heartbeat(client, f"j{number}", schedule="@every 1h")
        assert (api_node.store.view.next_us(job["id"]) or 0) >= before + hour
    for action in ("disable", "enable"):
        assert (await client.post(f"/api/v1/jobs/{job['id']}/{action}")).status_code == 200
    assert (api_node.store.view.next_us(job["id"]) or 0) >= before + hour
    later = (await client.patch(f"/api/v1/jobs/{job['id']}", json={"schedule": "@every 2h"})).json()
    assert later["success"]
    assert (api_node.store.view.next_us(job["id"]) or 0) >= before + 2 * hour


async def test_burst_of_pings_is_batched_into_few_log_entries(
    api_node: ApiNode, client: httpx.AsyncClient, size
) -> None:
    jobs = [
        await create_heartbeat(client, f"j{number}") for number in range(size(quick=5, full=20))
    ]
    before = api_node.store.index
    responses = await asyncio.gather(*(client.get(job["ping"]) for job in jobs * 10))
    assert {response.text for response in responses} == {"OK"}
    assert api_node.store.index - before < 40
    for job in jobs:
        assert len(await runs(api_node, client, job)) == 10


async def test_only_a_ping_that_closely_follows_a_batch_is_delayed(
    client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = await create_heartbeat(client)
    delays: list[float] = []
    sleep = asyncio.sleep

    async def skip_delay(seconds: float) -> None:
        delays.append(seconds)
        await sleep(0)

    monkeypatch.setattr("app.features.heartbeats.writes.BATCH_DELAY_S", 3600)
    monkeypatch.setattr(asyncio, "sleep", skip_delay)
    for expected in (0, 1):
        assert (await client.get(job["ping"])).text == "OK"
        assert sum(delay > 60 for delay in delays) == expected


async def test_a_ping_does_not_use_fastapis_parameter_resolution(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = await create_heartbeat(client)
    with monkeypatch.context() as patch:
        patch.delattr("fastapi.routing.solve_dependencies")
        assert (await client.get(f"{job['ping']}/start?signal=log&rid=b&rid=a")).text == "OK"
        assert (await client.get(f"{job['ping']}?signal=fail&rid=a")).text == "OK"
    assert [run["status"] for run in await runs(api_node, client, job)] == ["failed"]


async def test_a_ping_needs_no_key(tmp_path: Path) -> None:
    auth = {"type": "api_key", "keys": [{"name": "ops", "key": "k" * 32}]}
    config = load_config(None, {"cluster": {"data_dir": str(tmp_path)}, "auth": auth})
    async with scratch_api_node(tmp_path, config) as (_, client):
        assert (await client.get("/api/v1/jobs")).status_code == 401
        assert (await client.get(f"/ping/{KEY}")).text == "not found"
        client.headers["X-API-Key"] = "k" * 32
        job = await create_heartbeat(client)
        del client.headers["X-API-Key"]
        assert (await client.get(job["ping"])).text == "OK"


async def test_runs_are_tallied_for_objectives(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    document = {"name": "a", "schedule": "@every 1h", "dispatch": {"type": "heartbeat"}}
    job = (await client.post("/api/v1/jobs", json=document | {"enabled": True})).json()["data"]
    for signal in ("", "/fail", "/0", "/1"):
        await client.get(job["ping"] + signal)
    assert len(await runs(api_node, client, job)) == 4
    assert api_node.queries.tallies(0) == {job["id"]: (4, 2)}
    assert api_node.queries.tallies(api_node.clock.now_us()) == {}


BY_NAME = "/api/v1/heartbeats/ops/backup/ping"


async def test_the_first_ping_creates_the_job_once(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    assert (await client.post(BY_NAME)).status_code == 404
    assert (await client.post(f"{BY_NAME}?create=1&signal=up")).status_code == 400
    assert (await client.post(f"{BY_NAME}?create=1&schedule=often")).status_code == 400
    assert not api_node.store.view.jobs()
    first = [client.post(f"{BY_NAME}?create=1&grace=10m") for _ in range(3)]
    assert sorted(reply.status_code for reply in await asyncio.gather(*first)) == [200, 200, 201]
    await client.post(f"{BY_NAME}?create=1&schedule=@daily&signal=3", content=b"no space")
    job = (await client.get("/api/v1/jobs/ops/backup")).json()["data"]
    assert (job["schedule"], job["enabled"], job["version"]) == ("@every 24h", True, 1)
    assert job["dispatch"]["heartbeat"]["grace"] == "10m"
    latest, *earlier = await runs(api_node, client, job)
    assert (latest["error"], latest["response"], len(earlier)) == ("exit status 3", "no space", 3)


async def test_a_ping_by_name_leaves_other_kinds_of_jobs_alone(client: httpx.AsyncClient) -> None:
    job = {"name": "backup", "namespace": "ops", "schedule": "@daily"}
    await client.post("/api/v1/jobs", json=job | {"webhook": {"url": "http://127.0.0.1:9/"}})
    refused = await client.post(f"{BY_NAME}?create=1")
    assert (refused.status_code, "not a heartbeat job" in refused.text) == (409, True)


async def test_a_ping_by_name_needs_permissions_in_the_namespace(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        viewer = await issue_key(client, "viewer", ["viewer"], "ops")
        stranger = await issue_key(client, "stranger", ["operator"], "other")
        operator = await issue_key(client, "operator", ["operator"], "ops")
        callers = ({}, viewer, stranger, operator, viewer, stranger)
        responses = [await client.post(f"{BY_NAME}?create=1", headers=key) for key in callers]
        assert [reply.status_code for reply in responses] == [401, 403, 403, 201, 403, 403]


async def test_pings_carry_metrics_and_warnings(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await create_heartbeat(client)
    for query in (
        "/start?metric=count:9&metric=files=2",
        "/log?warning=slow+disk",
        "?metric=count:0&metric=size:big",
    ):
        assert (await client.get(job["ping"] + query)).text == "OK"
    (listed,) = await runs(api_node, client, job)
    run = (await client.get(f"/api/v1/executions/{listed['id']}")).json()["data"]
    assert (run["status"], run["metrics"]) == ("success", {"count": 0, "files": 2})
    assert run["warnings"] == [
        "slow disk",
        "the metric 'size' was ignored, because 'big' is not a number",
    ]
