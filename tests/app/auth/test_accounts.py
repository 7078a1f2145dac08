"""Tests for local accounts and password login."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.auth.passwords import Passwords
from app.auth.throttle import FREE_FAILURES, LoginThrottle
from app.config.load import load_config
from app.features.access.first_admin import FirstAdministrator
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.api_node import ApiNode, open_api_node

ROOT = bearer(ADMIN)
PASSWORD = "four plain words here"
OTHER_PASSWORD = "and now four others"
Pair = tuple[ApiNode, httpx.AsyncClient]


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[Pair]:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as opened:
        yield opened


async def account(client: httpx.AsyncClient, name: str = "ann", **fields: Any) -> None:
    body = {"name": name, "roles": ["viewer"]} | fields
    assert (await client.post("/api/v1/users", json=body, headers=ROOT)).status_code == 201
    path = f"/api/v1/users/{name}/-/password"
    response = await client.put(path, json={"password": PASSWORD}, headers=ROOT)
    assert response.status_code == 200, response.text
    assert response.json()["data"]["token"] is None


async def log_in(client: httpx.AsyncClient, password: str = PASSWORD, user: str = "ann") -> Any:
    return await client.post("/api/v1/auth/login", json={"user": user, "password": password})


async def session(client: httpx.AsyncClient, password: str = PASSWORD) -> dict[str, str]:
    return bearer((await log_in(client, password)).json()["data"]["token"])


async def is_authorized(client: httpx.AsyncClient, headers: dict[str, str]) -> bool:
    return (await client.get("/api/v1/jobs", headers=headers)).status_code == 200


async def test_session_ends_on_logout_or_password_change(pair: Pair) -> None:
    _, client = pair
    await account(client)
    first, second = await session(client), await session(client)
    assert await is_authorized(client, first)
    assert (await client.post("/api/v1/auth/logout", headers=first)).status_code == 200
    assert (await is_authorized(client, first), await is_authorized(client, second)) == (
        False,
        True,
    )
    everywhere = {"everywhere": "true"}
    await client.post("/api/v1/auth/logout", params=everywhere, headers=second)
    assert not await is_authorized(client, second)

    third, path = await session(client), "/api/v1/users/ann/-/password"
    wrong = {"password": OTHER_PASSWORD, "old_password": OTHER_PASSWORD}
    assert (await client.put(path, json=wrong, headers=third)).status_code == 400
    right = {"password": OTHER_PASSWORD, "old_password": PASSWORD}
    response = await client.put(path, json=right, headers=third)
    assert not await is_authorized(client, third)
    assert await is_authorized(client, bearer(response.json()["data"]["token"]))
    assert (await log_in(client)).status_code == 401


async def test_password_is_never_shown_and_survives_edits(pair: Pair) -> None:
    api_node, client = pair
    await account(client)
    assert "$argon2" not in str(api_node.store.view.resource("user//ann"))
    response = await client.put("/api/v1/users/ann", json={"name": "ann"}, headers=ROOT)
    user = response.json()["data"]
    assert user["has_password"] is True
    assert "password" not in user
    assert (await log_in(client)).status_code == 200
    refused = await client.post("/api/v1/users", json={"name": "b", "password": "x"}, headers=ROOT)
    assert refused.status_code == 400


async def test_unknown_user_and_wrong_password_get_the_same_response(pair: Pair) -> None:
    _, client = pair
    await account(client)
    responses = [await log_in(client, OTHER_PASSWORD), await log_in(client, PASSWORD, "nobody")]
    assert {response.status_code for response in responses} == {401}
    assert responses[0].text == responses[1].text


async def test_login_is_throttled_after_repeated_failures(pair: Pair) -> None:
    _, client = pair
    await account(client)
    for _ in range(FREE_FAILURES):
        assert (await log_in(client, OTHER_PASSWORD)).status_code == 401
    paused = await log_in(client)
    assert paused.status_code == 429
    assert int(paused.headers["Retry-After"]) >= 1


class ManualClock:
    def __init__(self) -> None:
        self.us = 10**12

    def monotonic_us(self) -> int:
        return self.us


def test_login_delay_grows_expires_and_applies_per_name_and_address() -> None:
    clock = ManualClock()
    attempts = LoginThrottle(clock)
    waits = []
    for _ in range(FREE_FAILURES + 12):
        while wait := attempts.begin("ann", "a"):
            waits.append(wait)
            clock.us += wait * 1_000_000
    assert waits == sorted(waits)
    assert waits[:3] == [1, 2, 4]
    assert waits[-1] == 300
    assert attempts.begin("ann", "a")
    assert not attempts.begin("ann", "b")
    assert not attempts.begin("bob", "a")
    clock.us += 1_000_000_000
    assert not attempts.begin("ann", "a")
    attempts.record_success("ann", "a")
    assert [attempts.begin("ann", "a") for _ in range(FREE_FAILURES)] == [0] * FREE_FAILURES


async def test_password_is_unicode_normalized() -> None:
    passwords = Passwords()
    hashed = await passwords.hash("Zo\u0308e is here")
    assert await passwords.matches("Zöe is here", hashed)
    assert not await passwords.matches("Zoe is here", hashed)
    assert not await passwords.matches("nobody's", "")


def open_without_keys(tmp_path: Path) -> AbstractAsyncContextManager[Pair]:
    flags = {
        "cluster": {"data_dir": str(tmp_path), "raft": {"secret": "s" * 16}},
        "server": {"http": {"address": "0.0.0.0:8080"}},
    }
    config = load_config(None, flags)
    assert config.auth.type == "api_key"
    return open_api_node(tmp_path, config)


def first_administrator(api_node: ApiNode, file: Path) -> FirstAdministrator:
    return FirstAdministrator(
        api_node.services.accounts,
        api_node.gate.resources,
        api_node.store.view,
        leads=lambda: True,
        file=file,
        url="http://here",
    )


async def test_cluster_without_accounts_creates_an_administrator(tmp_path: Path) -> None:
    async with open_without_keys(tmp_path) as (api_node, client):
        assert (await client.get("/api/v1/jobs")).status_code == 401
        file = tmp_path / "admin-password"
        first = first_administrator(api_node, file)
        await first.run()
        assert file.stat().st_mode & 0o777 == 0o600
        response = await log_in(client, file.read_text().strip(), "admin")
        admin = bearer(response.json()["data"]["token"])
        params = {"permission": "admin:roles"}
        response = await client.get("/api/v1/auth/can-i", params=params, headers=admin)
        assert response.json()["data"]["allowed"]
        before = api_node.store.index
        await first.run()
        assert api_node.store.index == before


async def test_concurrent_first_leaders_write_one_administrator_password(
    tmp_path: Path,
) -> None:
    files = [tmp_path / "one", tmp_path / "two"]
    async with open_without_keys(tmp_path) as (api_node, client):
        nodes = [first_administrator(api_node, file) for file in files]
        await asyncio.gather(*(node.run() for node in nodes))
        (file,) = (file for file in files if file.exists())
        assert (await log_in(client, file.read_text().strip(), "admin")).status_code == 200


async def test_user_cannot_grant_or_acquire_permissions_they_lack(pair: Pair) -> None:
    _, client = pair
    desk = {"name": "desk", "permissions": ["admin:users", "team:*", "job:read"]}
    assert (await client.post("/api/v1/roles", json=desk, headers=ROOT)).status_code == 201
    await account(client, "boss", roles=["admin"])
    await account(client, roles=["desk"])
    ann = await session(client)
    team = {"name": "t", "namespaces": ["web"], "members": {"ann": "operator"}}
    for method, path, body in (
        ("POST", "users", {"name": "me", "roles": ["admin"]}),
        ("PATCH", "users/ann", {"roles": ["desk", "operator"]}),
        ("PUT", "users/boss/-/password", {"password": OTHER_PASSWORD}),
        ("POST", "keys", {"name": "k", "roles": ["operator"]}),
        ("POST", "keys", {"name": "k", "owner": "boss"}),
        ("POST", "teams", team),
    ):
        response = await client.request(method, f"/api/v1/{path}", json=body, headers=ann)
        assert response.status_code == 403, f"{method} {path}: {response.text}"
        assert "boss can grant it" in response.text
    small = {"name": "bob", "roles": ["desk"]}
    assert (await client.post("/api/v1/users", json=small, headers=ann)).status_code == 201
    path = "/api/v1/users/bob/-/password"
    assert (
        await client.put(path, json={"password": OTHER_PASSWORD}, headers=ann)
    ).status_code == 200
