"""Tests for API keys: creation, scope, rotation and expiry."""

from __future__ import annotations

import hashlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from engine.core.clock import rfc3339
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.api_node import ApiNode, open_api_node

ROOT = bearer(ADMIN)
Pair = tuple[ApiNode, httpx.AsyncClient]


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[Pair]:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as opened:
        yield opened


async def create_key(client: httpx.AsyncClient, who: dict[str, str] = ROOT, **fields: Any) -> str:
    response = await client.post("/api/v1/keys", json={"name": "ci"} | fields, headers=who)
    assert response.status_code == 201, response.text
    return str(response.json()["data"]["secret"])


async def session(api_node: ApiNode, client: httpx.AsyncClient, name: str, **fields: Any) -> Any:
    body = {"name": name} | fields
    response = await client.post("/api/v1/users", json=body, headers=ROOT)
    assert response.status_code == 201, response.text
    path, password = (
        f"/api/v1/users/{name}/-/password",
        {"password": "correct horse battery staple"},
    )
    assert (await client.put(path, json=password, headers=ROOT)).status_code == 200
    callers = api_node.services.callers
    return bearer(await callers.sessions.begin(name, secret=callers.password_of(name)))


async def status(client: httpx.AsyncClient, text: str) -> int:
    return (await client.get("/api/v1/jobs", headers=bearer(text))).status_code


async def test_key_is_shown_once_and_stored_as_a_hash(pair: Pair) -> None:
    api_node, client = pair
    text = await create_key(client, roles=["viewer"])
    assert text.startswith("chr_")
    assert len(text) > 40
    listing = (await client.get("/api/v1/keys", headers=ROOT)).text
    digest = hashlib.sha256(text.encode()).hexdigest()
    assert text not in listing
    assert digest not in listing
    assert digest in str(api_node.store.view.resource("key//ci"))
    by_hand = {"name": "b", "hashes": {digest: ""}}
    assert (await client.post("/api/v1/keys", json=by_hand, headers=ROOT)).status_code == 400
    assert await status(client, text) == 200


async def test_repeated_request_does_not_return_another_secret(pair: Pair) -> None:
    _, client = pair
    headers = ROOT | {"Idempotency-Key": "once"}
    first = await client.post("/api/v1/keys", json={"name": "ci"}, headers=headers)
    repeated = await client.post("/api/v1/keys", json={"name": "ci"}, headers=headers)
    assert (first.status_code, repeated.status_code) == (201, 409)
    assert "rotate" in repeated.text


async def test_old_and_new_secrets_work_during_the_overlap(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    api_node, client = pair
    old = await create_key(client, roles=["viewer"])
    path = "/api/v1/keys/ci/-/rotate"
    new = (await client.post(path, params={"overlap": "1h"}, headers=ROOT)).json()["data"]["secret"]
    assert [await status(client, secret) for secret in (old, new)] == [200, 200]
    now = api_node.clock.now_us
    monkeypatch.setattr(api_node.clock, "now_us", lambda: now() + 3_601_000_000)
    assert [await status(client, secret) for secret in (old, new)] == [401, 200]
    last = (await client.post(path, params={"overlap": "0s"}, headers=ROOT)).json()["data"]
    assert [await status(client, secret) for secret in (new, last["secret"])] == [401, 200]
    assert (await client.post(path, params={"overlap": "1y"}, headers=ROOT)).status_code == 400


async def test_key_stops_working_when_expired_disabled_or_deleted(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    api_node, client = pair
    past = {"name": "old", "expires_at": "2020-01-01T00:00:00Z"}
    assert "past" in (await client.post("/api/v1/keys", json=past, headers=ROOT)).text
    no_time = {"name": "old", "expires_at": "tomorrow"}
    assert (await client.post("/api/v1/keys", json=no_time, headers=ROOT)).status_code == 400
    soon = rfc3339(api_node.clock.now_us() + 1_800_000_000)
    text = await create_key(client, roles=["viewer"], expires_at=soon)
    path = "/api/v1/keys/ci"
    for enabled, expected in ((False, 401), (True, 200)):
        await client.patch(path, json={"enabled": enabled}, headers=ROOT)
        assert await status(client, text) == expected
    now = api_node.clock.now_us
    with monkeypatch.context() as later:
        later.setattr(api_node.clock, "now_us", lambda: now() + 3_601_000_000)
        assert await status(client, text) == 401
    assert await status(client, text) == 200
    assert (await client.delete(path, headers=ROOT)).status_code == 200
    assert await status(client, text) == 401


async def test_personal_key_has_the_permissions_of_its_owner(pair: Pair) -> None:
    api_node, client = pair
    ann = await session(api_node, client, "ann", roles=["viewer"])
    bob = await session(api_node, client, "bob", roles=["viewer"])
    text = await create_key(client, ann)
    assert await status(client, text) == 200
    keys = (await client.get("/api/v1/keys", headers=ann)).json()["data"]["keys"]
    assert [(key["name"], key["owner"]) for key in keys] == [("ci", "ann")]
    assert keys[0]["last_used_at"]
    assert (await client.get("/api/v1/keys", headers=bob)).json()["data"]["total"] == 0
    for method in ("GET", "DELETE"):
        response = await client.request(method, "/api/v1/keys/ci", headers=bob)
        assert response.status_code == 404
    for change in ({"owner": ""}, {"owner": "bob"}):
        response = await client.patch("/api/v1/keys/ci", json=change, headers=ann)
        assert response.status_code == 403, response.text
    another = await client.post("/api/v1/keys", json={"name": "x"}, headers=bearer(text))
    assert another.status_code == 403, another.text
    await client.patch("/api/v1/users/ann", json={"roles": []}, headers=ROOT)
    assert await status(client, text) == 403
    assert (await client.post("/api/v1/keys/ci/-/rotate", headers=ann)).status_code == 200
    await client.delete("/api/v1/users/ann", headers=ROOT)
    assert api_node.store.view.resource("key//ci") is None


async def test_last_use_of_all_keys_is_one_log_entry_and_no_new_version(pair: Pair) -> None:
    api_node, client = pair
    texts = [await create_key(client, name=name, roles=["viewer"]) for name in ("a", "b")]
    for text in texts:
        await status(client, text)
    index = api_node.store.index
    uses = api_node.services.callers.last_use
    for _ in range(2):
        await uses.flush_uses("chronos-1", api_node.store)
    assert api_node.store.index == index + 1
    assert api_node.store.view.last_use("key//b")
    assert api_node.store.view.resource("key//b").version == 1
