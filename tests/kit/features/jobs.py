"""Job documents and the requests that store them."""

from __future__ import annotations

from typing import Any

import httpx

HTTP_SERVICE = {"url": "http://127.0.0.1:9/run"}


def document(name: str = "nightly", **more: Any) -> dict[str, Any]:
    return {"name": name, "schedule": "25 2 * * *", "webhook": HTTP_SERVICE} | more


async def create(client: httpx.AsyncClient, name: str = "nightly", **more: Any) -> dict[str, Any]:
    response = await client.post("/api/v1/jobs", json=document(name, **more))
    assert response.status_code == 201, response.text
    data: dict[str, Any] = response.json()["data"]
    return data


AUTHOR = {"name": "author", "permissions": ["job:*", "execution:*"], "not_own": ["job:enable"]}
NEW = {"changes": {"webhook": {"url": "http://127.0.0.1:9/new"}}, "steps": [50]}
