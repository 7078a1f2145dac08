"""Writes and checks backups, of a real cluster or of an in-process node."""

from __future__ import annotations

import re
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import httpx

from app.features.backups.result_copier import ResultCopier
from app.features.backups.writer import BackupWriter
from engine.core.clock import SystemClock
from engine.history.store import History
from engine.raft.pysync import snapshots
from engine.raft.replica import Replica
from engine.state.messages.executions import TriggerJob
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.cluster import wait_for
from tests.kit.history_hash import content_hash


def back_up(nodes, name):
    """Run a backup now, and return its status once it is verified."""
    path = f"/api/v1/backups/{name}/-"
    before = nodes.leader().request("GET", f"{path}/status")["checked_at"]
    nodes.leader().request("POST", f"{path}/run", json={})
    return wait_until_verified(nodes.leader(), name, before)


def wait_until_verified(node, name, before=None):
    """Return a backup's status once its time of verification is no longer `before`."""

    def verified():
        time.sleep(0.3)  # a backup starts two processes, which takes seconds
        status = node.request("GET", f"/api/v1/backups/{name}/-/status")
        return status["checked_at"] != before and status

    status = wait_for(verified, what=f"the backup {name} is verified")
    assert (status["state"], status["error"]) == ("kept", "")
    return status


def recovery_key_in(text):
    return re.search(r"(?:[A-Z2-7]{4}-){12}[A-Z2-7]{4}", text)[0]


def job_names(node):
    return {row["name"] for row in node.request("GET", "/api/v1/jobs?limit=100")["jobs"]}


def history_hash(data_dir, upto):
    history = History(data_dir, node="reader", clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        assert history.watermark >= upto
        return content_hash(history, upto)
    finally:
        history.stop()


class BackupHarness:
    """Leader node with one configured backup."""

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient, folder: Path):
        self.api_node, self.client = api_node, client
        self.raft = api_node.context.replication.raft
        vars(api_node.config.cluster).update(
            backup_folders=(folder.parent,), data_dir=folder.parent
        )
        self.backups = BackupWriter(
            "chronos-1",
            api_node.store,
            api_node.history,
            api_node.replica.tail,
            epoch=lambda: api_node.store.view.epoch,
            membership=lambda: self.raft.membership,
            clock=api_node.clock,
            egress=api_node.opener.egress,
            copy_state=self.copy_state,
            modules=api_node.plugins.files,
            folder=folder,
            allowed=[folder.parent],
            open_results=partial(ResultCopier, api_node.context),
        )

    async def copy_state(self, path: Path) -> int:
        index = self.api_node.store.index
        snapshots.write(
            path, (b"", index - 1, 1), (b"", index, 1), self.api_node.replica.snapshot()
        )
        return index

    async def look(self) -> dict[str, Any]:
        (backup,) = self.api_node.store.view.resources("backup")
        await self.backups.write_due(backup)
        response = await self.client.get("/api/v1/backups/night/-/status")
        status: dict[str, Any] = response.json()["data"]
        return status

    async def now(self) -> dict[str, Any]:
        """Request a full snapshot, run the backup and return its status."""
        response = await self.client.post("/api/v1/backups/night/-/run", json={})
        assert response.status_code == 202, response.text
        return await self.look()

    async def add(self, name: str) -> None:
        job = {"name": name, "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}
        response = await self.client.post("/api/v1/jobs", json=job)
        assert response.is_success, response.text

    async def run(self, name: str) -> None:
        job = self.api_node.store.view.job(f"default/{name}")
        assert job is not None
        self.api_node.store.apply(TriggerJob(job_id=job.id, execution_id=f"exe_{name}"))
        self.api_node.begin(f"exe_{name}")
        self.api_node.finish(f"exe_{name}")


@asynccontextmanager
async def node_with_backup(tmp_path: Path, **spec: Any) -> AsyncIterator[BackupHarness]:
    async with open_api_node(tmp_path / "node") as (api_node, client):
        response = await client.post("/api/v1/backups", json={"name": "night", **spec})
        assert response.is_success, response.text
        yield BackupHarness(api_node, client, tmp_path / "under-way")


def jobs_of(data_dir: Path) -> set[str]:
    """Return the names of the jobs in a restored data directory."""
    replica = Replica(watermark=lambda: 1 << 60, on_gap=lambda *_: None)
    with snapshots.open_snapshot(data_dir / "raft" / "raft.snapshot") as (_, last, state):
        replica.restore(state, last[1])
    return {job.name for job in replica.view.jobs()}
