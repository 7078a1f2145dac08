"""Tests for the API that lists, filters and redrives permanently failed runs."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from engine.model.runs.execution import AttemptOutcome
from engine.scheduler.redrives import plan_redrives
from tests.kit.api_node import ApiNode

FAILED = AttemptOutcome.FAILED
LETTERS, REDRIVES = "/api/v1/dead-letters", "/api/v1/redrives"


async def job(client: httpx.AsyncClient, name: str, url: str, **more: Any) -> str:
    body = {
        "name": name,
        "schedule": "@yearly",
        "concurrency": "allow",
        "retry_policy": {"max_attempts": 1},
        "webhook": {"url": url},
        **more,
    }
    created = await client.post("/api/v1/jobs", json=body)
    assert created.status_code == 201, created.text
    return str(created.json()["data"]["id"])


async def run(
    api_node: ApiNode, client: httpx.AsyncClient, job_id: str, outcome: AttemptOutcome = FAILED
) -> str:
    response = await client.post(f"/api/v1/jobs/{job_id}/trigger")
    identity = str(response.json()["data"]["id"])
    end(api_node, identity, outcome)
    return identity


def end(api_node: ApiNode, identity: str, outcome: AttemptOutcome) -> None:
    api_node.begin(identity)
    api_node.finish(identity, outcome)


async def letters(client: httpx.AsyncClient, **params: Any) -> dict[str, Any]:
    response = await client.get(LETTERS, params=params)
    assert response.status_code == 200, response.text
    return dict(response.json()["data"])


def ids(found: dict[str, Any]) -> list[str]:
    return [letter["execution_id"] for letter in found["dead_letters"]]


async def test_failed_run_is_listed_until_it_is_replayed_successfully(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    a = await job(client, "a", "https://one.test/a")
    b = await job(client, "b", "https://two.test/b", namespace="ops")
    first, second, third = [await run(api_node, client, job_id) for job_id in (a, b, b)]
    listed = await letters(client)
    assert ids(listed) == [third, second, first]
    assert [(target["target"], target["runs"]) for target in listed["targets"]] == [
        ("two.test:443", 2),
        ("one.test:443", 1),
    ]
    assert ids(await letters(client, target="one.test:443")) == [first]
    assert ids(await letters(client, namespace="ops", job="ops/b")) == [third, second]
    await run(api_node, client, a, AttemptOutcome.SUCCESS)
    assert ids(await letters(client, recovered=True)) == [first]
    assert ids(await letters(client, recovered=False)) == [third, second]
    response = await client.post(f"/api/v1/executions/{second}/replay")
    replay = response.json()["data"]["replay_execution_id"]
    assert ids(await letters(client)) == [third, first], "it is under way"
    end(api_node, replay, FAILED)
    assert ids(await letters(client)) == [replay, third, first], "it stands for what it replays"
    response = await client.post(f"/api/v1/executions/{replay}/replay")
    end(api_node, response.json()["data"]["replay_execution_id"], AttemptOutcome.SUCCESS)
    assert ids(await letters(client)) == [third, first]


async def test_dead_letters_are_redriven_once_and_oldest_first(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    a = await job(client, "a", "https://one.test/a")
    failed = [await run(api_node, client, a) for _ in range(3)]
    body = {"target": "one.test:443", "per_minute": 30, "note": "fixed"}
    dry_run = await client.post(REDRIVES, json=body, params={"dry_run": "true"})
    assert (dry_run.status_code, dry_run.json()["data"]["lasts"]) == (200, "6s")
    assert (await client.get(REDRIVES)).json()["data"]["total"] == 0
    key = {"Idempotency-Key": "once"}
    created = await client.post(REDRIVES, json=body, headers=key)
    assert created.status_code == 202, created.text
    redrive = created.json()["data"]
    assert (redrive["total"], redrive["left"], redrive["state"]) == (3, 3, "running")
    assert (await client.post(REDRIVES, json=body, headers=key)).json()["data"] == redrive
    assert (await letters(client))["total"] == 0
    view = api_node.store.view
    for command in plan_redrives(view, epoch=view.epoch, now=view.now_us):
        api_node.store.apply(command)
    assert [execution.replay_of for execution in view.open_executions()] == failed[:1]
    stopped = await client.delete(f"{REDRIVES}/{redrive['id']}")
    assert stopped.json()["data"]["state"] == "cancelled"
    assert ids(await letters(client)) == failed[:0:-1], "what was left is there again"


@pytest.mark.parametrize(
    ("body", "field"),
    [
        ({}, "executions"),
        ({"executions": []}, "executions"),
        ({"executions": ["exe_1"], "target": "a"}, "executions"),
        ({"target": "a", "per_minute": 0}, "per_minute"),
        ({"since": "soon"}, "since"),
        ({"target": "a", "speed": 1}, "speed"),
    ],
)
async def test_invalid_redrive_request_is_rejected_with_its_field(
    client: httpx.AsyncClient, body: dict[str, Any], field: str
) -> None:
    response = await client.post(REDRIVES, json=body)
    assert response.status_code == 400, response.text
    assert field in [detail["field"] for detail in response.json()["error"]["details"]]


async def test_run_that_is_not_a_dead_letter_cannot_be_redriven(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    a = await job(client, "a", "https://one.test/a")
    good = await run(api_node, client, a, AttemptOutcome.SUCCESS)
    response = await client.post(REDRIVES, json={"executions": [good, "exe_none"]})
    assert response.status_code == 404, response.text
    assert (await client.delete(f"{REDRIVES}/rdr_none")).status_code == 404
