"""Tests that streams, shared drafts and waiting requests end when access is revoked."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
import pytest
from starlette.responses import StreamingResponse
from starlette.routing import Route
from websockets.asyncio.client import connect
from websockets.exceptions import InvalidStatus

from app.api.middleware import revocation
from app.auth.callers import Callers
from app.client.api import ApiClient
from app.features.collaboration.rooms_api import rooms
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.served import ServedNode

Headers = dict[str, str]
PASSWORD = "correct horse battery staple"
JOB = {"name": "backup", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}


@dataclass
class Node:
    """A node with authentication, an administrator's client, and the callers it has checked."""

    served: ServedNode
    client: httpx.AsyncClient
    checks: list[str]

    async def call(self, method: str, path: str, body: Any = None) -> Any:
        response = await self.client.request(method, f"/api/v1/{path}", json=body)
        assert response.is_success, response.text
        return response.json()["data"]

    async def log_in(self) -> Headers:
        """Create the viewer `ann`, and return the header of a session of hers."""
        await self.call("POST", "users", {"name": "ann", "roles": ["viewer"]})
        return bearer(await self.served.api_node.services.callers.sessions.begin("ann"))

    @asynccontextmanager
    async def events(self, headers: Headers) -> AsyncIterator[AsyncIterator[str]]:
        async with self.client.stream("GET", "/api/v1/events", headers=headers) as response:
            assert response.status_code == 200
            lines = response.aiter_lines()
            yield lines
            await lines.aclose()

    async def checked(self, name: str) -> None:
        """Wait until an open request of this caller has been authenticated again."""
        self.checks.clear()
        while self.checks.count(name) < 3:  # noqa: ASYNC110  # another thread appends
            await asyncio.sleep(0.01)


@pytest.fixture
async def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Node]:
    checks: list[str] = []
    by_key = Callers.by_key

    def recording(self: Callers, text: str, address: str = "") -> Any:
        caller = by_key(self, text, address)
        checks.append(str(caller))
        return caller

    monkeypatch.setattr(Callers, "by_key", recording)
    monkeypatch.setattr(revocation, "CHECK_S", 0.02)
    monkeypatch.setattr(revocation, "GRACE_S", 0.0)
    served = ServedNode(tmp_path, config_with_auth(str(tmp_path)), websockets=True)
    async with httpx.AsyncClient(base_url=served.url, headers=bearer(ADMIN), timeout=60) as client:
        yield Node(served, client, checks)
    served.stop()


async def last_comment(lines: AsyncIterator[str]) -> str:
    """Read an event stream to its end, and return the reason that it gave."""
    async with asyncio.timeout(30):
        return [line async for line in lines if line.startswith(":")][-1]


@pytest.mark.parametrize(
    ("method", "path", "body", "reason"),
    [
        ("DELETE", "keys/ci", None, "log in again"),
        ("PATCH", "keys/ci", {"enabled": False}, "log in again"),
        ("PATCH", "keys/ci", {"expires_at": "2020-01-01T00:00:00Z"}, "log in again"),
        ("POST", "keys/ci/-/rotate?overlap=0s", None, "log in again"),
        ("PATCH", "keys/ci", {"namespaces": ["other"]}, "permissions changed"),
        ("PATCH", "keys/ci", {"namespaces": ["default", "other"]}, "permissions changed"),
    ],
)
async def test_an_event_stream_ends_with_its_key(
    node: Node, method: str, path: str, body: Any, reason: str
) -> None:
    async with node.events(await issue_key(node.client, "ci", ["viewer"], "default")) as lines:
        await node.call(method, path, body)
        assert reason in await last_comment(lines)


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("PATCH", "users/ann", {"enabled": False}),
        ("PUT", "users/ann/-/password", {"password": PASSWORD}),
    ],
)
async def test_an_event_stream_ends_with_its_user(
    node: Node, method: str, path: str, body: Any
) -> None:
    async with node.events(await node.log_in()) as lines:
        await node.call(method, path, body)
        assert "log in again" in await last_comment(lines)


async def test_an_event_stream_ends_at_logout(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(revocation, "GRACE_S", 60.0)  # the logout itself must get its response
    session = await node.log_in()
    async with node.events(session) as lines:
        assert (await node.client.post("/api/v1/auth/logout", headers=session)).is_success
        assert "log in again" in await last_comment(lines)


async def test_change_to_another_user_does_not_close_the_stream(node: Node) -> None:
    key = await issue_key(node.client, "ci", ["viewer"], "default")
    await node.log_in()
    async with node.events(key) as lines:
        await node.call("PATCH", "users/ann", {"roles": ["operator"]})
        await node.call("PATCH", "keys/ci", {"description": "grants nothing"})
        await node.checked("key:ci")
        await node.call("POST", "jobs", JOB)
        while "job_created" not in await anext(lines):
            pass


async def test_a_shared_draft_closes_with_its_key(node: Node) -> None:
    job = await node.call("POST", "jobs", JOB)
    key = await issue_key(node.client, "ci", ["developer"], "default")
    url = f"{node.served.url.replace('http', 'ws')}/api/v1/rooms/job/{job['id']}"
    async with connect(url, additional_headers=key, proxy=None) as socket:
        await node.call("DELETE", "keys/ci")
        await asyncio.wait_for(socket.wait_closed(), 30)
    assert socket.close_code == revocation.TRY_AGAIN_LATER
    assert node.served.api_node.context.get(rooms).members == 0
    with pytest.raises(InvalidStatus, match="401"):
        await connect(url, additional_headers=key, proxy=None)


@pytest.mark.parametrize(
    ("change", "code"),
    [({"enabled": False}, "UNAUTHENTICATED"), ({"roles": ["viewer"]}, "ACCESS_CHANGED")],
)
async def test_waiting_request_ends_on_losing_but_not_on_gaining_permissions(
    node: Node, change: Any, code: str
) -> None:
    await node.call("POST", "jobs", JOB)
    key = await issue_key(node.client, "ci", ["developer"], "default")
    path = "/api/v1/jobs/default/backup/trigger?wait=10m"
    waiting = asyncio.create_task(node.client.post(path, headers=key))
    await node.checked("key:ci")
    await node.call("PATCH", "keys/ci", {"roles": ["developer", "operator"]})
    await node.checked("key:ci")
    assert not waiting.done()
    await node.call("PATCH", "keys/ci", change)
    assert (await waiting).json()["error"]["code"] == code


async def test_new_streaming_route_is_aborted_with_a_visible_error(node: Node) -> None:
    async def rows() -> AsyncIterator[bytes]:
        yield b"first row\n"
        await asyncio.Event().wait()

    node.served.api_node.app.state.router.load_all()
    router = node.served.api_node.app.router
    router.routes.append(Route("/download", lambda _: StreamingResponse(rows())))
    router.middleware_stack = router.app
    key = await issue_key(node.client, "ci", ["viewer"])
    async with node.client.stream("GET", "/download", headers=key) as response:
        await node.call("DELETE", "keys/ci")
        with pytest.raises(httpx.RemoteProtocolError):
            await response.aread()


async def test_the_client_reconnects_with_new_permissions_and_reports_a_deleted_key(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("app.sdk.chronos_client.events.RECONNECT_S", 0.0)
    key = await issue_key(node.client, "ci", ["viewer"], "other")
    with closing(
        ApiClient(node.served.url, key["Authorization"].removeprefix("Bearer "))
    ) as client:
        events = client.follow_events(after="0-0", kind=["job_created"])
        following = asyncio.create_task(asyncio.to_thread(next, events))
        await node.checked("key:ci")
        await node.call("PATCH", "keys/ci", {"namespaces": ["default"]})
        await node.call("POST", "jobs", JOB)
        assert (await following)["job_name"] == "backup"
        await node.call("DELETE", "keys/ci")
        with pytest.raises(Exception, match="has no valid API key"):
            await asyncio.to_thread(list, events)
