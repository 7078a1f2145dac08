"""A job, and a request that runs it."""

from __future__ import annotations

import httpx

JOB = {
    "name": "nightly",
    "schedule": "25 2 * * *",
    "concurrency": "allow",
    "webhook": {"url": "http://127.0.0.1:9/run"},
}


async def trigger(client: httpx.AsyncClient, ref: str = "default/nightly") -> str:
    response = await client.post(f"/api/v1/jobs/{ref}/trigger")
    assert response.status_code == 202, response.text
    return str(response.json()["data"]["id"])
