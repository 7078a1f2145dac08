"""Tests that every client takes several URLs, and that failover never repeats a write."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from app.cli.logins import delete_session, save_session, token_of
from app.client.api import ApiClient
from app.client.connection import choose_node
from app.client.errors import ApiError
from app.features.heartbeats.cli import _send_ping
from app.features.workers.agent.link import ClusterClient, Denied, NoNodeAvailable
from app.sdk.chronos_client import events
from app.sdk.chronos_client.course import UNPROCESSED_HEADER
from tests.kit.cluster import free_ports
from tests.kit.scripted_api import ApiResponse, ScriptedApi, scripted_api

NO_LEADER = ApiResponse(503, {"error": {"code": "NO_LEADER", "message": "wait", "details": []}})
CATCHING_UP = NO_LEADER._replace(headers={UNPROCESSED_HEADER: "true"})
BAD_KEY = ApiResponse(401, {"error": {"code": "UNAUTHENTICATED", "message": "no", "details": []}})


@pytest.fixture
def good() -> Iterator[ScriptedApi]:
    with scripted_api(lambda _: ApiResponse(200, {"data": {}})) as api:
        yield api


@pytest.fixture
def bad() -> Iterator[ScriptedApi]:
    with scripted_api(lambda _: CATCHING_UP) as api:
        yield api


@pytest.fixture
def down() -> str:
    return f"http://127.0.0.1:{free_ports(1)[0]}"


def test_a_write_that_had_no_effect_moves_on(
    down: str, bad: ScriptedApi, good: ScriptedApi
) -> None:
    urls = f"{down},{bad.url}, {good.url}"
    with closing(ApiClient(urls)) as client:
        client.request("POST", "/write")
    _send_ping(urls, "/ping?signal=0", {"Authorization": "Bearer key"}, b"", 1)
    assert [request.path for request in good.requests] == ["/write", "/ping?signal=0"]


def test_a_write_that_may_have_had_an_effect_is_not_repeated(
    bad: ScriptedApi, good: ScriptedApi
) -> None:
    bad.respond = lambda _: NO_LEADER
    with closing(ApiClient(f"{bad.url},{good.url}")) as client:
        with pytest.raises(ApiError):
            client.request("POST", "/first")
        client.request("POST", "/second")
    assert [request.path for request in bad.requests + good.requests] == ["/first", "/second"]


def test_the_error_comes_from_a_node_that_is_up(down: str, bad: ScriptedApi) -> None:
    with closing(ApiClient(f"{down},{bad.url}")) as client, pytest.raises(ApiError, match="wait"):
        client.request("GET", "/")


async def test_streams_skip_an_unavailable_node(
    bad: ScriptedApi, good: ScriptedApi, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(events, "RECONNECT_S", 0)
    body, urls = b'id: 1\ndata: {"a": 1}\n\n', f"{bad.url},{good.url}"
    good.respond = lambda _: ApiResponse(200, body, {"Content-Type": "text/event-stream"})
    assert await choose_node(urls) == good.url
    with closing(ApiClient(urls)) as client:
        assert b"".join(client.download("/file", {})) == body
    with closing(ApiClient(urls)) as client, closing(client.follow_events()) as stream:
        assert next(stream) == {"a": 1}


def test_a_login_applies_to_any_list_with_one_of_its_nodes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    save_session("a", {"token": "old", "expires_at": "2026"})
    save_session("b,c", {"token": "new", "expires_at": "2027"})
    assert list(map(token_of, ("a,d", "a,b", "http://c/", "d"))) == ["old", "new", "new", None]
    delete_session("c,b")
    assert token_of("b") is None


async def test_only_a_majority_can_reject_a_worker(
    down: str, bad: ScriptedApi, good: ScriptedApi
) -> None:
    bad.respond = lambda _: BAD_KEY
    link = ClusterClient([f"{bad.url},{down},{good.url}"], "key")
    assert await link.call("POST", "/claim", {}, dict) == {}
    for response, error in (
        (CATCHING_UP, NoNodeAvailable),
        (ApiResponse(404, b"from a proxy"), NoNodeAvailable),
        (BAD_KEY, Denied),
    ):
        good.respond = lambda _, response=response: response
        with pytest.raises(error):
            await link.call("POST", "/claim", {}, dict)
    await link.close()


async def test_a_restarted_worker_remembers_the_nodes(
    down: str, good: ScriptedApi, tmp_path: Path
) -> None:
    first = ClusterClient([down], None, tmp_path / "nodes.txt")
    first.learn_members([good.url])
    for link in (first, ClusterClient([down], None, tmp_path / "nodes.txt")):
        await link.call("POST", "/claim", {}, dict)
        await link.close()
    assert len(good.requests) == 2
