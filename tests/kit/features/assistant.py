"""Requests to the assistant's API."""

from __future__ import annotations

from typing import Any

import httpx

PARSE, JOBS = "/api/v1/assistant/parse", "/api/v1/jobs"
URL = "https://example.com/run"


async def say(client: httpx.AsyncClient, sentence: str, **fields: Any) -> Any:
    response = await client.post(PARSE, json={"input": sentence, **fields})
    assert response.status_code == 200, response.text
    return response.json()["data"]
