"""Tests for the sessions of logged-in users."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest

from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.api_node import ApiNode, open_api_node


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as opened:
        yield opened


async def test_session_has_the_roles_of_its_user_and_groups(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    team = {"name": "web", "namespaces": ["web"], "groups": {"web-people": "developer"}}
    created = await client.post("/api/v1/teams", json=team, headers=bearer(ADMIN))
    assert created.status_code == 201, created.text
    sessions = api_node.services.callers.sessions
    ann = bearer(await sessions.begin("ann", ["web-people"]))
    caller = (await client.get("/api/v1/auth/whoami", headers=ann)).json()["data"]
    assert caller["name"] == "ann"
    assert caller["permissions"]["job:create"] == {"namespaces": ["web"]}
    stranger = bearer(await sessions.begin("bob"))
    assert (await client.get("/api/v1/jobs", headers=stranger)).status_code == 403


async def test_disabling_a_user_ends_their_session(pair: tuple[ApiNode, httpx.AsyncClient]) -> None:
    api_node, client = pair
    root = bearer(ADMIN)
    await client.post("/api/v1/users", json={"name": "ann", "roles": ["viewer"]}, headers=root)
    ann = bearer(await api_node.services.callers.sessions.begin("ann"))
    assert (await client.get("/api/v1/jobs", headers=ann)).status_code == 200
    await client.patch("/api/v1/users/ann", json={"enabled": False}, headers=root)
    assert (await client.get("/api/v1/jobs", headers=ann)).status_code == 401
