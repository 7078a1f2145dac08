"""A node whose old history moves to cold storage."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import duckdb
import httpx

from app.features.cold_storage.mover import ColdStorageManager
from engine.core.clock import SystemClock
from engine.guard.visibility import FULL_VISIBILITY, Visibility
from engine.history.export.exporter import export_progress
from engine.history.sandbox.pool import SqlSandbox
from engine.state.messages.executions import TriggerJob
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.cluster import wait_for

DAY_US = 86_400_000_000
WEBHOOK = {"url": "http://127.0.0.1:9/"}


class FutureClock(SystemClock):
    """A clock that is at least 40 days ahead."""

    ahead_us = 40 * DAY_US

    def now_us(self) -> int:
        return super().now_us() + self.ahead_us

    def monotonic_us(self) -> int:
        return super().monotonic_us() + self.ahead_us


class Node:
    """A node whose runs appear old to its cold storage manager."""

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient, folder: Path):
        self.api_node, self.client = api_node, client
        self.leads = True
        self.clock = FutureClock()
        history = api_node.history
        self.sandbox = SqlSandbox(history.export_dir, history.cold_storage, seconds_max=60.0)
        self.depots = ColdStorageManager(
            "chronos-1",
            api_node.store.view,
            api_node.history,
            leads=lambda: self.leads,
            membership=lambda: api_node.context.replication.raft.membership,
            clock=self.clock,
            egress=api_node.opener.egress,
            folder=folder / "moving",
            allowed=[folder],
        )

    async def run(self, name: str) -> str:
        """Complete a run of a job and return the run's ID."""
        job = self.api_node.store.view.job(f"default/{name}")
        if job is None:
            document = {"name": name, "schedule": "@yearly", "webhook": WEBHOOK}
            assert (await self.client.post("/api/v1/jobs", json=document)).is_success
            job = self.api_node.store.view.job(f"default/{name}")
        assert job is not None
        identity = f"exe_{self.api_node.store.index}"
        self.api_node.store.apply(TriggerJob(job_id=job.id, execution_id=identity))
        self.api_node.begin(identity)
        self.api_node.finish(identity)
        assert self.api_node.history.wait_for(self.api_node.store.index, 60)
        return identity

    async def read(self, path: str) -> Any:
        response = await self.client.get(path)
        assert response.is_success, response.text
        return response.json()["data"]

    async def ask(
        self, sql: str, visibility: Visibility = FULL_VISIBILITY
    ) -> list[list[Any]] | None:
        return (await asyncio.to_thread(self.sandbox.query, sql, 100, visibility=visibility)).rows

    async def exported(self) -> None:
        """Wait until the whole history is exported and visible to user SQL."""
        folder, index = self.api_node.history.export_dir, self.api_node.store.index
        await asyncio.to_thread(
            wait_for, lambda: export_progress(folder)[0] >= index, what="the export"
        )

    async def without_files(self) -> None:
        """Wait until the export folder has no attempt files left."""
        folder = self.api_node.history.export_dir / "attempts"
        await asyncio.to_thread(wait_for, lambda: not [*folder.glob("d=*")], what="no files")

    def attempts(self) -> int:
        """Return the number of attempts in the node's local table."""
        with self.api_node.history.cursor() as db:
            row = db.execute("SELECT count(*) FROM attempts").fetchone()
        assert row is not None
        return int(row[0])


@asynccontextmanager
async def node_with_depot(tmp_path: Path, folder: str = "node", **spec: Any) -> AsyncIterator[Node]:
    async with open_api_node(tmp_path / folder) as (api_node, client):
        document = {"name": "old", "place": str(tmp_path / "depot"), **spec}
        response = await client.post("/api/v1/depots", json=document)
        assert response.is_success, response.text
        node = Node(api_node, client, tmp_path)
        yield node
        node.sandbox.stop()


def attempts_in(folder: Path, without: Sequence[Path] = ()) -> list[str]:
    """Return the run IDs of the attempts in a folder's Parquet files."""
    files = [str(path) for path in folder.glob("attempts/*/*.parquet") if path not in without]
    with duckdb.connect() as outside:
        rows = outside.execute("SELECT execution_id FROM read_parquet(?)", [files]).fetchall()
    return [identity for (identity,) in rows]
