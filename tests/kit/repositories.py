"""A node that syncs from a Git repository, as a leader does."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import httpx

from app.features.gitops.controller import GitOpsController
from engine.model.resource import Resource
from tests.kit.api_node import ApiNode


def job(name: str, schedule: str = "@daily", **more: Any) -> str:
    extra_lines = "".join(f"{key}: {value}\n" for key, value in more.items())
    return f"kind: job\nname: {name}\nschedule: '{schedule}'\nwebhook: {{url: http://127.0.0.1:9/}}\n{extra_lines}"


class GitOpsNode:
    """A leader node with a GitOps controller for one repository."""

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient, folder: Path):
        self.api_node, self.client = api_node, client
        self.syncing = GitOpsController(
            "chronos-1",
            api_node.store,
            api_node.gate,
            epoch=lambda: api_node.store.view.epoch,
            clock=api_node.clock,
            egress=api_node.opener.egress,
            folder=folder,
            contents=api_node.context.dispatch.contents,
        )

    @property
    def resource(self) -> Resource:
        (repository,) = self.api_node.store.view.resources("repository")
        return repository

    async def look(self) -> dict[str, Any]:
        """Sync if a sync is due, as the leader does, and return the status."""
        if reason := await self.syncing.is_due(self.resource):
            await self.syncing.sync_repository(self.resource, is_forced=reason != "time")
        return await self.status()

    async def now(self) -> dict[str, Any]:
        """Request an immediate sync, run it, and return the status."""
        await self.post("repositories/ops/-/sync", {})
        return await self.look()

    async def status(self) -> dict[str, Any]:
        response = await self.client.get("/api/v1/repositories/ops/-/status")
        data: dict[str, Any] = response.json()["data"]
        return data

    async def post(self, path: str, body: Any) -> None:
        response = await self.client.post(f"/api/v1/{path}", json=body)
        assert response.is_success, response.text

    def jobs(self) -> set[str]:
        return {stored.name for stored in self.api_node.store.view.jobs()}
