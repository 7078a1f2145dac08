from __future__ import annotations

import asyncio
import time
from pathlib import Path
from typing import Any

import httpx
import pyarrow as pa
import pytest

from app.config.load import load_config
from app.features.demo.api import demo_jobs
from engine.core.clock import rfc3339
from tests.kit.api_node import ApiNode, scratch_api_node

JOB = {"name": "nightly", "schedule": "@hourly", "webhook": {"url": "http://127.0.0.1:9/run"}}
KEY = "a-key-of-some-length"


async def test_health_reports_whether_the_node_can_serve(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    response = await client.get("/health")
    assert response.json()["data"]["status"] == "healthy"
    assert response.json()["data"]["leader"] == "chronos-1"
    api_node.store.is_ready = False
    response = await client.get("/health")
    assert response.status_code == 503
    assert response.json()["error"]["code"] == "NO_LEADER"
    assert response.json()["error"]["manual"] == "operations/troubleshooting#there-is-no-leader"


async def test_health_reports_a_clock_that_delays_schedules(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert (await client.get("/health")).json()["data"]["alarms"] == []
    reached = api_node.store.view.now_us
    monkeypatch.setattr(api_node.clock, "now_us", lambda: reached - 3600 * 1_000_000)
    health = await client.get("/health")
    assert health.status_code == 200, "it serves all the same"
    (alarm,) = health.json()["data"]["alarms"]
    assert alarm.startswith(f"a clock was ahead, so schedules wait until {rfc3339(reached)}")


async def test_node_without_a_leader_is_live_but_not_ready(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    assert (await client.get("/live")).json()["data"]["status"] == "alive"
    assert (await client.get("/ready")).json()["data"]["status"] == "healthy"
    api_node.store.is_ready = False
    assert (await client.get("/live")).status_code == 200
    assert (await client.get("/ready")).status_code == 503


async def test_the_overview_counts_past_present_and_future(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB | {"enabled": True})
    identity = (await client.post("/api/v1/jobs/default/nightly/trigger")).json()["data"]["id"]
    api_node.begin(identity)
    api_node.finish(identity)
    assert api_node.history.wait_for(api_node.store.index, 120)
    data = (await client.get("/api/v1/overview?window=15m")).json()["data"]
    assert data["counts"]["success"] == 1
    assert data["jobs_total"] == data["jobs_enabled"] == 1
    assert data["up_next"][0]["job_name"] == "nightly"
    assert data["window"] == "15m"
    stats = (await client.get("/api/v1/jobs/default/nightly/stats")).json()["data"]
    assert stats["runs"] == 1


async def test_the_cluster_status_names_nodes_and_next_runs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB | {"enabled": True})
    data = (await client.get("/api/v1/cluster/status")).json()["data"]
    assert data["is_leader"] is True
    assert data["jobs_total"] == 1
    assert set(data["next_runs"][0]) == {"job_id", "next_run"}
    response = await client.post("/api/v1/cluster/transfer", json={"to": "chronos-1"})
    assert response.status_code == 200
    assert api_node.transferred == ["chronos-1"]


async def test_a_schedule_is_previewed_in_words(client: httpx.AsyncClient) -> None:
    params: dict[str, Any] = {"schedule": "0 9 * * 1-5", "timezone": "Europe/Paris", "count": 2}
    data = (await client.get("/api/v1/schedules/preview", params=params)).json()["data"]
    assert "09:00" in data["words"]
    assert len(data["next"]) == 2


async def test_sql_returns_json_csv_and_arrow(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    question = {"sql": "SELECT 1 AS one, 'a' AS letter"}
    data = (await client.post("/api/v1/sql", json=question)).json()["data"]
    assert data["rows"] == [[1, "a"]]
    assert [column["name"] for column in data["columns"]] == ["one", "letter"]
    csv = await client.post("/api/v1/sql", json=question, headers={"Accept": "text/csv"})
    assert csv.headers["Content-Type"].startswith("text/csv")
    assert csv.text.replace('"', "").split() == ["one,letter", "1,a"]
    accept = {"Accept": "application/vnd.apache.arrow.stream"}
    arrow = await client.post("/api/v1/sql", json=question, headers=accept)
    assert pa.ipc.open_stream(arrow.content).read_all().num_rows == 1
    refused = await client.post("/api/v1/sql", json={"sql": "DELETE FROM executions"})
    assert refused.status_code == 400
    assert refused.json()["error"]["details"][0]["field"] == "sql"
    tables = (await client.get("/api/v1/sql/schema")).json()["data"]["tables"]
    assert {"executions", "attempts", "steps", "jobs"} <= {table["name"] for table in tables}


async def test_the_demo_loads_once_and_clears_only_itself(client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/jobs", json=JOB | {"namespace": "demo", "name": "mine"})
    first = await client.post("/api/v1/demo")
    assert first.status_code == 201
    count = first.json()["data"]["created"]
    assert count == len(demo_jobs("http://127.0.0.1:8080"))
    assert (await client.post("/api/v1/demo")).json()["data"]["created"] == 0
    labelled = await client.get("/api/v1/jobs?tag=chronos-demo:true")
    assert labelled.json()["data"]["total"] == count
    assert (await client.delete("/api/v1/demo")).json()["data"]["deleted"] == count
    remaining = (await client.get("/api/v1/jobs")).json()["data"]["jobs"]
    assert [job["name"] for job in remaining] == ["mine"]


async def test_echo_endpoint_simulates_delays_and_errors(client: httpx.AsyncClient) -> None:
    response = await client.post("/echo?delay=1ms", content=b"hello", headers={"X-API-Key": "s"})
    assert response.json()["data"]["body"] == "hello"
    assert response.json()["data"]["headers"]["x-api-key"] == "***"
    assert (await client.get("/echo?status=503")).status_code == 503
    assert (await client.get("/echo?status=204")).status_code == 204
    assert (await client.get("/echo?fail_every=1")).status_code == 500
    assert (await client.get("/echo?delay=6m")).status_code == 400


async def test_echo_calls_with_the_same_lock_take_turns(client):
    began = time.monotonic()
    await asyncio.gather(*(client.get("/echo?delay=50ms&lock=a") for _ in range(3)))
    assert time.monotonic() - began >= 0.14


async def test_metrics_count_requests_by_route(client: httpx.AsyncClient) -> None:
    await client.get("/api/v1/jobs/job_0123")
    text = (await client.get("/metrics")).text
    labels = '{method="GET",route="/api/v1/jobs/{ref}",status="404"}'
    assert f"chronos_http_requests_total{labels} 1.0" in text
    assert "chronos_raft_applied_index 1.0" in text
    assert "chronos_leader 1.0" in text


async def test_request_id_is_echoed_or_generated(client: httpx.AsyncClient) -> None:
    response = await client.get("/health", headers={"X-Request-Id": "mine-1"})
    assert response.headers["X-Request-Id"] == "mine-1"
    assert (await client.get("/health")).headers["X-Request-Id"].startswith("req_")


async def test_on_loopback_callers_may_name_themselves(client: httpx.AsyncClient) -> None:
    headers = {"X-Chronos-Actor": "alice"}
    response = await client.post("/api/v1/jobs", json=JOB, headers=headers)
    assert response.json()["data"]["updated_by"] == "alice"


@pytest.mark.parametrize(
    "headers", [{"Sec-Fetch-Site": "cross-site"}, {"Host": "rebound.example.org:8080"}]
)
async def test_cross_site_and_dns_rebinding_requests_are_forbidden(
    client: httpx.AsyncClient, headers: dict[str, str]
) -> None:
    response = await client.post("/api/v1/jobs", json=JOB, headers=headers)
    assert response.status_code == 403
    assert response.json()["error"]["code"] == "FORBIDDEN"


async def test_api_key_is_required_when_authentication_is_enabled(tmp_path: Path) -> None:
    flags = {
        "cluster": {"data_dir": str(tmp_path)},
        "auth": {"type": "api_key", "keys": [{"name": "bob", "key": KEY}]},
    }
    async with scratch_api_node(tmp_path, load_config(None, flags)) as (_, client):
        refused = await client.get("/api/v1/jobs")
        assert refused.status_code == 401
        assert refused.json()["error"]["code"] == "UNAUTHENTICATED"
        assert (await client.get("/health")).status_code == 200
        for headers in ({"X-API-Key": KEY}, {"Authorization": f"Bearer {KEY}"}):
            assert (await client.get("/api/v1/jobs", headers=headers)).status_code == 200
        named = {"X-API-Key": KEY, "X-Chronos-Actor": "alice"}
        response = await client.post("/api/v1/jobs", json=JOB, headers=named)
        assert response.json()["data"]["updated_by"] == "bob"
        assert (await client.get("/api/v1/jobs", headers={"X-API-Key": "x"})).status_code == 401


@pytest.mark.parametrize("path", ["history?after=0&upto=1", "sources"])
async def test_only_peers_can_read_internal_history_and_source_status(
    api_node: ApiNode, client: httpx.AsyncClient, path: str
) -> None:
    assert api_node.history.wait_for(api_node.store.index, 120)
    url = f"/internal/{path}"
    assert (await client.get(url)).status_code == 403
    response = await client.get(url, headers={"X-Chronos-Peer": "peer-token"})
    assert response.status_code == 200


async def test_only_peers_can_forward_a_leadership_transfer(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    url, document = "/internal/transfer", {"to": "chronos-2"}
    assert (await client.post(url, json=document)).status_code == 403
    assert not api_node.transferred
    response = await client.post(url, json=document, headers={"X-Chronos-Peer": "peer-token"})
    assert response.status_code == 200
    assert api_node.transferred == ["chronos-2"]
