"""The jobs that the REST API makes of `curl` lines when the caller does not choose."""

from __future__ import annotations

import pytest

from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node


@pytest.mark.parametrize(
    ("role", "modes", "query", "protocol"),
    [
        ("admin", ["host"], "here=true", "command"),
        ("admin", [], "host=db1", "command"),
        ("admin", [], "here=true&direct=false", "command"),
        ("admin", [], "here=true", "http"),
        ("developer", ["host"], "host=db1", "http"),
    ],
)
async def test_a_line_becomes_a_request_if_it_cannot_be_a_command(
    tmp_path, role, modes, query, protocol
):
    config = config_with_auth(str(tmp_path), dispatcher={"commands": {"modes": modes}})
    async with scratch_api_node(tmp_path, config) as (api_node, client):
        key = bearer(ADMIN) if role == "admin" else await issue_key(client, "dev", [role])
        response = await client.post(
            f"/api/v1/imports/crontab?{query}",
            content=b"0 3 * * * curl http://127.0.0.1:9/backup\n",
            headers=key | {"Content-Type": "application/octet-stream"},
        )
        assert response.is_success, response.text
        (job,) = api_node.store.view.jobs()
        assert job.spec.protocol == protocol
