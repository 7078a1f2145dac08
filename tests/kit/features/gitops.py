"""A node that syncs a Git repository."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

from tests.kit.api_node import open_api_node
from tests.kit.git_server import TOKEN, USER, GitServer, git_server
from tests.kit.repositories import GitOpsNode


@asynccontextmanager
async def synced_repository(
    folder: Path, **repository: Any
) -> AsyncIterator[tuple[GitServer, GitOpsNode]]:
    with git_server(folder / "forge") as forge:
        async with open_api_node(folder / "node") as (api_node, client):
            keeper = GitOpsNode(api_node, client, folder / "fetched")
            login = {"name": "forge", "url": forge.url, "username": USER, "password": TOKEN}
            await keeper.post("connections", login)
            defaults = {"name": "ops", "url": "/jobs.git", "connection": "forge"}
            await keeper.post("repositories", defaults | repository)
            yield forge, keeper
