"""Tests for the console's request guard, whose policy depends on its node."""

import os

import pytest
import streamlit as st

from app.config.load import load_config
from app.console.guard_policy import ConsolePolicy
from app.request_guard.middleware import RequestGuard
from app.request_guard.rules import Request, check_request
from tests.kit.cluster import free_ports
from tests.kit.served import ServedNode

OTHER_UID = os.geteuid() + 1
TRUSTED_UID = os.geteuid() + 2
SETTINGS = {
    "plain": {},
    "shared": {"auth": {"trusted_users": [TRUSTED_UID]}},
    "open": {"auth": {"trusted_users": "*"}},
    "logins": {"auth": {"type": "api_key"}},
}


@pytest.fixture(scope="module")
def urls(tmp_path_factory):
    nodes = {
        name: ServedNode(tmp_path_factory.mktemp(name), load_config(None, settings))
        for name, settings in SETTINGS.items()
    }
    down = f"http://127.0.0.1:{free_ports(1)[0]}"
    yield {name: node.url for name, node in nodes.items()} | {"down": down}
    for node in nodes.values():
        node.stop()


@pytest.fixture
def options(monkeypatch):
    options = {
        "server.corsAllowedOrigins": [],
        "server.address": "127.0.0.1",
        "browser.serverAddress": "localhost",
    }
    monkeypatch.setattr(st, "get_option", options.get)
    return options


@pytest.fixture
def refused_for(urls, options, monkeypatch):
    """A function that returns the field for which a request is rejected, or None."""

    async def check(node, uid=0, path="/", **headers):
        monkeypatch.setenv("CHRONOS_URL", urls[node])
        headers = {"host": "127.0.0.1:8501"} | {k.replace("_", "-"): v for k, v in headers.items()}
        request = Request("GET", path, headers, 8501, lambda: uid)
        rejection = await check_request(request, ConsolePolicy())
        return rejection and rejection.problem.field

    return check


async def test_other_users_are_refused_where_the_node_would_refuse_them(refused_for):
    for uid in (OTHER_UID, None):
        assert await refused_for("plain", uid) == await refused_for("down", uid) == "Connection"
        assert await refused_for("open", uid) is await refused_for("logins", uid) is None
    assert await refused_for("shared", TRUSTED_UID) is None
    assert await refused_for("shared", OTHER_UID, "/_stcore/health") is None


async def test_a_public_host_name_needs_a_login_or_a_proxy(refused_for, options, monkeypatch):
    direct, proxy = {"host": "cron.test:8501"}, {"x_forwarded_for": "10.0.0.1"}
    assert await refused_for("plain", **direct) == await refused_for("down", **direct) == "Host"
    assert await refused_for("plain", **direct, **proxy) == "Host"
    assert await refused_for("plain", host="cron.test") == "Host"
    assert await refused_for("plain", host="cron.test", **proxy) is None
    assert await refused_for("logins", **direct) is None
    monkeypatch.setenv("CHRONOS_API_KEY", "visitors act with this key")
    assert await refused_for("logins", **direct) == "Host"
    options["server.address"] = "10.0.0.2"
    assert await refused_for("logins", **direct) is None


async def test_streamlit_settings_allow_origins_and_their_hosts(refused_for, options):
    options["server.corsAllowedOrigins"] = ["https://cron.test/"]
    options["browser.serverAddress"] = "public.test"
    assert await refused_for("plain", origin="https://cron.test", host="cron.test") is None
    assert await refused_for("plain", origin="https://public.test") is None
    for origin in ("http://localhost:3000", "https://cron.test:8443", "null"):
        assert await refused_for("logins", origin=origin) == "Origin"


async def test_other_sites_may_link_to_the_console_but_not_embed_it(refused_for):
    foreign = {"sec_fetch_site": "cross-site"}
    assert (
        await refused_for("logins", path="/sso/end", **foreign, sec_fetch_dest="document") is None
    )
    for destination in ("iframe", "script", "empty"):
        assert await refused_for("logins", **foreign, sec_fetch_dest=destination) == "Origin"


async def test_an_open_websocket_closes_when_the_node_stops_trusting_its_user(
    urls, options, monkeypatch
):
    received, sent = [], []

    async def app(scope, receive, send):
        received.append((await receive())["type"])
        monkeypatch.setenv("CHRONOS_URL", urls["shared"])
        received.append((await receive())["type"])

    async def receive():
        return {"type": "websocket.receive", "bytes": b"click"}

    async def send(message):
        sent.append(message["type"])

    monkeypatch.setenv("CHRONOS_URL", urls["open"])
    scope = {"type": "websocket", "path": "/", "headers": [], "server": ("127.0.0.1", 8501)}
    await RequestGuard(app, ConsolePolicy())(scope, receive, send)
    assert received == ["websocket.receive", "websocket.disconnect"]
    assert sent == ["websocket.close"]
