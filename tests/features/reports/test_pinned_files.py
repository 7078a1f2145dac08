"""The permissions for a pinned file, and the log level that it needs."""

import pytest

from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import open_api_node

PARTS = [{"file": {"job": "billing/sales", "name": "chart.png"}}]


@pytest.mark.slow
async def test_a_file_is_looked_up_with_the_readers_permissions(tmp_path):
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        client.headers.update(bearer(ADMIN))
        job = {"name": "sales", "namespace": "billing", "schedule": "@daily", "command": "true"}
        report = {"name": "board", "namespace": "shop", "queries": PARTS}
        for path, document in (("jobs", job), ("report_definitions", report)):
            assert (await client.post(f"/api/v1/{path}", json=document)).is_success
        team = await issue_key(client, "team", ["viewer"], "shop")
        for headers, text in (({}, "has no successful run yet"), (team, "There is no job")):
            response = await client.get("/api/v1/reports/shop/board", headers=headers)
            assert text in response.json()["data"]["sections"][0]["prose"][0]
