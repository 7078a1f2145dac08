"""Tests for shared editing rooms over real WebSockets: access control and invalid input."""

from __future__ import annotations

import asyncio
import contextlib
import json
import random
from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest
import uvicorn
from pycrdt import Doc, Text, handle_sync_message
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed, InvalidStatus

from app.api.connections import connection_limited_protocol
from app.api.websocket_limits import FRAME_MAX
from app.features.collaboration.draft_file import DraftFile
from app.features.collaboration.room import Member, Room
from app.features.collaboration.wire import (
    AWARENESS,
    STATE,
    UPDATE,
    Reader,
    State,
    awareness,
    decode_awareness,
    sync,
)
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node
from tests.kit.cluster import free_ports
from tests.kit.editors import Editor

JOB = {"name": "backup", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}
ROOT = bearer(ADMIN)


@pytest.fixture
async def served(tmp_path: Path) -> AsyncIterator[tuple[str, httpx.AsyncClient, str]]:
    """The URL of a node that requires API keys, a client for it, and a job's room name."""
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        (port,) = free_ports(1)
        config = uvicorn.Config(
            api_node.app,
            port=port,
            log_config=None,
            lifespan="off",
            http=connection_limited_protocol(100),
            ws="websockets-sansio",
            ws_max_size=FRAME_MAX,
        )
        server = uvicorn.Server(config)
        serving = asyncio.create_task(server.serve())
        while not server.started:  # noqa: ASYNC110  # uvicorn has no event for it
            await asyncio.sleep(0.01)
        created = await client.post("/api/v1/jobs", json=JOB, headers=ROOT)
        yield f"http://127.0.0.1:{port}", client, f"job/{created.json()['data']['id']}"
        server.should_exit = True
        await serving


async def _wait_for_text(editor: Editor, text: str) -> bool:
    for _ in range(100):
        if text in editor.text:
            return True
        await asyncio.sleep(0.02)
    return False


@pytest.mark.main_path
async def test_read_only_user_can_join_but_not_edit(
    served: tuple[str, httpx.AsyncClient, str],
) -> None:
    url, client, room = served
    viewer = await issue_key(client, "viewer", ["viewer"], "default")
    writer, reader = Editor(url, room, **ROOT), Editor(url, room, **viewer)
    for editor in (writer, reader):
        await asyncio.wait_for(editor.synced.wait(), 30)
    await reader.edit(0, 0, "mine")
    await writer.edit(0, 0, "ours")
    assert await _wait_for_text(reader, "ours")
    assert "mine" not in writer.text
    for editor in (writer, reader):
        await editor.close()


async def test_user_without_access_to_a_job_cannot_join_its_room(
    served: tuple[str, httpx.AsyncClient, str],
) -> None:
    url, client, room = served
    stranger = await issue_key(client, "stranger", ["developer"], "elsewhere")
    rooms = f"{url.replace('http', 'ws')}/api/v1/rooms"
    for headers, name, status in (
        ({}, room, 401),
        (stranger, room, 404),
        (stranger, "job/job_nothing", 404),
        (ROOT, "nothing/at/all", 400),
        (ROOT, "new/secret/short", 400),
    ):
        with pytest.raises(InvalidStatus) as refused:
            await connect(f"{rooms}/{name}", additional_headers=headers, proxy=None)
        assert refused.value.response.status_code == status, name
        assert json.loads(refused.value.response.body)["success"] is False
    peers = f"{url.replace('http', 'ws')}/internal/rooms/{room}"
    with pytest.raises(InvalidStatus) as refused:
        await connect(peers, additional_headers={"X-Chronos-Peer": "guess"}, proxy=None)
    assert refused.value.response.status_code == 403


async def _states(socket: ClientConnection) -> list[State]:
    async for frame in socket:
        assert isinstance(frame, bytes)
        if frame[0] == AWARENESS:
            return decode_awareness(Reader(frame[1:]).bytes(), 10)
    raise AssertionError


async def test_presence_cannot_impersonate_another_user(
    served: tuple[str, httpx.AsyncClient, str],
) -> None:
    url, client, room = served
    viewer = await issue_key(client, "viewer", ["viewer"], "default")
    room_url = f"{url.replace('http', 'ws')}/api/v1/rooms/{room}"
    async with (
        connect(room_url, additional_headers=ROOT, proxy=None) as admin_socket,
        connect(room_url, additional_headers=viewer, proxy=None) as viewer_socket,
    ):
        forged = json.dumps(
            {"user": {"name": "the boss", "color": "#f00", "colorLight": "url(//x)"}}
        )
        await viewer_socket.send(awareness([State(7, 1, forged), State(8, 1, forged)]))
        (state,) = await asyncio.wait_for(_states(admin_socket), 30)
        assert json.loads(state.text)["user"] == {"name": "key:viewer", "color": "#f00"}
        await viewer_socket.close()
        (departed,) = await asyncio.wait_for(_states(admin_socket), 30)
        assert (departed.client, departed.text) == (7, "null")


async def _wait_for_close(socket: ClientConnection) -> int | None:
    """Wait until the node closes the connection, and return the close code."""
    async with asyncio.timeout(30):
        with contextlib.suppress(ConnectionClosed):
            async for _ in socket:
                pass
    return socket.close_code


async def test_malformed_frame_closes_only_its_own_connection(
    served: tuple[str, httpx.AsyncClient, str], size
) -> None:
    url, _, room = served
    room_url = f"{url.replace('http', 'ws')}/api/v1/rooms/{room}"
    author = Editor(url, room, **ROOT)
    await asyncio.wait_for(author.synced.wait(), 30)
    await author.edit(0, 0, "still here")
    chance = random.Random(1)
    truncated = b"\x00\x02" + bytes([10]) + author.doc.get_update()[:10]
    frames = [b"\x00", b"\x00\x02\xff\xff\xff", b"\x01\x05\x01", b"\x00\x00\x02\xff\xff", truncated]
    frames += [b"\x00\x02\x08" + chance.randbytes(8) for _ in range(size(quick=1, full=20))]
    for frame in frames:
        async with connect(room_url, additional_headers=ROOT, proxy=None) as socket:
            await socket.send(frame)
            assert await _wait_for_close(socket) == 1007, frame
    late = Editor(url, room, **ROOT)
    assert await _wait_for_text(late, "still here")
    for editor in (author, late):
        await editor.close()


async def test_draft_size_is_limited(served: tuple[str, httpx.AsyncClient, str]) -> None:
    url, _, room = served
    room_url = f"{url.replace('http', 'ws')}/api/v1/rooms/{room}"
    doc: Doc[Text] = Doc()
    doc.get("text", type=Text).insert(0, "x" * (FRAME_MAX - 64 * 1024))
    update = doc.get_update()
    async with connect(room_url, additional_headers=ROOT, proxy=None) as socket:
        await socket.send(sync(UPDATE, update))
        await _wait_for_close(socket)
    assert "no more than" in str(socket.close_reason)


def test_partially_written_edit_is_dropped(tmp_path: Path) -> None:
    draft = DraftFile(tmp_path / "a.yjs", "job/1")
    for edit in (b"one", b"two", b"three"):
        draft.append(edit)
    draft.close()
    content = (tmp_path / "a.yjs").read_bytes()
    for cut in range(len(content)):
        (tmp_path / "a.yjs").write_bytes(content[:cut])
        reopened = DraftFile(tmp_path / "a.yjs", "job/1")
        before = reopened.read()
        assert before == [b"one", b"two", b"three"][: len(before)]
        reopened.append(b"later")
        reopened.close()
        assert DraftFile(tmp_path / "a.yjs", "job/1").read() == [*before, b"later"]


async def test_a_user_receives_an_edit_that_was_waiting_when_they_connected(tmp_path):
    author = Doc()
    text = author.get("text", type=Text)
    text += "first "
    first, state = author.get_update(), author.get_state()
    text += "second"
    room, document = Room(DraftFile(tmp_path / "a.yjs", "job/1")), Doc()
    node, user = Member(None, may_write=True), Member("ann", may_write=True)
    room.enter(node)
    room.handle_frame(node, sync(UPDATE, author.get_update(state)))
    room.enter(user)
    room.handle_frame(user, sync(STATE, document.get_state()))
    room.handle_frame(node, sync(UPDATE, first))
    for _ in range(3):  # the room's state, the sync reply, and the change
        handle_sync_message((await user.next())[1:], document)
    assert str(document.get("text", type=Text)) == "first second"
    room.close()


async def test_the_number_of_editors_is_limited(served, set_limit):
    set_limit("EDITORS", 1)
    url, _, room = served
    first = Editor(url, room, **ROOT)
    await asyncio.wait_for(first.synced.wait(), 30)
    room_url = f"{url.replace('http', 'ws')}/api/v1/rooms/{room}"
    async with connect(room_url, additional_headers=ROOT, proxy=None) as socket:
        await _wait_for_close(socket)
    assert "limit of 1 connections" in str(socket.close_reason)
    await first.close()
