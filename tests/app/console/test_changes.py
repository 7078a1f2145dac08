"""The console hears from its node that something happened, and says what it may not see."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest
from starlette.applications import Starlette
from starlette.routing import Route
from streamlit.testing.v1 import AppTest

from app.client.client import Client
from app.config.load import load_config
from app.console.changes import change_frames
from app.console.cookie import HEADER, PATH, session
from app.console.session import shared_client
from engine.state.messages.cluster import RegisterNode
from tests.kit.cluster import ROOT, wait_for
from tests.kit.served import Served

SCRIPT = ROOT / "app" / "console_script.py"
WORDS = "four plain words here"


@pytest.fixture
def guarded(tmp_path: Path) -> Iterator[Served]:
    """A node that asks for a key."""
    keys = [{"name": "ci", "key": "k" * 32}]
    given = {"cluster": {"data_dir": str(tmp_path)}, "auth": {"type": "api_key", "keys": keys}}
    served = Served(tmp_path, load_config(None, given))
    yield served
    shared_client.clear()
    served.stop()


async def test_an_event_of_the_node_is_a_change_and_others_are_not(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    served = Served(tmp_path)
    monkeypatch.setenv("CHRONOS_URL", served.url)
    stream = change_frames("kind=node")
    assert (await anext(stream)).startswith(b"retry:")
    told = asyncio.create_task(anext(stream))
    await asyncio.to_thread(wait_for, lambda: served.door.live.followers, what="it follows")
    registered = RegisterNode(
        node="chronos-2", raft_address="127.0.0.1:2", http_address="127.0.0.1:1", version="1"
    )
    served.door.store.apply(registered)
    assert await told == b"data: changed\n\n"
    await stream.aclose()
    served.stop()


async def test_a_node_that_is_gone_ends_the_stream(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CHRONOS_URL", "http://127.0.0.1:9")
    assert [part async for part in change_frames("")][1:] == [b"data: changed\n\n"]


def test_a_person_logs_in_and_out_of_a_console_without_a_key(
    guarded: Served, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_URL", guarded.url)
    monkeypatch.delenv("CHRONOS_API_KEY", raising=False)
    root = Client(guarded.url, "k" * 32)
    root.save_resource("users", {"name": "ann", "roles": ["viewer"]})
    root.set_password("ann", WORDS)
    page = AppTest.from_file(str(SCRIPT), default_timeout=60).run()
    assert not page.sidebar.markdown
    for password, shown in (("wrong", "the name or the password is wrong"), (WORDS, "")):
        page.text_input[0].set_value("ann")
        page.text_input[1].set_value(password)
        page.button[0].click().run()
        assert shown in "".join(one.value for one in page.error)
    assert any("single node" in one.value for one in page.sidebar.markdown)
    (out,) = (one for one in page.button if one.label == "Log out")
    out.click().run()
    assert [one.label for one in page.text_input] == ["Name", "Password"]
    root.close()


def test_a_console_with_a_wrong_key_says_how_to_give_it_another(
    guarded: Served, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_URL", guarded.url)
    monkeypatch.setenv("CHRONOS_API_KEY", "w" * 32)
    page = AppTest.from_file(str(SCRIPT), default_timeout=60).run()
    assert any("Authorization has no valid API key" in one.value for one in page.markdown)
    assert any("CHRONOS_API_KEY" in one.value for one in page.caption)


async def test_the_browser_keeps_a_session_that_only_the_console_can_set() -> None:
    app = Starlette(routes=[Route(PATH, session, methods=["POST", "DELETE"])])
    how = {"transport": httpx.ASGITransport(app=app), "base_url": "http://console"}
    async with httpx.AsyncClient(**how, headers={HEADER: "1"}) as browser:
        kept = await browser.post(PATH, content="chs_k1.abc==")
        assert kept.status_code == 204
        assert "HttpOnly" in kept.headers["set-cookie"]
        assert "SameSite=lax" in kept.headers["set-cookie"]
        assert (await browser.post(PATH, content="chs_a; Path=/x")).status_code == 400
        assert (await browser.delete(PATH)).status_code == 204
        assert not browser.cookies
        del browser.headers[HEADER]
        assert (await browser.post(PATH, content="chs_k1.abc==")).status_code == 403
