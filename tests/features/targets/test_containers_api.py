"""Tests for the permissions that container jobs require, over REST."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node

ENGINE = {"name": "docker-1", "namespace": "mine", "url": "docker://127.0.0.1:2376"}


def job(name: str, **options: Any) -> dict[str, Any]:
    container = {"image": "alpine", "connection": "docker-1", **options}
    dispatch = {"type": "container", "container": container}
    return {"name": name, "namespace": "mine", "schedule": "@daily", "dispatch": dispatch}


async def test_container_options_that_expose_the_host_need_command_run(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        created = await client.post("/api/v1/connections", json=ENGINE, headers=bearer(ADMIN))
        assert created.status_code == 201, created.text
        operator = await issue_key(client, "dev", ["operator"], "mine")
        folders = {"volumes": ["/etc:/etc"]}
        for overrides in (folders, {"network": "host"}, {"connection": ""}):
            refused = await client.post(
                "/api/v1/jobs", json=job("a", **overrides), headers=operator
            )
            assert (refused.status_code, "command:run" in refused.text) == (403, True)
        several = {"jobs": [job("a"), job("b", **folders)]}
        refused = await client.post("/api/v1/jobs/batch", json=several, headers=operator)
        assert (refused.status_code, "command:run" in refused.text) == (403, True)

        created = await client.post("/api/v1/jobs", json=job("a"), headers=operator)
        assert created.status_code == 201, created.text
        path = f"/api/v1/jobs/{created.json()['data']['id']}/trigger"
        run = (await client.post(path, headers=operator)).json()["data"]["id"]
        api_node.begin(run)
        api_node.finish(run)
        assert api_node.history.wait_for(api_node.store.view.applied_index, 60)
        path = f"/api/v1/executions/{run}/replay"
        for options, status in ((folders, 403), ({"command": "date"}, 200)):
            change = {"change": {"options": options}}
            replayed = await client.post(path, json=change, headers=operator)
            assert replayed.status_code == status, replayed.text
