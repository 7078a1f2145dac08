"""Two teams with a user and a key each."""

from __future__ import annotations

import pytest

from app.features.access.owner_monitor import OwnerMonitor
from engine.scheduler.events import DueBatches, prepare_batches
from engine.state.messages.events import StartBatches
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.api_node import scratch_api_node

URL = "http://127.0.0.1:9"
PAYROLL = {
    "name": "payroll",
    "namespace": "alpha",
    "schedule": "@manually",
    "concurrency": "allow",
    "webhook": {"url": URL},
}
JOB = {"name": "x", "namespace": "beta", "schedule": "@daily", "webhook": {"url": URL}}


class Teams:
    """Ann and Bob are operators of both teams. Dev is a developer in `beta`."""

    def __init__(self, api_node, client):
        self.api_node, self.client, self.view = api_node, client, api_node.store.view
        self.keys = {"root": bearer(ADMIN)}
        self.monitor = OwnerMonitor(
            "chronos-1",
            api_node.store,
            api_node.clock,
            lambda: api_node.services.owners,
            lambda: self.view.epoch,
        )

    async def set_up(self):
        members = {"ann": "operator", "bob": "operator"}
        for team, extra_members in (("alpha", {}), ("beta", {"dev": "developer"})):
            await self.post(
                "teams", {"name": team, "namespaces": [team], "members": members | extra_members}
            )
        for name in ("ann", "bob", "dev"):
            await self.post("users", {"name": name})
            key = await self.post("keys", {"name": f"{name}-laptop", "owner": name})
            self.keys[name] = bearer(key["secret"])
        for namespace in ("alpha", "beta"):
            await self.post("secrets", {"name": "token", "namespace": namespace, "value": "s3cr3t"})
        await self.post("jobs", PAYROLL)

    async def call(self, method, path, body=None, by="root"):
        return await self.client.request(
            method, f"/api/v1/{path}", json=body, headers=self.keys[by]
        )

    async def ok(self, method, path, body=None, by="root"):
        response = await self.call(method, path, body, by)
        assert response.is_success, response.text
        return response.json()["data"]

    async def post(self, path, body=None, by="root"):
        return await self.ok("POST", path, body, by)

    async def set_role(self, user, role, team="alpha"):
        await self.ok("PATCH", f"teams/{team}", {"members": {user: role}})
        await self.monitor.review()

    async def owners(self, by="root"):
        listed = (await self.ok("GET", "owners", by=by))["resources"]
        return {entry["resource"]: entry["owner"] for entry in listed}

    async def reason(self, path):
        return (await self.ok("GET", path)).get("suspended_reason", "")

    def start_batches(self):
        due, now = DueBatches(self.view), self.api_node.store.now_us()
        due.rebuild()
        batches = prepare_batches(self.view, due.pop_startable(now + 10**9))
        self.api_node.store.apply(StartBatches(epoch=self.view.epoch, batches=batches))
        return batches


@pytest.fixture
async def teams(tmp_path):
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        teams = Teams(api_node, client)
        await teams.set_up()
        yield teams
