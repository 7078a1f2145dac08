"""Tests of the route that lists who is alerted when a job fails."""

from __future__ import annotations

from pathlib import Path

from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node

URL = "https://example.com/run"
RECIPIENTS = "/api/v1/rules/-/recipients?job=red/pay"


async def test_channels_that_the_caller_may_not_read_are_only_counted(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        client.headers.update(bearer(ADMIN))
        job = {"name": "pay", "namespace": "red", "schedule": "@daily", "webhook": {"url": URL}}
        await client.post("/api/v1/jobs", json=job)
        for name in ("ops", "unused"):
            await client.post("/api/v1/channels", json={"name": name, "address": URL})
        await client.post(
            "/api/v1/rules", json={"name": "default", "channels": ["ops"], "after": 3}
        )
        assert (await client.get(RECIPIENTS)).json()["data"] == {
            "recipients": [{"channel": "default/ops", "after": 3}],
            "hidden": 0,
        }
        red = await issue_key(client, "eve", ["viewer"], "red")
        listed = (await client.get(RECIPIENTS, headers=red)).json()["data"]
        assert listed == {"recipients": [], "hidden": 1}
        blue = await issue_key(client, "bob", ["viewer"], "blue")
        assert (await client.get(RECIPIENTS, headers=blue)).status_code == 404


async def test_a_channel_for_reports_is_alerted_only_by_a_rule_that_names_it(client):
    job = {"name": "pay", "namespace": "red", "schedule": "@daily", "webhook": {"url": URL}}
    await client.post("/api/v1/jobs", json=job)
    channel = {"name": "boss", "address": URL, "reports_only": True}
    await client.post("/api/v1/channels", json=channel)
    assert not (await client.get(RECIPIENTS)).json()["data"]["recipients"]
    await client.post("/api/v1/rules", json={"name": "boss", "channels": ["boss"]})
    assert (await client.get(RECIPIENTS)).json()["data"]["recipients"]
