"""Tests for the anomalies API, with a real state machine and history."""

from __future__ import annotations

from dataclasses import replace

import httpx
import pytest

from analytics.models.runs import Runs
from engine.core.clock import DAY_US, MINUTE_US
from engine.state.messages.findings import RecordFindings
from tests.engine.history.events import make_finding
from tests.kit.api_node import ApiNode
from tests.kit.features.anomalies import JOB
from tests.kit.runs import noise


async def finding(api_node: ApiNode, client: httpx.AsyncClient) -> str:
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]
    anomaly = replace(make_finding(), job_id=job["id"])
    api_node.store.apply(RecordFindings(findings=(anomaly,)))
    return anomaly.id


async def test_anomaly_is_listed_shown_acknowledged_and_filtered(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await finding(api_node, client)
    listed = (await client.get("/api/v1/findings?state=open&job_id=default/a")).json()["data"]
    assert [anomaly["id"] for anomaly in listed["findings"]] == [identity]
    assert listed["findings"][0]["title"] == "Duration outlier"
    headers = {"X-Chronos-Actor": "bob"}
    url = f"/api/v1/findings/{identity}"
    judged = await client.post(f"{url}/acknowledge?note=seen", headers=headers)
    assert judged.json()["data"]["state"] == "acknowledged"
    details = (await client.get(url)).json()["data"]
    assert (details["by"], details["note"]) == ("bob", "seen")
    assert (await client.get("/api/v1/findings?state=open")).json()["data"]["total"] == 0


async def test_pagination_is_stable_when_anomalies_are_added(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await finding(api_node, client)
    (first,) = api_node.store.view.findings()

    def found(number: int) -> None:
        later = {"first_us": first.last_us + number, "last_us": first.last_us + number}
        anomaly = replace(first, id=f"fin_1{number}", **later)
        api_node.store.apply(RecordFindings(findings=(anomaly,)))

    for number in range(1, 5):
        found(number)
    page = (await client.get("/api/v1/findings?limit=2")).json()["data"]
    ids = [anomaly["id"] for anomaly in page["findings"]]
    found(9)
    while page["next_cursor"]:
        path = f"/api/v1/findings?limit=2&cursor={page['next_cursor']}"
        page = (await client.get(path)).json()["data"]
        ids += [anomaly["id"] for anomaly in page["findings"]]
    assert ids == ["fin_14", "fin_13", "fin_12", "fin_11", first.id]
    wrong = await client.get("/api/v1/findings?cursor=WzFd")
    assert wrong.json()["error"]["details"][0]["field"] == "cursor"


async def test_anomalies_are_filtered_by_type_and_sorted_by_how_long_they_last(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await finding(api_node, client)
    (short,) = api_node.store.view.findings()
    slower = replace(short, id="fin_2", detector="lasting_change", first_us=short.first_us - 9)
    faster = replace(slower, id="fin_3", value=100.0, first_us=short.first_us - 5)
    api_node.store.apply(RecordFindings(findings=(slower, faster)))

    async def types(query: str) -> list[str]:
        listed = (await client.get(f"/api/v1/findings?{query}")).json()["data"]["findings"]
        return [anomaly["type"] for anomaly in listed]

    assert await types("sort=longest") == ["slowdown", "speedup", "outlier"]
    assert await types("type=slowdown") == ["slowdown"]
    assert (len(await types("namespace=default")), await types("namespace=other")) == (3, [])
    await client.post("/api/v1/findings/fin_2/resolve")
    assert await types("sort=longest") == ["speedup", "outlier", "slowdown"]


async def test_invalid_request_is_rejected_with_its_field(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await finding(api_node, client)
    for method, path, status, field in (
        ("GET", "/api/v1/findings?state=done", 400, "state"),
        ("GET", "/api/v1/findings?job_id=none", 404, "job"),
        ("GET", "/api/v1/findings/fin_0", 404, "finding"),
        ("POST", "/api/v1/findings/fin_0/mute", 404, "finding"),
        ("POST", f"/api/v1/findings/{identity}/forget", 400, "action"),
        ("POST", f"/api/v1/findings/{identity}/mute?note={'x' * 1001}", 400, "note"),
        ("GET", "/api/v1/jobs/default/a/anomalies?detector=magic", 400, "detector"),
        ("GET", "/api/v1/jobs/default/a/anomalies?runs=0", 400, "runs"),
        ("GET", "/api/v1/jobs/default/a/anomalies?until=soon", 400, "until"),
    ):
        response = await client.request(method, path)
        assert response.status_code == status, (path, response.text)
        assert response.json()["error"]["details"][0]["field"] == field


async def test_job_without_runs_reports_insufficient_data(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB | {"timezone": "Asia/Tokyo"})
    data = (await client.get("/api/v1/jobs/default/a/anomalies")).json()["data"]
    assert (data["enough"], data["timezone"]) == (False, "Asia/Tokyo")
    assert data["runs"] == []


@pytest.mark.parametrize(
    ("count", "every_us", "enough"),
    [(8, DAY_US, True), (20, MINUTE_US, False), (21, MINUTE_US, True)],
)
async def test_data_is_enough_once_there_is_an_expected_range(
    client: httpx.AsyncClient,
    monkeypatch: pytest.MonkeyPatch,
    count: int,
    every_us: int,
    enough: bool,
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    monkeypatch.setattr(Runs, "of_table", lambda *_: noise(1, count, every_us=every_us, fails=0))
    data = (await client.get("/api/v1/jobs/default/a/anomalies")).json()["data"]
    assert data["enough"] is enough
    assert (data["runs"][-1]["high"] is not None) is enough
