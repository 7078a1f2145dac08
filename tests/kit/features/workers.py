"""The requests with which a worker joins, claims runs and reports them."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import httpx

from app.node.callback_tokens import SealedCallbacks
from engine.dispatch.http.async_targets import TOKEN_HEADER, Callback, NoCallbacks
from tests.kit.api_node import ApiNode

ROOT = {"Authorization": "Bearer an-administrator's-key"}
W1 = "/api/v1/workers/w1"


async def pending_run(
    api_node: ApiNode,
    client: httpx.AsyncClient,
    name: str = "a",
    headers: Any = None,
    **fields: Any,
) -> str:
    """Create a run that waits for a worker with host=db1, and return its ID."""
    command = {"run": "echo", "labels": {"host": "db1"}, **fields.pop("command", {})}
    document = {
        "name": name,
        "schedule": "@daily",
        "concurrency": "allow",
        "dispatch": {"type": "command", "command": command},
        **fields,
    }
    created = await client.post("/api/v1/jobs", json=document, headers=headers)
    assert created.status_code == 201, created.text
    job = created.json()["data"]["id"]
    run = await client.post(f"/api/v1/jobs/{job}/trigger", headers=headers)
    identity = str(run.json()["data"]["id"])
    api_node.begin(identity)
    return identity


async def join(client: httpx.AsyncClient, path: str = W1, **options: Any) -> httpx.Response:
    body = {"session": "s", "labels": {"host": "db1"}, "places": 2}
    return await client.put(path, json=body, **options)


async def claim(client: httpx.AsyncClient, path: str = W1, **asked: Any) -> Any:
    headers = asked.pop("headers", None)
    body = {"session": "s", "turn": 1, **asked}
    response = await client.post(f"{path}/claim", json=body, headers=headers)
    assert response.status_code == 200, response.text
    return response.json()["data"]


def run_report(run: str, attempt: int = 1, **ran: Any) -> dict[str, Any]:
    ran = {"began": True, "exit_status": 0, "output": "done"} | ran
    ran.setdefault("step_output", ran["output"])
    return {"execution_id": run, "attempt": attempt, "took_us": 1_000, "ran": ran}


CONFIG = {"run": "true", "labels": {"role": "web"}, "env": {"WORKER": "${{ item }}"}}
STEP = {"type": "script", "every_worker": True, "config": CONFIG}


def token(api_node: ApiNode, run: str, attempt: int = 1) -> dict[str, str]:
    callbacks = SealedCallbacks(api_node.keyring, "http://node:8080/")
    callback = callbacks.for_attempt(run, attempt)
    assert callback.url == f"http://node:8080/api/v1/executions/{run}"
    return {TOKEN_HEADER: callback.token}


async def wait_until(condition: Callable[[], Any]) -> None:
    while True:
        if condition():
            return
        await asyncio.sleep(0.01)


TOKEN = "t0ken-of-this-attempt"


class ReversingCallbacks(NoCallbacks):
    def for_attempt(self, execution_id: str, attempt: int) -> Callback:
        return Callback(f"http://node/{execution_id}/{attempt}", TOKEN)

    def seal(self, url: str) -> str:
        return url[::-1]

    def open(self, sealed: str) -> str:
        return sealed[::-1]
