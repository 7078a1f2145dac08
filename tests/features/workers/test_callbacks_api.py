"""Tests for targets that respond with 202 and report later using a callback token."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from engine.dispatch.http.async_targets import TOKEN_HEADER
from engine.state.messages.executions import Begin, StartExecutions
from tests.kit.api_node import ApiNode
from tests.kit.features.workers import token
from tests.kit.sizes import sampled

ACCEPTED = {"timeout": "2h", "silence": "10m"}


async def accepted_run(
    api_node: ApiNode, client: httpx.AsyncClient, body: str = "", **fields: Any
) -> tuple[str, dict[str, str]]:
    """Start a run whose target works asynchronously; return its ID and callback headers."""
    await api_node.keyring.ready()
    webhook = {"url": "http://127.0.0.1:9/", "accepted": ACCEPTED, "body": body}
    retry = {"max_attempts": 2, "initial_interval": "1ms"}
    job = {"name": "a", "schedule": "@daily", "webhook": webhook, "retry_policy": retry}
    created = await client.post("/api/v1/jobs", json=job | fields)
    assert created.json()["data"]["webhook"]["accepted"] == ACCEPTED
    run = (await client.post("/api/v1/jobs/default/a/trigger")).json()["data"]["id"]
    api_node.begin(run)
    return run, token(api_node, run)


async def test_a_target_reports_progress_and_completion(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    run, headers = await accepted_run(api_node, client)
    path = f"/api/v1/executions/{run}"
    assert (await client.post(f"{path}/heartbeat", headers=headers)).status_code == 200
    assert (await client.post(f"{path}/log", content="half", headers=headers)).status_code == 200
    assert (await client.post(f"{path}/log", json={"text": "more"}, headers=headers)).is_success
    assert (await client.get(path)).json()["data"]["response"] == "half\nmore"
    ended = await client.post(f"{path}/complete", json={"output": "all"}, headers=headers)
    assert ended.json()["data"]["status"] == "success"
    execution = (await client.get(path)).json()["data"]
    assert (execution["status"], execution["response"]) == ("success", "half\nmore\nall")


@pytest.mark.parametrize(("is_ok", "status"), [("true", "success"), ("false", "pending")])
async def test_the_success_condition_applies_to_a_callback(api_node, client, is_ok, status):
    run, headers = await accepted_run(
        api_node, client, success_condition="response.json.ok", guarantee="at_most_once"
    )
    path, output = f"/api/v1/executions/{run}", f'{{"ok": {is_ok}, "log": "{"x" * 99_000}"}}'
    await client.post(f"{path}/complete", json={"output": output}, headers=headers)
    assert (await client.get(path)).json()["data"]["status"] == status


async def test_secrets_are_redacted_from_callbacks(api_node, client):
    await api_node.keyring.ready()
    await client.post("/api/v1/secrets", json={"name": "pw", "value": 'made-up "value"'})
    run, headers = await accepted_run(api_node, client, body="${secret:pw}")
    path = f"/api/v1/executions/{run}"
    await client.post(f"{path}/log", content=f"got {headers[TOKEN_HEADER]}", headers=headers)
    await client.post(f"{path}/log", content="got made-up%20%22value%22", headers=headers)
    await client.post(f"{path}/complete", content='used made-up "value".', headers=headers)
    assert (await client.get(path)).json()["data"]["response"] == "got ***\ngot ***\nused ***."


async def test_late_and_repeated_callbacks_get_a_clear_response(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    run, first = await accepted_run(api_node, client)
    path = f"/api/v1/executions/{run}/complete"
    failed = {"status": "failed", "error": "disk full"}
    assert (await client.post(path, json=failed, headers=first)).status_code == 200
    again = await client.post(path, json=failed, headers=first)
    assert again.json()["data"]["repeated"] is True
    other = await client.post(path, headers=first)
    assert other.status_code == 409
    message = other.json()["error"]["message"]
    assert message.startswith("attempt 1 ended as failed: disk full; the execution is pending")
    begin = StartExecutions(epoch=api_node.store.view.epoch, begins=(Begin(run, 2),))
    api_node.store.apply(begin)
    assert (await client.post(path, headers=token(api_node, run, 2))).status_code == 200
    late = await client.post(f"/api/v1/executions/{run}/heartbeat", headers=first)
    assert "the execution is success" in late.json()["error"]["message"]


@pytest.mark.parametrize(
    ("headers", "words"),
    [({}, "is missing"), ({TOKEN_HEADER: "guess"}, "not issued by this cluster")],
)
async def test_a_callback_requires_the_token_of_its_run(
    api_node: ApiNode, client: httpx.AsyncClient, headers: dict[str, str], words: str
) -> None:
    run, _ = await accepted_run(api_node, client)
    response = await client.post(f"/api/v1/executions/{run}/complete", headers=headers)
    assert response.status_code == 401
    assert words in response.json()["error"]["message"]
    other = await client.post("/api/v1/executions/exe_2/complete", headers=token(api_node, run))
    assert "for another execution" in other.json()["error"]["message"]


@pytest.mark.parametrize(
    ("body", "field"),
    sampled(
        [({"status": "good"}, "status"), ({"output": 1}, "output"), ({"result": "x"}, "result")],
        quick=1,
    ),
)
async def test_an_invalid_report_does_not_end_the_run(
    api_node: ApiNode, client: httpx.AsyncClient, body: Any, field: str
) -> None:
    run, headers = await accepted_run(api_node, client)
    response = await client.post(f"/api/v1/executions/{run}/complete", json=body, headers=headers)
    assert response.json()["error"]["details"][0]["field"] == field
    assert (await client.get(f"/api/v1/executions/{run}")).json()["data"]["status"] == "running"


async def test_invalid_accepted_settings_are_rejected(client: httpx.AsyncClient) -> None:
    for accepted in (True, {"timeout": "1ms"}, {"silence": 5}, {"other": "1s"}):
        webhook = {"url": "http://127.0.0.1:9/", "accepted": accepted}
        job = {"name": "a", "schedule": "@daily", "webhook": webhook}
        assert (await client.post("/api/v1/jobs", json=job)).status_code == 400, accepted


async def test_a_completion_has_outputs_and_a_lost_one_fails_it(api_node, client):
    run, headers = await accepted_run(api_node, client, success_condition="metrics.rows == 3")
    path, outputs = f"/api/v1/executions/{run}", {"rows": 3, "ids": [1], "big": "x" * 70_000}
    report = {"outputs": outputs, "warnings": [f"got {headers[TOKEN_HEADER]}"]}
    await client.post(f"{path}/complete", json=report, headers=headers)
    api_node.history.written_upto(api_node.store.index)
    ended = (await client.get(path)).json()["data"]
    assert (ended["status"], ended["metrics"]) == ("failed", {"rows": 3})
    assert ended["attempts_detail"][0]["outputs"] == {"rows": "3", "ids": "[1]"}
    assert ended["warnings"][0] == "got ***"
    assert "'big' cannot be stored" in ended["error"]
