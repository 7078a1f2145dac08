"""Tests for command jobs over REST: write permissions and live output."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import httpx
import pytest

from engine.logs.frames import Stream, encode_text
from engine.logs.store import LogId
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node

COMMAND = {
    "name": "dump",
    "namespace": "mine",
    "schedule": "@daily",
    "dispatch": {"type": "command", "command": {"run": "pg_dumpall"}},
}


async def post_ok(client: httpx.AsyncClient, path: str, body: Any, **how: Any) -> Any:
    response = await client.post(f"/api/v1/{path}", json=body, **how)
    assert response.is_success, response.text
    return response.json()["data"]


OVER_SSH = {"type": "ssh", "ssh": {"url": "ssh://ann@db1", "run": "pg_dumpall"}}


@pytest.mark.parametrize("dispatch", [COMMAND["dispatch"], OVER_SSH])
async def test_writing_a_command_job_requires_command_run(
    tmp_path: Path, dispatch: dict[str, Any]
) -> None:
    command = COMMAND | {"dispatch": dispatch}
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        root = bearer(ADMIN)
        developer = await issue_key(client, "dev", ["developer"], "mine")
        refused = await client.post("/api/v1/jobs", json=command, headers=developer)
        assert (refused.status_code, "command:run" in refused.text) == (403, True)
        job = await post_ok(client, "jobs", command, headers=root)
        protocol = dispatch["type"]
        edit = command | {"dispatch": dispatch | {protocol: dispatch[protocol] | {"run": "id"}}}
        refused = await client.put(f"/api/v1/jobs/{job['id']}", json=edit, headers=developer)
        assert (refused.status_code, "command:run" in refused.text) == (403, True)
        await post_ok(client, f"jobs/{job['id']}/trigger", {}, headers=developer)
        role = {"name": "author", "permissions": ["command:run"]}
        await post_ok(client, "roles", role, headers=root)
        author = await issue_key(client, "author", ["developer", "author"], "mine")
        changed = await client.put(f"/api/v1/jobs/{job['id']}", json=edit, headers=author)
        assert changed.status_code == 200, changed.text


async def test_live_output_is_visible_only_to_callers_who_can_read_the_run(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        root = bearer(ADMIN)
        job = await post_ok(client, "jobs", COMMAND, headers=root)
        run = (await post_ok(client, f"jobs/{job['id']}/trigger", {}, headers=root))["id"]
        api_node.begin(run)
        logs, log = api_node.context.dispatch.logs, LogId(run, 1)
        logs.append(log, encode_text(b"one\n", 1, Stream.STDOUT))

        async def read(headers: dict[str, str] = root, **params: str) -> httpx.Response:
            path = f"/api/v1/executions/{run}/output"
            return await client.get(path, params=params, headers=headers)

        first = (await read()).json()["data"]
        assert (first["text"], first["status"], first["attempt"]) == ("one\n", "running", 1)
        logs.append(log, encode_text(b"two\n", 1, Stream.STDOUT))
        second = (await read(after=first["next"], wait="10s")).json()["data"]
        assert second["text"] == "two\n"
        assert (await read(after="nonsense")).status_code == 400
        other = await issue_key(client, "dev", ["developer"], "theirs")
        hidden = await read(other)
        assert (hidden.status_code, "one" in hidden.text) == (404, False)
        api_node.finish(run)
        last = (await read(after=second["next"], wait="10s")).json()["data"]
        assert (last["text"], last["status"]) == ("", "success")
