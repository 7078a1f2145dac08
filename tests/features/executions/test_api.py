from __future__ import annotations

import asyncio
from typing import Any

import httpx
import pytest

from engine.model.runs.execution import AttemptOutcome
from engine.state.messages import Command, Result
from engine.state.messages.cluster import Barrier
from engine.state.messages.executions import TriggerJob
from tests.kit.api_node import ApiNode
from tests.kit.features.executions import JOB, trigger


def run_all(api_node: ApiNode) -> None:
    """Run every pending run to success."""
    for execution in api_node.store.view.open_executions():
        api_node.begin(execution.id)
        api_node.finish(execution.id)


async def test_a_triggered_run_is_pending_then_recorded_with_its_steps(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    identity = await trigger(client)
    url = f"/api/v1/jobs/default/nightly/executions/{identity}"
    assert (await client.get(url)).json()["data"]["status"] == "pending"
    api_node.begin(identity)
    running = (await client.get(url)).json()["data"]
    assert (running["status"], running["job_version"]) == ("running", 1)
    api_node.finish(identity)
    data = (await client.get(f"/api/v1/executions/{identity}")).json()["data"]
    assert data["status"] == "success"
    assert data["duration"] == 1_500_000
    assert data["trigger"] == "manual"
    assert [step["kind"] for step in data["attempts_detail"][0]["steps"]] == ["request", "complete"]


async def test_trigger_with_wait_returns_the_finished_run(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB)

    added = asyncio.Event()
    api_node.store.subscribe(
        lambda committed: added.set() if committed.kind == "TriggerJob" else None
    )

    async def run() -> None:
        await added.wait()
        identity = api_node.store.view.open_executions()[0].id
        api_node.begin(identity)
        api_node.finish(identity)

    task = asyncio.create_task(run())
    response = await client.post("/api/v1/jobs/default/nightly/trigger?wait=30s")
    await task
    assert response.status_code == 200
    assert response.json()["data"]["status"] == "success"


async def test_trigger_returns_202_when_the_wait_times_out(client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    response = await client.post("/api/v1/jobs/default/nightly/trigger?wait=30ms")
    assert response.status_code == 202
    assert response.json()["data"]["status"] == "pending"


@pytest.mark.slow
async def test_pagination_lists_each_open_and_finished_run_once(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    ids = [await trigger(client) for _ in range(7)]
    for identity in ids[:4]:
        api_node.begin(identity)
        api_node.finish(identity)
    assert api_node.history.wait_for(api_node.store.index, 120)
    for limit in (1, 2, 3, 5, 20):
        listed: list[str] = []
        cursor = ""
        while True:
            url = f"/api/v1/jobs/default/nightly/executions?limit={limit}{cursor}"
            data = (await client.get(url)).json()["data"]
            assert data["total"] == 7
            listed += [row["id"] for row in data["executions"]]
            if data["next_cursor"] is None:
                break
            cursor = f"&cursor={data['next_cursor']}"
        assert sorted(listed) == sorted(ids), limit
        assert set(listed[:3]) == set(ids[4:])
    running = (await client.get("/api/v1/executions?status=pending,running")).json()["data"]
    assert running["total"] == 3


async def test_a_finished_run_is_replayed(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    identity = await trigger(client)
    api_node.begin(identity)
    api_node.finish(identity, AttemptOutcome.SUCCESS)
    url = f"/api/v1/jobs/default/nightly/executions/{identity}/replay"
    data = (await client.post(url)).json()["data"]
    assert data["original_execution_id"] == identity
    replay = (await client.get(f"/api/v1/executions/{data['replay_execution_id']}")).json()["data"]
    assert replay["trigger"] == "replay"
    assert replay["replay_of"] == identity


async def test_a_run_is_replayed_with_a_change(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    identity = await trigger(client)
    api_node.begin(identity)
    api_node.finish(identity, AttemptOutcome.SUCCESS)
    url = f"/api/v1/executions/{identity}/replay"
    change = {"url": "http://127.0.0.1:9/other", "timeout": "7s"}
    data = (await client.post(url, json={"change": change})).json()["data"]
    replay = data["replay_execution_id"]
    read = (await client.get(f"/api/v1/executions/{replay}")).json()["data"]
    api_node.begin(replay)
    api_node.finish(replay)
    ended = (await client.get(f"/api/v1/executions/{replay}")).json()["data"]
    for run in (read, ended):
        assert run["change"] == change
        assert run["request"]["url"] == change["url"]
        assert [difference["field"] for difference in run["differences"]] == ["url", "timeout"]
    original = (await client.get(f"/api/v1/executions/{identity}")).json()["data"]
    assert [(entry["id"], entry["status"]) for entry in original["replays"]] == [
        (replay, "success")
    ]
    assert original["timezone"] == "UTC"


async def test_invalid_replay_change_is_rejected_with_its_field(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    identity = await trigger(client)
    api_node.begin(identity)
    api_node.finish(identity, AttemptOutcome.SUCCESS)
    url = f"/api/v1/executions/{identity}/replay"
    for body, field in (({"change": {"url": "x"}}, "change.url"), ({"chnage": {}}, "chnage")):
        response = await client.post(url, json=body)
        assert response.status_code == 400
        assert response.json()["error"]["details"][0]["field"] == field


async def test_an_open_run_is_cancelled_once(client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    identity = await trigger(client)
    response = await client.post(f"/api/v1/executions/{identity}/cancel")
    assert response.status_code == 200
    assert response.json()["data"]["status"] == "cancelled"
    assert (await client.post(f"/api/v1/executions/{identity}/cancel")).status_code == 409
    assert (await client.post("/api/v1/executions/nothing/cancel")).status_code == 404


async def test_cancel_with_the_same_idempotency_key_returns_the_first_response(
    client: httpx.AsyncClient,
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    url = f"/api/v1/executions/{await trigger(client)}/cancel"
    responses = [await client.post(url, headers={"Idempotency-Key": "once"}) for _ in range(2)]
    assert [response.status_code for response in responses] == [200, 200]
    assert responses[0].json() == responses[1].json()


async def test_cancel_succeeds_while_the_history_is_behind(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    identity = await trigger(client)
    before = (await client.get(f"/api/v1/executions/{identity}")).json()["data"]
    monkeypatch.setattr(api_node.history, "wait_for", lambda *_: False)
    monkeypatch.setattr(api_node.queries, "execution", lambda _: None)
    response = await client.post(f"/api/v1/executions/{identity}/cancel")
    assert response.status_code == 200
    cancelled = response.json()["data"]
    assert cancelled["status"] == "cancelled"
    assert cancelled.items() <= (before | {"status": "cancelled"}).items()
    assert api_node.store.view.execution(identity) is None


async def test_run_unknown_to_a_lagging_node_can_be_cancelled(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]["id"]
    propose = api_node.store.propose

    async def behind(command: Command, **options: Any) -> Result:
        """Apply an entry committed elsewhere just before this node's own proposal."""
        api_node.store.apply(TriggerJob(job_id=job, execution_id="exe_elsewhere"))
        return await propose(command, **options)

    monkeypatch.setattr(api_node.store, "propose", behind)
    response = await client.post("/api/v1/executions/exe_elsewhere/cancel")
    assert (response.status_code, response.json()["data"]["status"]) == (200, "cancelled")


async def test_run_unknown_to_a_lagging_node_can_be_replayed(
    api_node: ApiNode, client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]["id"]
    propose = api_node.store.propose

    async def behind(command: Command, **options: Any) -> Result:
        if isinstance(command, Barrier):
            api_node.store.apply(TriggerJob(job_id=job, execution_id="exe_elsewhere"))
            run_all(api_node)
        return await propose(command, **options)

    monkeypatch.setattr(api_node.store, "propose", behind)
    response = await client.post("/api/v1/executions/exe_elsewhere/replay")
    assert response.status_code == 200, response.text


@pytest.mark.parametrize("is_replay", [False, True])
async def test_request_with_an_evicted_idempotency_key_does_not_run_again(
    api_node: ApiNode, client: httpx.AsyncClient, is_replay: bool, few_remembered_requests: int
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    url = "/api/v1/jobs/default/nightly/trigger"
    if is_replay:
        url = f"/api/v1/executions/{await trigger(client)}/replay"
        run_all(api_node)
    first = await client.post(url, headers={"Idempotency-Key": "once"})
    run_all(api_node)
    for number in range(few_remembered_requests):
        api_node.store.apply(Barrier(), request_id=f"r{number}")
    assert api_node.history.wait_for(api_node.store.index, 120)
    repeated = await client.post(url, headers={"Idempotency-Key": "once"})
    assert (repeated.status_code, repeated.json()) == (first.status_code, first.json())
    assert api_node.store.view.open_executions() == []
    runs = (await client.get("/api/v1/executions")).json()["data"]["total"]
    assert runs == 1 + is_replay


async def test_request_with_an_evicted_idempotency_key_waits_for_the_history(
    api_node: ApiNode, client: httpx.AsyncClient, few_remembered_requests: int
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    url, once = "/api/v1/jobs/default/nightly/trigger", {"Idempotency-Key": "once"}
    first = await client.post(url, headers=once)
    with api_node.history.writer._writing:
        run_all(api_node)
        for number in range(few_remembered_requests):
            api_node.store.apply(Barrier(), request_id=f"r{number}")
        repeated = asyncio.create_task(client.post(url, headers=once))
        await asyncio.sleep(0.3)
    assert (await repeated).json() == first.json()
    assert api_node.store.view.open_executions() == []


async def test_an_execution_belongs_to_its_job(client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    await client.post("/api/v1/jobs", json=JOB | {"name": "other"})
    identity = await trigger(client)
    response = await client.get(f"/api/v1/jobs/default/other/executions/{identity}")
    assert response.status_code == 404


async def test_runs_are_filtered_by_time_range(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    over, running = await trigger(client), await trigger(client)
    api_node.begin(over)
    api_node.finish(over)
    assert api_node.history.wait_for(api_node.store.index, 120)

    async def found(**params: str) -> set[str]:
        data = (await client.get("/api/v1/executions", params=params)).json()["data"]
        assert data["total"] == len(data["executions"])
        return {row["id"] for row in data["executions"]}

    assert await found(since="2020-01-01T00:00:00Z", until="2399-01-01T00:00:00Z") == {
        over,
        running,
    }
    assert await found(until="2020-01-01T00:00:00Z") == set()
    assert await found(since="2399-01-01T00:00:00Z") == set()


async def test_a_jobs_runs_include_one_that_has_just_finished(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    for _ in range(5):
        identity = await trigger(client)
        run_all(api_node)
        page = (await client.get("/api/v1/jobs/default/nightly/executions")).json()["data"]
        assert [run["id"] for run in page["executions"][:1]] == [identity]
