"""A trigger with its job, and the events that start it."""

from __future__ import annotations

import asyncio
import json
from typing import Any

import httpx

from engine.scheduler.events import DueBatches, prepare_batches
from engine.state.messages.events import StartBatches
from tests.kit.api_node import ApiNode

JOB = {
    "name": "invoice",
    "schedule": "@yearly",
    "concurrency": "allow",
    "webhook": {
        "url": "http://127.0.0.1:9/orders/${{ event.data.id }}",
        "method": "POST",
        "body": '{"total": ${{ event.data.total }}}',
    },
}
TRIGGER = {"name": "paid", "job": "invoice", "event_types": ["order.*"]}
ORDER = {"id": "e1", "source": "/shop", "type": "order.paid", "data": {"id": "a/7", "total": 12}}


async def post_ok(client: httpx.AsyncClient, path: str, body: Any) -> Any:
    response = await client.post(f"/api/v1/{path}", json=body)
    assert response.is_success, response.text
    return response.json()["data"]


async def send(client: httpx.AsyncClient, body: Any, **how: Any) -> list[dict[str, Any]]:
    content = body if isinstance(body, bytes) else json.dumps(body).encode()
    response = await client.post("/api/v1/events", content=content, **how)
    assert response.status_code == 202, response.text
    accepted: list[dict[str, Any]] = response.json()["data"]["events"]
    return accepted


def start_due_batches(api_node: ApiNode) -> None:
    """Start the event batches that are due, as the leader would."""
    view = api_node.store.view
    due = DueBatches(view)
    due.rebuild()
    now = api_node.store.now_us()
    api_node.store.apply(
        StartBatches(epoch=view.epoch, batches=prepare_batches(view, due.pop_startable(now)))
    )
    api_node.prepare()


async def until(condition: Any) -> None:
    async with asyncio.timeout(10):
        while not condition():  # noqa: ASYNC110  # there is no event to wait on
            await asyncio.sleep(0.01)
