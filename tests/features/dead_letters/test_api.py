"""Runs that failed for good: found, chosen, and sent again, over REST."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from engine.model.runs.execution import AttemptOutcome
from engine.scheduler.redrives import plan_redrives
from tests.kit.door import Door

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
    made = await client.post("/api/v1/jobs", json=body)
    assert made.status_code == 201, made.text
    return str(made.json()["data"]["id"])


async def run(
    door: Door, client: httpx.AsyncClient, job_id: str, outcome: AttemptOutcome = FAILED
) -> str:
    asked = await client.post(f"/api/v1/jobs/{job_id}/trigger")
    identity = str(asked.json()["data"]["id"])
    end(door, identity, outcome)
    return identity


def end(door: Door, identity: str, outcome: AttemptOutcome) -> None:
    door.begin(identity)
    door.finish(identity, outcome)


async def letters(client: httpx.AsyncClient, **asked: Any) -> dict[str, Any]:
    answer = await client.get(LETTERS, params=asked)
    assert answer.status_code == 200, answer.text
    return dict(answer.json()["data"])


def ids(found: dict[str, Any]) -> list[str]:
    return [one["execution_id"] for one in found["dead_letters"]]


async def test_what_failed_is_listed_until_it_is_made_good(
    door: Door, client: httpx.AsyncClient
) -> None:
    a = await job(client, "a", "https://one.test/a")
    b = await job(client, "b", "https://two.test/b", namespace="ops")
    first, second, third = [await run(door, client, one) for one in (a, b, b)]
    found = await letters(client)
    assert ids(found) == [third, second, first]
    assert [(one["target"], one["runs"]) for one in found["targets"]] == [
        ("two.test:443", 2),
        ("one.test:443", 1),
    ]
    assert ids(await letters(client, target="one.test:443")) == [first]
    assert ids(await letters(client, namespace="ops", job="ops/b")) == [third, second]
    await run(door, client, a, AttemptOutcome.SUCCESS)
    assert ids(await letters(client, recovered=True)) == [first]
    assert ids(await letters(client, recovered=False)) == [third, second]
    again = await client.post(f"/api/v1/executions/{second}/replay")
    replay = again.json()["data"]["replay_execution_id"]
    assert ids(await letters(client)) == [third, first], "it is under way"
    end(door, replay, FAILED)
    assert ids(await letters(client)) == [replay, third, first], "it stands for what it replays"
    again = await client.post(f"/api/v1/executions/{replay}/replay")
    end(door, again.json()["data"]["replay_execution_id"], AttemptOutcome.SUCCESS)
    assert ids(await letters(client)) == [third, first]


async def test_they_are_sent_again_oldest_first_and_once(
    door: Door, client: httpx.AsyncClient
) -> None:
    a = await job(client, "a", "https://one.test/a")
    failed = [await run(door, client, a) for _ in range(3)]
    asked = {"target": "one.test:443", "per_minute": 30, "note": "fixed"}
    looked = await client.post(REDRIVES, json=asked, params={"dry_run": "true"})
    assert (looked.status_code, looked.json()["data"]["lasts"]) == (200, "6s")
    assert (await client.get(REDRIVES)).json()["data"]["total"] == 0
    key = {"Idempotency-Key": "once"}
    made = await client.post(REDRIVES, json=asked, headers=key)
    assert made.status_code == 202, made.text
    redrive = made.json()["data"]
    assert (redrive["total"], redrive["left"], redrive["state"]) == (3, 3, "running")
    assert (await client.post(REDRIVES, json=asked, headers=key)).json()["data"] == redrive
    assert (await letters(client))["total"] == 0
    view = door.store.view
    for command in plan_redrives(view, epoch=view.epoch, now=view.now_us):
        door.store.apply(command)
    assert [one.replay_of for one in view.open_executions()] == failed[:1]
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
async def test_a_request_that_says_nothing_or_too_much_is_refused(
    client: httpx.AsyncClient, body: dict[str, Any], field: str
) -> None:
    answer = await client.post(REDRIVES, json=body)
    assert answer.status_code == 400, answer.text
    assert field in [one["field"] for one in answer.json()["error"]["details"]]


async def test_what_is_no_dead_letter_is_not_sent(door: Door, client: httpx.AsyncClient) -> None:
    a = await job(client, "a", "https://one.test/a")
    good = await run(door, client, a, AttemptOutcome.SUCCESS)
    answer = await client.post(REDRIVES, json={"executions": [good, "exe_none"]})
    assert answer.status_code == 404, answer.text
    assert (await client.delete(f"{REDRIVES}/rdr_none")).status_code == 404
