"""People who log in by a password."""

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
from tests.kit.access import ADMIN, bearer, guarded
from tests.kit.door import Door, open_door

ROOT = bearer(ADMIN)
WORDS = "four plain words here"
OTHERS = "and now four others"
Pair = tuple[Door, httpx.AsyncClient]


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[Pair]:
    async with open_door(tmp_path, guarded(str(tmp_path))) as opened:
        yield opened


async def account(client: httpx.AsyncClient, name: str = "ann", **fields: Any) -> None:
    body = {"name": name, "roles": ["viewer"]} | fields
    assert (await client.post("/api/v1/users", json=body, headers=ROOT)).status_code == 201
    path = f"/api/v1/users/{name}/-/password"
    answer = await client.put(path, json={"password": WORDS}, headers=ROOT)
    assert answer.status_code == 200, answer.text
    assert answer.json()["data"]["token"] is None


async def log_in(client: httpx.AsyncClient, password: str = WORDS, user: str = "ann") -> Any:
    return await client.post("/api/v1/auth/login", json={"user": user, "password": password})


async def session(client: httpx.AsyncClient, password: str = WORDS) -> dict[str, str]:
    return bearer((await log_in(client, password)).json()["data"]["token"])


async def works(client: httpx.AsyncClient, who: dict[str, str]) -> bool:
    return (await client.get("/api/v1/jobs", headers=who)).status_code == 200


async def test_a_session_lasts_until_a_logout_or_another_password(pair: Pair) -> None:
    _, client = pair
    await account(client)
    first, second = await session(client), await session(client)
    assert await works(client, first)
    assert (await client.post("/api/v1/auth/logout", headers=first)).status_code == 200
    assert (await works(client, first), await works(client, second)) == (False, True)
    everywhere = {"everywhere": "true"}
    await client.post("/api/v1/auth/logout", params=everywhere, headers=second)
    assert not await works(client, second)

    third, path = await session(client), "/api/v1/users/ann/-/password"
    wrong = {"password": OTHERS, "old_password": OTHERS}
    assert (await client.put(path, json=wrong, headers=third)).status_code == 400
    right = {"password": OTHERS, "old_password": WORDS}
    answer = await client.put(path, json=right, headers=third)
    assert not await works(client, third)
    assert await works(client, bearer(answer.json()["data"]["token"]))
    assert (await log_in(client)).status_code == 401


async def test_a_password_is_shown_nowhere_and_kept_by_edits(pair: Pair) -> None:
    door, client = pair
    await account(client)
    assert "$argon2" not in str(door.store.view.resource("user//ann"))
    answer = await client.put("/api/v1/users/ann", json={"name": "ann"}, headers=ROOT)
    shown = answer.json()["data"]
    assert shown["has_password"] is True
    assert "password" not in shown
    assert (await log_in(client)).status_code == 200
    refused = await client.post("/api/v1/users", json={"name": "b", "password": "x"}, headers=ROOT)
    assert refused.status_code == 400


async def test_unknown_people_and_wrong_passwords_look_alike(pair: Pair) -> None:
    _, client = pair
    await account(client)
    answers = [await log_in(client, OTHERS), await log_in(client, WORDS, "nobody")]
    assert {one.status_code for one in answers} == {401}
    assert answers[0].text == answers[1].text


async def test_after_some_failures_each_attempt_waits(pair: Pair) -> None:
    _, client = pair
    await account(client)
    for _ in range(FREE_FAILURES):
        assert (await log_in(client, OTHERS)).status_code == 401
    paused = await log_in(client)
    assert paused.status_code == 429
    assert int(paused.headers["Retry-After"]) >= 1


class Hands:
    """A clock that is turned by hand."""

    def __init__(self) -> None:
        self.us = 10**12

    def monotonic_us(self) -> int:
        return self.us


def test_pauses_grow_and_end_and_hold_for_one_name_and_address() -> None:
    hands = Hands()
    attempts = LoginThrottle(hands)
    waits = []
    for _ in range(FREE_FAILURES + 12):
        while wait := attempts.begin("ann", "a"):
            waits.append(wait)
            hands.us += wait * 1_000_000
    assert waits == sorted(waits)
    assert waits[:3] == [1, 2, 4]
    assert waits[-1] == 300
    assert attempts.begin("ann", "a")
    assert not attempts.begin("ann", "b")
    assert not attempts.begin("bob", "a")
    hands.us += 1_000_000_000
    assert not attempts.begin("ann", "a")
    attempts.succeeded("ann", "a")
    assert [attempts.begin("ann", "a") for _ in range(FREE_FAILURES)] == [0] * FREE_FAILURES


async def test_a_password_is_the_same_however_it_is_composed() -> None:
    passwords = Passwords()
    kept = await passwords.hashed("Zo\u0308e is here")
    assert await passwords.fits("Zöe is here", kept)
    assert not await passwords.fits("Zoe is here", kept)
    assert not await passwords.fits("nobody's", "")


def open_without_keys(tmp_path: Path) -> AbstractAsyncContextManager[Pair]:
    flags = {
        "cluster": {"data_dir": str(tmp_path), "raft": {"secret": "s" * 16}},
        "server": {"http": {"address": "0.0.0.0:8080"}},
    }
    config = load_config(None, flags)
    assert config.auth.type == "api_key"
    return open_door(tmp_path, config)


def first_administrator(door: Door, file: Path) -> FirstAdministrator:
    return FirstAdministrator(
        door.services.accounts,
        door.gate.resources,
        door.store.view,
        leads=lambda: True,
        file=file,
        url="http://here",
    )


async def test_a_cluster_where_nobody_can_log_in_makes_an_administrator(tmp_path: Path) -> None:
    async with open_without_keys(tmp_path) as (door, client):
        assert (await client.get("/api/v1/jobs")).status_code == 401
        file = tmp_path / "admin-password"
        first = first_administrator(door, file)
        await first.run()
        assert file.stat().st_mode & 0o777 == 0o600
        answer = await log_in(client, file.read_text().strip(), "admin")
        admin = bearer(answer.json()["data"]["token"])
        asked = {"permission": "admin:roles"}
        answer = await client.get("/api/v1/auth/can-i", params=asked, headers=admin)
        assert answer.json()["data"]["allowed"]
        before = door.store.index
        await first.run()
        assert door.store.index == before


async def test_of_two_nodes_that_led_at_the_first_start_one_has_the_password(
    tmp_path: Path,
) -> None:
    files = [tmp_path / "one", tmp_path / "two"]
    async with open_without_keys(tmp_path) as (door, client):
        nodes = [first_administrator(door, file) for file in files]
        await asyncio.gather(*(node.run() for node in nodes))
        (file,) = (file for file in files if file.exists())
        assert (await log_in(client, file.read_text().strip(), "admin")).status_code == 200


async def test_nobody_gives_others_or_takes_what_they_lack(pair: Pair) -> None:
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
        ("PUT", "users/boss/-/password", {"password": OTHERS}),
        ("POST", "keys", {"name": "k", "roles": ["operator"]}),
        ("POST", "keys", {"name": "k", "owner": "boss"}),
        ("POST", "teams", team),
    ):
        answer = await client.request(method, f"/api/v1/{path}", json=body, headers=ann)
        assert answer.status_code == 403, f"{method} {path}: {answer.text}"
        assert "boss can grant it" in answer.text
    small = {"name": "bob", "roles": ["desk"]}
    assert (await client.post("/api/v1/users", json=small, headers=ann)).status_code == 201
    path = "/api/v1/users/bob/-/password"
    assert (await client.put(path, json={"password": OTHERS}, headers=ann)).status_code == 200
