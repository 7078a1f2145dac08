"""Workers of a release older than 0.2.0 are refused, with the step to take."""

from engine.state.messages.workers import RegisterWorker
from tests.kit.features.workers import W1

REFUSAL = "the worker w1 runs 0.1.4, but 0.2.0 or later is needed; upgrade it, and start it again"
WORKER = {"session": "s", "labels": {"host": "db1"}}


async def test_an_outdated_worker_cannot_register(client):
    refused = await client.put(W1, json=WORKER | {"version": "0.1.4"})
    assert (refused.status_code, refused.json()["error"]["message"]) == (403, REFUSAL)
    assert (await client.put(W1, json=WORKER | {"version": "0.2.0"})).is_success


async def test_a_worker_from_before_the_upgrade_finishes_its_commands_and_gets_no_more(
    api_node, client
):
    api_node.store.apply(
        RegisterWorker(worker="w1", session="s", labels=("host=db1",), version="0.1.4", places=2)
    )
    command = {"run": "true", "labels": {"host": "db1"}}
    job = {
        "name": "a",
        "schedule": "@manually",
        "dispatch": {"type": "command", "command": command},
    }
    await client.post("/api/v1/jobs", json=job)
    api_node.begin((await client.post("/api/v1/jobs/default/a/trigger")).json()["data"]["id"])

    claim = {"session": "s", "turn": 1, "most": 1, "wait_s": 0}
    running = {"holds": [["exe_1", 1]], "index": 1 << 40}
    busy = await client.post(f"{W1}/claim", json=claim | running)
    assert busy.json()["data"]["orders"] == []
    idle = await client.post(f"{W1}/claim", json=claim)
    assert (idle.status_code, idle.json()["error"]["message"]) == (403, REFUSAL)
