"""Tests for the recent events endpoint, and the event stream over a real connection."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.client.api import ApiClient
from app.config.load import load_config
from app.features.overview import events_api
from engine.model.runs.execution import AttemptOutcome
from tests.kit.api_node import ApiNode
from tests.kit.cluster import wait_for
from tests.kit.served import ServedNode

JOB = {
    "name": "nightly",
    "schedule": "@hourly",
    "retry_policy": {"max_attempts": 1},
    "webhook": {"url": "http://127.0.0.1:9/run"},
}


@pytest.fixture
def served(tmp_path: Path) -> Iterator[ServedNode]:
    served = ServedNode(tmp_path / "node")
    yield served
    served.stop()


def create(served: ServedNode, name: str) -> None:
    response = httpx.post(f"{served.url}/api/v1/jobs", json=JOB | {"name": name})
    assert response.status_code == 201, response.text


async def recent(client: httpx.AsyncClient, **params: Any) -> Any:
    response = await client.get("/api/v1/events/recent", params=params)
    assert response.status_code == 200, response.text
    return response.json()["data"]


async def a_failed_run(api_node: ApiNode, client: httpx.AsyncClient) -> str:
    await client.post("/api/v1/jobs", json=JOB)
    response = await client.post("/api/v1/jobs/default/nightly/trigger")
    identity = str(response.json()["data"]["id"])
    api_node.begin(identity)
    api_node.finish(identity, AttemptOutcome.FAILED)
    wait_for(lambda: api_node.live.newest.entry == api_node.store.index)
    return identity


async def test_recent_events_are_listed_newest_first(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await a_failed_run(api_node, client)
    data = await recent(client)
    kinds = [event["kind"] for event in data["events"]]
    assert kinds == ["ended", "started", "queued", "job_created", "leader"]
    ended = data["events"][0]
    assert ended["status"] == "failed"
    assert ended["execution_id"] == identity
    assert (ended["namespace"], ended["job_name"]) == ("default", "nightly")
    assert data["newest"] == ended["id"]
    assert not data["missed"]


async def test_events_are_filtered_by_position_kind_namespace_and_text(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await a_failed_run(api_node, client)
    everything = (await recent(client))["events"]
    newer = await recent(client, after=everything[2]["id"])
    assert newer["events"] == everything[:2]
    assert [e["kind"] for e in (await recent(client, kind="ended,leader"))["events"]] == [
        "ended",
        "leader",
    ]
    assert (await recent(client, namespace="elsewhere"))["events"] == []
    assert len((await recent(client, q="night"))["events"]) == 4
    cut = await recent(client, after=everything[-1]["id"], limit=1)
    assert cut["events"] == everything[:1]
    assert cut["missed"]


@pytest.mark.parametrize(
    ("params", "field"), [({"kind": "nothing"}, "kind"), ({"after": "x"}, "after")]
)
async def test_an_invalid_filter_is_rejected(
    client: httpx.AsyncClient, params: dict[str, str], field: str
) -> None:
    for path in ("/api/v1/events/recent", "/api/v1/events"):
        response = await client.get(path, params=params)
        assert response.status_code == 400
        assert response.json()["error"]["details"][0]["field"] == field


def test_a_stream_delivers_events_and_resumes_from_an_id(served: ServedNode) -> None:
    client = ApiClient(served.url)
    create(served, "first")
    wait_for(lambda: served.api_node.live.newest.entry == served.api_node.store.index)
    newest = client.events.recent()["newest"]
    following = client.follow_events(after=newest)
    create(served, "second")
    event = next(following)
    assert (event["kind"], event["job_name"]) == ("job_created", "second")
    following.close()
    create(served, "third")
    resumed = client.follow_events(after=event["id"])
    assert next(resumed)["job_name"] == "third"
    resumed.close()
    client.close()
    wait_for(lambda: served.api_node.live.followers == 0, what="nobody follows any more")


@pytest.mark.slow
def test_resuming_from_an_expired_position_reports_a_gap(served: ServedNode) -> None:
    jobs = [JOB | {"name": f"job-{number}"} for number in range(2_100)]
    response = httpx.post(f"{served.url}/api/v1/jobs/batch", json={"jobs": jobs}, timeout=60)
    assert response.status_code == 201
    wait_for(lambda: served.api_node.live.newest.entry == served.api_node.store.index)
    client = ApiClient(served.url)
    following = client.follow_events(after="1-0", q="job-2099")
    assert next(following)["kind"] == "gap"
    assert next(following)["job_name"] == "job-2099"
    following.close()
    client.close()


def test_an_idle_stream_sends_heartbeats_with_its_position(
    served: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(events_api, "HEARTBEAT_S", 0.05)
    with httpx.stream("GET", f"{served.url}/api/v1/events?kind=retrying") as response:
        assert response.headers["content-type"].startswith("text/event-stream")
        create(served, "unheard")
        lines = response.iter_lines()
        assert next(line for line in lines if line.startswith(":"))
        wait_for(lambda: next(lines) == f"id: {served.api_node.live.newest}")


@pytest.fixture
def impatient(tmp_path: Path) -> Iterator[ServedNode]:
    settings = {
        "cluster": {"data_dir": str(tmp_path / "node")},
        "server": {"http": {"write_timeout": "500ms"}},
    }
    served = ServedNode(tmp_path / "node", load_config(None, settings))
    yield served
    served.stop()


@pytest.mark.slow
def test_a_stalled_reader_is_disconnected(
    impatient: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(events_api, "HEARTBEAT_S", 0.05)
    served = impatient
    host, port = served.url.removeprefix("http://").split(":")
    with socket.socket() as stalled:
        stalled.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        stalled.connect((host, int(port)))
        stalled.sendall(b"GET /api/v1/events HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
        wait_for(lambda: served.api_node.live.followers == 1)
        jobs = [JOB | {"name": f"job-{number}"} for number in range(1_900)]
        for round_ in range(8):
            batch = [job | {"name": f"{job['name']}-{round_}"} for job in jobs]
            httpx.post(f"{served.url}/api/v1/jobs/batch", json={"jobs": batch}, timeout=60)
        wait_for(lambda: served.api_node.live.followers == 0, what="the reader is let go")


async def test_the_number_of_streams_is_limited(client: httpx.AsyncClient, set_limit) -> None:
    set_limit("EVENT_STREAMS", 0)
    response = await client.get("/api/v1/events")
    assert response.status_code == 429
    assert response.headers["Retry-After"]
    assert json.loads(response.text)["error"]["code"] == "RATE_LIMITED"


def test_the_number_of_streams_is_limited_per_caller(tmp_path: Path, set_limit) -> None:
    keys = [{"name": name, "key": name[0] * 32} for name in ("bob", "eve")]
    settings = {"cluster": {"data_dir": str(tmp_path)}, "auth": {"type": "api_key", "keys": keys}}
    set_limit("CALLER_EVENT_STREAMS", 1)
    served = ServedNode(tmp_path / "node", load_config(None, settings))
    url, (bob, eve) = f"{served.url}/api/v1/events", ({"X-API-Key": key["key"]} for key in keys)
    try:
        with httpx.stream("GET", url, headers=bob):
            wait_for(lambda: served.api_node.live.followers == 1)
            refused = httpx.get(url, headers=bob)
            assert refused.status_code == 429
            assert "one caller" in refused.json()["error"]["message"]
            with httpx.stream("GET", url, headers=eve) as response:
                assert response.status_code == 200
    finally:
        served.stop()
