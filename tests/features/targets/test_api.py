"""Targets over REST: how they do, for whom they are shown, and who may switch them."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from engine.model.circuit import Circuit
from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.targets import PutOff, PutOffAttempts, RecordTargets
from tests.kit.access import ADMIN, bearer, give_key, guarded
from tests.kit.door import Door, open_door

USAGE = "/api/v1/targets/-/usage"
ROOT = bearer(ADMIN)
Pair = tuple[Door, httpx.AsyncClient]


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[Pair]:
    async with open_door(tmp_path, guarded(str(tmp_path))) as opened:
        yield opened


async def run(pair: Pair, place: str, host: str, outcome: AttemptOutcome) -> dict[str, Any]:
    """A job that ran once, and its second run, which waits to begin."""
    door, client = pair
    job = {"name": "a", "namespace": place, "schedule": "@daily", "concurrency": "allow"}
    job["webhook"] = {"url": f"http://{host}/run"}
    job["retry_policy"] = {"max_attempts": 1}
    made = (await client.post("/api/v1/jobs", json=job, headers=ROOT)).json()["data"]
    path = f"/api/v1/jobs/{made['id']}/trigger"
    first, second = [(await client.post(path, headers=ROOT)).json()["data"] for _ in range(2)]
    door.begin(first["id"])
    door.finish(first["id"], outcome)
    assert door.history.wait_for(door.store.index, 60)
    return second


async def test_a_target_is_shown_to_those_whose_jobs_call_it(pair: Pair) -> None:
    _, client = pair
    await run(pair, "red", "red.example", AttemptOutcome.SUCCESS)
    await run(pair, "blue", "blue.example", AttemptOutcome.FAILED)
    for name in ("red", "blue"):
        said = {"target": f"{name}.example:80", "reason": f"{name} moves", "for": "2h"}
        answer = await client.post("/api/v1/targets/-/open", json=said, headers=ROOT)
        assert answer.status_code == 200, answer.text
    red = await give_key(client, "red", ["viewer"], "red")
    (one,) = (await client.get(USAGE, headers=red)).json()["data"]["targets"]
    assert (one["target"], one["state"], one["by"]) == ("red.example:80", "open", "root")
    assert (one["calls"], one["error_rate"], one["jobs"]) == (1, 0.0, ["red/a"])
    assert one["p99_ms"] == pytest.approx(1.5, rel=0.1)
    assert (await client.get(USAGE, headers=red, params={"target": "blue.example:80"})).is_error
    both = (await client.get(USAGE, headers=ROOT)).json()["data"]
    assert {one["target"]: one["failed"] for one in both["targets"]} == {
        "red.example:80": 0,
        "blue.example:80": 1,
    }


async def test_switching_a_target_needs_the_right_everywhere_and_its_name(pair: Pair) -> None:
    door, client = pair
    await run(pair, "red", "red.example", AttemptOutcome.SUCCESS)
    said = {"target": "http://Red.Example/run"}
    some = await give_key(client, "red", ["operator"], "red")
    assert (await client.post("/api/v1/targets/-/open", json=said, headers=some)).status_code == 403
    wrong = {"target": "red.example"}
    answer = await client.post("/api/v1/targets/-/open", json=wrong, headers=ROOT)
    assert (answer.status_code, "perhaps red.example:80" in answer.text) == (404, True)
    found = Circuit(target="red.example:80", is_open=True, reason="", is_tried=True)
    door.store.apply(RecordTargets(epoch=door.store.view.epoch, opened=(found,)))
    (one,) = (await client.get(USAGE, headers=ROOT, params=said)).json()["data"]["targets"]
    assert (one["target"], one["state"]) == ("red.example:80", "half-open")
    late = said | {"until": "2020-01-01T00:00:00Z"}
    assert (await client.post("/api/v1/targets/-/close", json=late, headers=ROOT)).is_error


async def test_a_run_says_which_target_it_waits_for(pair: Pair) -> None:
    door, client = pair
    waiting = await run(pair, "red", "red.example", AttemptOutcome.SUCCESS)
    door.begin(waiting["id"])
    begun = door.store.view.execution(waiting["id"]).attempt_started_us
    why, until = "red.example:80 to recover: 9 of 10 calls failed", begun + 3_600_000_000
    one = PutOff(waiting["id"], 1, begun, "red.example:80", why, until)
    door.store.apply(PutOffAttempts(epoch=door.store.view.epoch, attempts=(one,)))
    shown = (await client.get(f"/api/v1/executions/{waiting['id']}", headers=ROOT)).json()["data"]
    assert (shown["status"], shown["reason"]) == ("pending", f"waits for {why}")
    (target,) = (await client.get(USAGE, headers=ROOT)).json()["data"]["targets"]
    assert (target["waiting"], target["running"]) == (1, 0)
    metrics = (await client.get("/metrics", headers=ROOT)).text
    assert 'chronos_target_waiting_runs{target="red.example:80"} 1.0' in metrics


async def test_what_workers_take_is_not_switched(pair: Pair) -> None:
    _, client = pair
    command = {"run": "true", "labels": {"host": "db1"}}
    job = {"name": "a", "schedule": "@daily", "dispatch": {"type": "command", "command": command}}
    assert (await client.post("/api/v1/jobs", json=job, headers=ROOT)).status_code == 201
    said = {"target": "command://host=db1"}
    answer = await client.post("/api/v1/targets/-/open", json=said, headers=ROOT)
    assert answer.status_code == 409, answer.text
    assert answer.json()["error"]["details"][0]["hint"] == "pause the jobs, or stop the workers"
