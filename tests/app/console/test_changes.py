"""Tests for the console's change stream, login and session cookie."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest
from starlette.applications import Starlette
from starlette.routing import Route
from streamlit.testing.v1 import AppTest

from app.client.api import ApiClient
from app.config.load import load_config
from app.console.changes import change_frames
from app.console.cookie import HEADER, PATH, session
from app.console.session import shared_client
from engine.state.messages.cluster import RegisterNode
from tests.kit.cluster import ROOT, wait_for
from tests.kit.served import ServedNode

SCRIPT = ROOT / "app" / "console_script.py"
PASSWORD = "four plain words here"


@pytest.fixture
def guarded(tmp_path: Path) -> Iterator[ServedNode]:
    """A node that requires an API key."""
    keys = [{"name": "ci", "key": "k" * 32}]
    flags = {"cluster": {"data_dir": str(tmp_path)}, "auth": {"type": "api_key", "keys": keys}}
    served = ServedNode(tmp_path, load_config(None, flags))
    yield served
    shared_client.clear()
    served.stop()


async def test_node_event_is_forwarded_as_a_change(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    served = ServedNode(tmp_path)
    monkeypatch.setenv("CHRONOS_URL", served.url)
    stream = change_frames("kind=node")
    assert (await anext(stream)).startswith(b"retry:")
    next_frame = asyncio.create_task(anext(stream))
    await asyncio.to_thread(wait_for, lambda: served.api_node.live.followers, what="it follows")
    registered = RegisterNode(
        node="chronos-2", raft_address="127.0.0.1:2", http_address="127.0.0.1:1", version="1"
    )
    served.api_node.store.apply(registered)
    assert await next_frame == b"data: changed\n\n"
    await stream.aclose()
    served.stop()


async def test_stream_ends_when_the_node_is_unreachable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CHRONOS_URL", "http://127.0.0.1:9")
    assert [part async for part in change_frames("")][1:] == [b"data: changed\n\n"]


@pytest.mark.slow
def test_user_logs_in_and_out_of_a_console_without_a_key(
    guarded: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_URL", guarded.url)
    monkeypatch.delenv("CHRONOS_API_KEY", raising=False)
    root = ApiClient(guarded.url, "k" * 32)
    root.users.create({"name": "ann", "roles": ["viewer"]})
    root.users.set_password("ann", {"password": PASSWORD})
    page = AppTest.from_file(str(SCRIPT), default_timeout=60).run()
    assert not page.sidebar.markdown
    for password, expected in (("wrong", "the name or the password is wrong"), (PASSWORD, "")):
        page.text_input[0].set_value("ann")
        page.text_input[1].set_value(password)
        page.button[0].click().run()
        assert expected in "".join(error.value for error in page.error)
    assert any("single node" in element.value for element in page.sidebar.markdown)
    (out,) = (button for button in page.button if button.label == "Log out")
    out.click().run()
    assert [field.label for field in page.text_input] == ["Name", "Password"]
    root.close()


def test_console_with_a_wrong_key_explains_how_to_set_another(
    guarded: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_URL", guarded.url)
    monkeypatch.setenv("CHRONOS_API_KEY", "w" * 32)
    page = AppTest.from_file(str(SCRIPT), default_timeout=60).run()
    assert any("Authorization has no valid API key" in element.value for element in page.markdown)
    assert any("CHRONOS_API_KEY" in caption.value for caption in page.caption)


async def test_session_cookie_can_be_set_only_by_the_console() -> None:
    app = Starlette(routes=[Route(PATH, session, methods=["POST", "DELETE"])])
    options = {"transport": httpx.ASGITransport(app=app), "base_url": "http://console"}
    async with httpx.AsyncClient(**options, headers={HEADER: "1"}) as browser:
        response = await browser.post(PATH, content="chs_k1.abc==")
        assert response.status_code == 204
        assert "HttpOnly" in response.headers["set-cookie"]
        assert "SameSite=lax" in response.headers["set-cookie"]
        assert (await browser.post(PATH, content="chs_a; Path=/x")).status_code == 400
        assert (await browser.delete(PATH)).status_code == 204
        assert not browser.cookies
        del browser.headers[HEADER]
        assert (await browser.post(PATH, content="chs_k1.abc==")).status_code == 403
