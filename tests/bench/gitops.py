"""Benchmark of a full GitOps sync, and of a sync that finds no changes."""

from __future__ import annotations

import asyncio
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from typing import Final

from tests.bench.table import Row
from tests.kit.cluster import cluster, wait_for
from tests.kit.features.gitops import synced_repository
from tests.kit.git_server import TOKEN, USER, git_server
from tests.kit.repositories import job

JOBS_PER_FILE: Final = 100
IDLE_SYNCS: Final = 5


def gitops_sync(jobs: int) -> Iterator[Row]:
    """Sync from a real Git repository served over HTTP on loopback."""
    files = {
        f"{first}.yaml": "---\n".join(job(f"j{n}") for n in range(first, first + JOBS_PER_FILE))
        for first in range(0, jobs, JOBS_PER_FILE)
    }
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        forge = stack.enter_context(git_server(folder / "forge"))
        (node,) = stack.enter_context(cluster(folder, 1)).nodes
        commit = forge.commit(files)
        login = {"name": "forge", "url": forge.url, "username": USER, "password": TOKEN}
        node.request("POST", "/api/v1/connections", json=login)
        repository = {"name": "ops", "url": "/jobs.git", "connection": "forge"}
        began = time.monotonic()
        node.request("POST", "/api/v1/repositories", json=repository)
        path = "/api/v1/repositories/ops/-/status"
        wait_for(lambda: node.request("GET", path)["commit"] == commit)
        took = time.monotonic() - began
        yield Row(f"{jobs:,} jobs of a Git repository: until all are here", f"{took:.1f} s")
    yield Row("a sync that finds nothing new, median", f"{asyncio.run(_idle(files)) * 1000:.0f} ms")


async def _idle(files: dict[str, str]) -> float:
    with tempfile.TemporaryDirectory() as folder:
        async with synced_repository(Path(folder)) as (forge, keeper):
            forge.commit(files)
            await keeper.look()
            times = []
            for _ in range(IDLE_SYNCS):
                began = time.monotonic()
                await keeper.syncing.sync_repository(keeper.resource, is_forced=False)
                times.append(time.monotonic() - began)
            return median(times)
