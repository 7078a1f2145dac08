"""Who may break what: jobs of a namespace by a right in it, nodes by one over the cluster."""

from __future__ import annotations

from pathlib import Path

import httpx

from tests.kit.access import ADMIN, bearer, give_key, guarded
from tests.kit.door import open_door

PATH = "/api/v1/experiments"
ROLE = {"name": "breaker", "permissions": ["experiment:*", "job:*", "execution:read"]}


async def test_nobody_breaks_more_than_their_own(tmp_path: Path) -> None:
    async with open_door(tmp_path, guarded(str(tmp_path))) as (_, client):
        root = bearer(ADMIN)
        assert (await client.post("/api/v1/roles", json=ROLE, headers=root)).is_success
        own = await give_key(client, "own", ["breaker"], "etl")
        viewer = await give_key(client, "viewer", ["viewer"], "etl")

        async def status(path: str, headers: dict[str, str], **document: object) -> int:
            answer: httpx.Response = await client.post(path, json=document, headers=headers)
            return answer.status_code

        hangs = {"name": "hangs", "fault": "hangs"}
        assert await status(PATH, own, **hangs, namespace="etl") == 201
        assert await status(PATH, own, **hangs, namespace="web") == 403
        assert await status(f"{PATH}/etl%2Fhangs/-/run", own) == 202
        assert await status(f"{PATH}/etl%2Fhangs/-/run", viewer) == 403

        cut = {"name": "cut", "fault": "partition", "namespace": "etl"}
        assert await status(PATH, own, **cut) == 403
        assert await status(PATH, root, **cut) == 201
        assert await status(f"{PATH}/etl%2Fcut/-/run", own) == 403
        assert await status(f"{PATH}/etl%2Fcut/-/stop", own) == 202, "whoever sees it may end it"
        assert await status(f"{PATH}/-/stop-all", own) == 403
        assert await status(f"{PATH}/-/stop-all", root) == 202

        shown = await client.get(f"{PATH}/etl%2Fcut/-/timeline", headers=own)
        assert shown.json()["data"]["points"] == []
