"""Tests for chaos permissions: job faults need namespace access, node faults cluster access."""

from __future__ import annotations

from pathlib import Path

import httpx

from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node

PATH = "/api/v1/experiments"
ROLE = {"name": "breaker", "permissions": ["experiment:*", "job:*", "execution:read"]}


async def test_experiments_are_limited_to_the_callers_scope(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        root = bearer(ADMIN)
        assert (await client.post("/api/v1/roles", json=ROLE, headers=root)).is_success
        breaker = await issue_key(client, "own", ["breaker"], "etl")
        viewer = await issue_key(client, "viewer", ["viewer"], "etl")

        async def status(path: str, headers: dict[str, str], **document: object) -> int:
            response: httpx.Response = await client.post(path, json=document, headers=headers)
            return response.status_code

        hangs = {"name": "hangs", "fault": "hangs"}
        assert await status(PATH, breaker, **hangs, namespace="etl") == 201
        assert await status(PATH, breaker, **hangs, namespace="web") == 403
        assert await status(f"{PATH}/etl%2Fhangs/-/run", breaker) == 202
        assert await status(f"{PATH}/etl%2Fhangs/-/run", viewer) == 403

        cut = {"name": "cut", "fault": "partition", "namespace": "etl"}
        assert await status(PATH, breaker, **cut) == 403
        assert await status(PATH, root, **cut) == 201
        assert await status(f"{PATH}/etl%2Fcut/-/run", breaker) == 403
        assert await status(f"{PATH}/etl%2Fcut/-/stop", breaker) == 202, (
            "whoever sees it may end it"
        )
        assert await status(f"{PATH}/-/stop-all", breaker) == 403
        assert await status(f"{PATH}/-/stop-all", root) == 202

        timeline = await client.get(f"{PATH}/etl%2Fcut/-/timeline", headers=breaker)
        assert timeline.json()["data"]["points"] == []
