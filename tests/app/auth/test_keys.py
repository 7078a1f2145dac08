"""Keys of programs: shown once, bounded, rotated, and good for nothing once they are over."""

from __future__ import annotations

import hashlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from engine.core.clock import rfc3339
from tests.kit.access import ADMIN, bearer, guarded
from tests.kit.door import Door, open_door

ROOT = bearer(ADMIN)
Pair = tuple[Door, httpx.AsyncClient]


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[Pair]:
    async with open_door(tmp_path, guarded(str(tmp_path))) as opened:
        yield opened


async def made(client: httpx.AsyncClient, who: dict[str, str] = ROOT, **fields: Any) -> str:
    answer = await client.post("/api/v1/keys", json={"name": "ci"} | fields, headers=who)
    assert answer.status_code == 201, answer.text
    return str(answer.json()["data"]["secret"])


async def session(door: Door, client: httpx.AsyncClient, name: str, **fields: Any) -> Any:
    body = {"name": name} | fields
    answer = await client.post("/api/v1/users", json=body, headers=ROOT)
    assert answer.status_code == 201, answer.text
    path, password = (
        f"/api/v1/users/{name}/-/password",
        {"password": "correct horse battery staple"},
    )
    assert (await client.put(path, json=password, headers=ROOT)).status_code == 200
    callers = door.services.callers
    return bearer(await callers.sessions.begin(name, secret=callers.password_of(name)))


async def status(client: httpx.AsyncClient, text: str) -> int:
    return (await client.get("/api/v1/jobs", headers=bearer(text))).status_code


async def test_a_key_is_shown_once_and_kept_as_a_hash(pair: Pair) -> None:
    door, client = pair
    text = await made(client, roles=["viewer"])
    assert text.startswith("chr_")
    assert len(text) > 40
    shown = (await client.get("/api/v1/keys", headers=ROOT)).text
    digest = hashlib.sha256(text.encode()).hexdigest()
    assert text not in shown
    assert digest not in shown
    assert digest in str(door.store.view.resource("key//ci"))
    by_hand = {"name": "b", "hashes": {digest: ""}}
    assert (await client.post("/api/v1/keys", json=by_hand, headers=ROOT)).status_code == 400
    assert await status(client, text) == 200


async def test_a_repeated_request_does_not_show_another_text(pair: Pair) -> None:
    _, client = pair
    headers = ROOT | {"Idempotency-Key": "once"}
    first = await client.post("/api/v1/keys", json={"name": "ci"}, headers=headers)
    again = await client.post("/api/v1/keys", json={"name": "ci"}, headers=headers)
    assert (first.status_code, again.status_code) == (201, 409)
    assert "rotate" in again.text


async def test_both_texts_work_until_the_overlap_is_over(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    door, client = pair
    old = await made(client, roles=["viewer"])
    path = "/api/v1/keys/ci/-/rotate"
    new = (await client.post(path, params={"overlap": "1h"}, headers=ROOT)).json()["data"]["secret"]
    assert [await status(client, one) for one in (old, new)] == [200, 200]
    now = door.clock.now_us
    monkeypatch.setattr(door.clock, "now_us", lambda: now() + 3_601_000_000)
    assert [await status(client, one) for one in (old, new)] == [401, 200]
    last = (await client.post(path, params={"overlap": "0s"}, headers=ROOT)).json()["data"]
    assert [await status(client, one) for one in (new, last["secret"])] == [401, 200]
    assert (await client.post(path, params={"overlap": "1y"}, headers=ROOT)).status_code == 400


async def test_a_key_ends_by_its_time_a_switch_or_its_deletion(
    pair: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    door, client = pair
    past = {"name": "old", "expires_at": "2020-01-01T00:00:00Z"}
    assert "past" in (await client.post("/api/v1/keys", json=past, headers=ROOT)).text
    no_time = {"name": "old", "expires_at": "tomorrow"}
    assert (await client.post("/api/v1/keys", json=no_time, headers=ROOT)).status_code == 400
    soon = rfc3339(door.clock.now_us() + 1_800_000_000)
    text = await made(client, roles=["viewer"], expires_at=soon)
    path = "/api/v1/keys/ci"
    for enabled, expected in ((False, 401), (True, 200)):
        await client.patch(path, json={"enabled": enabled}, headers=ROOT)
        assert await status(client, text) == expected
    now = door.clock.now_us
    with monkeypatch.context() as later:
        later.setattr(door.clock, "now_us", lambda: now() + 3_601_000_000)
        assert await status(client, text) == 401
    assert await status(client, text) == 200
    assert (await client.delete(path, headers=ROOT)).status_code == 200
    assert await status(client, text) == 401


async def test_people_have_keys_of_their_own_that_permit_what_they_may(pair: Pair) -> None:
    door, client = pair
    ann = await session(door, client, "ann", roles=["viewer"])
    bob = await session(door, client, "bob", roles=["viewer"])
    text = await made(client, ann)
    assert await status(client, text) == 200
    shown = (await client.get("/api/v1/keys", headers=ann)).json()["data"]["keys"]
    assert [(one["name"], one["owner"]) for one in shown] == [("ci", "ann")]
    assert shown[0]["last_used_at"]
    assert (await client.get("/api/v1/keys", headers=bob)).json()["data"]["total"] == 0
    for method in ("GET", "DELETE"):
        answer = await client.request(method, "/api/v1/keys/ci", headers=bob)
        assert answer.status_code == 404
    for taken in ({"owner": ""}, {"owner": "bob"}):
        answer = await client.patch("/api/v1/keys/ci", json=taken, headers=ann)
        assert answer.status_code == 403, answer.text
    another = await client.post("/api/v1/keys", json={"name": "x"}, headers=bearer(text))
    assert another.status_code == 403, another.text
    await client.patch("/api/v1/users/ann", json={"roles": []}, headers=ROOT)
    assert await status(client, text) == 403
    assert (await client.post("/api/v1/keys/ci/-/rotate", headers=ann)).status_code == 200
    await client.delete("/api/v1/users/ann", headers=ROOT)
    assert door.store.view.resource("key//ci") is None


async def test_the_last_use_is_one_entry_for_all_keys_and_no_version(pair: Pair) -> None:
    door, client = pair
    texts = [await made(client, name=name, roles=["viewer"]) for name in ("a", "b")]
    for text in texts:
        await status(client, text)
    index = door.store.index
    uses = door.services.callers.last_use
    for _ in range(2):
        await uses.tell("chronos-1", door.store, lambda: 3)
    assert door.store.index == index + 1
    assert door.store.view.last_use("key//b")
    assert door.store.view.resource("key//b").version == 1
