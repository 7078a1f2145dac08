"""Jobs for namespaces with quotas."""

from __future__ import annotations

from typing import Any

import httpx


def job(name: str, **fields: Any) -> dict[str, Any]:
    webhook = {"url": "http://127.0.0.1:9/run"}
    return {"name": name, "schedule": "@daily", "webhook": webhook, "concurrency": "allow"} | fields


async def post_ok(client: httpx.AsyncClient, path: str, body: Any, **how: Any) -> Any:
    response = await client.post(f"/api/v1/{path}", json=body, **how)
    assert response.is_success, response.text
    return response.json()["data"]
