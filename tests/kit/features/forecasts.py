"""A job to forecast, and access to the responses."""

from __future__ import annotations

from typing import Any

import httpx

JOB = {"name": "a", "schedule": "@hourly", "webhook": {"url": "http://127.0.0.1:9/"}}


async def data(client: httpx.AsyncClient, path: str, **query: Any) -> Any:
    response = await client.get(f"/api/v1/{path}", params=query)
    assert response.is_success, response.text
    return response.json()["data"]
