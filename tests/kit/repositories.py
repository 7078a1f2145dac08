"""A node that keeps to a Git repository, as a leader does."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import httpx

from app.features.gitops.controller import GitOpsController
from engine.model.resource import Resource
from tests.kit.door import Door


def job(name: str, schedule: str = "@daily", **more: Any) -> str:
    said = "".join(f"{key}: {value}\n" for key, value in more.items())
    return f"kind: job\nname: {name}\nschedule: '{schedule}'\nwebhook: {{url: http://127.0.0.1:9/}}\n{said}"


class Keeper:
    """A node that leads, and a repository that it keeps to."""

    def __init__(self, door: Door, client: httpx.AsyncClient, folder: Path):
        self.door, self.client = door, client
        self.syncing = GitOpsController(
            "chronos-1",
            door.store,
            door.gate,
            epoch=lambda: door.store.view.epoch,
            clock=door.clock,
            egress=door.opener.egress,
            folder=folder,
        )

    @property
    def resource(self) -> Resource:
        (found,) = self.door.store.view.resources("repository")
        return found

    async def look(self) -> dict[str, Any]:
        """Look, as the leader does when it is time; what is known then."""
        if why := await self.syncing.is_due(self.resource):
            await self.syncing.look(self.resource, is_forced=why != "time")
        return await self.status()

    async def now(self) -> dict[str, Any]:
        """Have it looked at now."""
        await self.post("repositories/ops/-/sync", {})
        return await self.look()

    async def status(self) -> dict[str, Any]:
        answer = await self.client.get("/api/v1/repositories/ops/-/status")
        found: dict[str, Any] = answer.json()["data"]
        return found

    async def post(self, path: str, body: Any) -> None:
        answer = await self.client.post(f"/api/v1/{path}", json=body)
        assert answer.is_success, answer.text

    def jobs(self) -> set[str]:
        return {one.name for one in self.door.store.view.jobs()}
