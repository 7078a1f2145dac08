"""A node with runs that a legal hold can cover."""

from __future__ import annotations

import asyncio

from engine.history.retention.policy import Retention, prune
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.access import ADMIN, bearer
from tests.kit.features.cold_storage import FutureClock
from tests.kit.features.workflows import FakeLeader

JOB = {"schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}


class Cluster:
    """A node whose runs are all past their retention."""

    def __init__(self, api_node, client):
        self.api_node, self.client, self.leader = api_node, client, FakeLeader(api_node)

    async def call(self, method, path, body=None, *, status=None, key=ADMIN):
        response = await self.client.request(
            method, f"/api/v1/{path}", json=body, headers=bearer(key)
        )
        assert response.status_code in ([status] if status else [200, 201, 202]), response.text
        return response.text if status else response.json()["data"]

    async def job(self, ref, **how):
        namespace, name = ref.split("/")
        document = JOB | {"namespace": namespace, "name": name}
        return (await self.call("POST", "jobs", document, **how))["id"]

    async def run(self, *jobs):
        for job in jobs:
            await self.call("POST", f"jobs/{job}/trigger")
            self.leader.finish()

    async def hold(self, **entries):
        return await self.call("POST", "holds", {"name": "case", **entries})

    def store_hold(self, name, **body):
        """Store a hold without checking it, as another release would."""
        draft = Draft(kind="hold", namespace="", name=name, body=body)
        self.api_node.store.apply(ApplyResources(save=(draft,)))

    async def prune(self):
        """Apply retention, and return the job names of the remaining runs."""
        history, index = self.api_node.history, self.api_node.store.index
        assert history.wait_for(index, 60)
        await asyncio.to_thread(prune, history, Retention(days=1), index, FutureClock().now_us())
        return self.column("SELECT job_name FROM executions ORDER BY ALL")

    def column(self, query):
        assert self.api_node.history.wait_for(self.api_node.store.index, 60)
        with self.api_node.history.cursor() as db:
            return [value for (value,) in db.execute(query).fetchall()]
