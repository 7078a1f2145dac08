"""Tests for the forecast, risk, batch and model card API, with a real history."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import httpx

from app.features.forecasts.trainer import Trainer
from engine.model.model_card import Verdict
from engine.state.messages.models import RecordModels
from tests.kit.api_node import ApiNode
from tests.kit.engine.executions import CARD
from tests.kit.features.forecasts import JOB


async def create_job(client: httpx.AsyncClient) -> str:
    return str(
        (await client.post("/api/v1/jobs", json=JOB | {"timezone": "Asia/Tokyo"})).json()["data"][
            "id"
        ]
    )


async def test_endpoints_report_insufficient_data_before_training(
    client: httpx.AsyncClient,
) -> None:
    await create_job(client)
    load = (await client.get("/api/v1/forecasts/load")).json()["data"]
    assert [(measure["kind"], measure["card"]) for measure in load["measures"]] == [
        ("load_runs", None),
        ("load_busy", None),
    ]
    job = (await client.get("/api/v1/jobs/default/a/forecast")).json()["data"]
    assert (job["runs"], job["duration_card"], job["timezone"]) == ([], None, "Asia/Tokyo")
    risks = (await client.get("/api/v1/jobs/default/a/risk")).json()["data"]["risks"]
    assert [risk["probability"] for risk in risks] == [None, None]
    assert [risk["timezone"] for risk in risks] == ["Asia/Tokyo"] * 2
    assert risks[0]["why"].startswith("no model was trained yet")
    assert (await client.get("/api/v1/risks")).json()["data"]["risks"] == []
    batch = (await client.get("/api/v1/forecasts/batch?disabled=true")).json()["data"]
    assert batch["p50"] is None
    assert [entry["job_name"] for entry in batch["unknown"]] == ["a"]


async def test_training_is_pending_until_its_model_card_is_recorded(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await create_job(client)
    response = await client.post("/api/v1/models/train", json={"job": "default/a"})
    assert response.status_code == 202
    listed = (await client.get("/api/v1/models")).json()["data"]
    assert [request["job_id"] for request in listed["training"]] == [identity]
    api_node.store.apply(
        RecordModels(models=(replace(CARD, job_id=identity),), answers=(identity,))
    )
    listed = (await client.get("/api/v1/models?kind=fails&verdict=shown&job=default/a")).json()
    (card,) = listed["data"]["models"]
    assert (card["job_name"], card["version"], listed["data"]["training"]) == ("a", 1, [])
    details = (await client.get(f"/api/v1/models/{card['id']}")).json()["data"]
    assert details["numbers"] == CARD.numbers
    assert [version["version"] for version in details["versions"]] == [1]


async def test_model_that_starts_to_lose_is_listed_as_withdrawn(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    card = replace(CARD, job_id=await create_job(client), trained_at=api_node.clock.now_us())
    trainer = Trainer("n1", api_node.store, api_node.clock, export_dir=Path(), interval_us=1)
    withdrawn = []
    for verdict in (Verdict.BASELINE, Verdict.SHOWN, Verdict.BASELINE, Verdict.SHOWN):
        await trainer._propose([replace(card, verdict=verdict)])
        (listed,) = (await client.get("/api/v1/models")).json()["data"]["models"]
        withdrawn.append(listed["withdrawn_at"] is not None)
    assert withdrawn == [False, False, True, False]


async def test_invalid_request_is_rejected_with_its_field(client: httpx.AsyncClient) -> None:
    await create_job(client)
    for path, status, field in (
        ("/api/v1/forecasts/load?horizon=5m", 400, "horizon"),
        ("/api/v1/jobs/default/a/forecast?horizon=14d", 400, "horizon"),
        ("/api/v1/jobs/default/none/risk", 404, "job"),
        ("/api/v1/risks?outcome=explodes", 400, "outcome"),
        ("/api/v1/forecasts/batch?tag=team", 400, "tag"),
        ("/api/v1/forecasts/batch?by=soon", 400, "by"),
        (
            "/api/v1/forecasts/batch?since=2027-01-01T00:00:00Z&until=2027-02-01T00:00:00Z",
            *(400, "until"),
        ),
        ("/api/v1/models?kind=magic", 400, "kind"),
        ("/api/v1/models?verdict=magic", 400, "verdict"),
        ("/api/v1/models/mdl_0", 404, "model"),
    ):
        response = await client.get(path)
        assert response.status_code == status, (path, response.text)
        assert response.json()["error"]["details"][0]["field"] == field, path
    for body, field in (({"jobs": []}, "jobs"), ({"job": 3}, "job"), ({"job": "none"}, "job")):
        response = await client.post("/api/v1/models/train", json=body)
        assert response.status_code in (400, 404)
        assert response.json()["error"]["details"][0]["field"] == field
