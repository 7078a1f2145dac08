"""Tests that non-job outbound calls obey host rules, quotas and node settings."""

from __future__ import annotations

import ssl
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import httpx
import pytest

from app.config.load import load_config
from app.features.backups.locations import LocationResolver
from app.features.gitops.fetcher import Fetcher
from app.features.gitops.forges import ForgeError
from app.features.gitops.pulls import Forges
from app.features.notifications.sending import Undelivered
from app.node.remote_clusters import cluster_connector
from engine.core.errors import ChronosError
from engine.dispatch.egress import Route
from engine.dispatch.http.http_client import http_client
from engine.dispatch.http.outbound import HttpSettings
from engine.model.connection import Connection
from engine.model.egress import EgressPolicy
from engine.model.kinds.repository import RepositorySpec
from engine.model.kinds.storage_location import Placed
from tests.kit.api_node import open_api_node
from tests.kit.certificates import Authority
from tests.kit.push import Subscription

LOOPBACK = ["127.0.0.0/8", "::1"]
DENIED = "is denied to the namespace alpha, by "
REMOTE = "0.0.0.0"  # reaches this machine, but is not exempt from proxies


class Recorder(HTTPServer):
    """Counts connections, and records the method and target of each request."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.connections = 0
        self.requests = []
        self.status = 200
        self.location = ""

    def verify_request(self, *_):
        self.connections += 1
        return True


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(f"{self.command} {self.path}")
        self.send_response(self.server.status)
        self.send_header("Location", self.server.location)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_GET = do_POST = do_CONNECT = respond  # noqa: N815  # the names that http.server looks for

    def log_message(self, *_):
        pass


@contextmanager
def recording(certificate=None):
    with Recorder() as server:
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield server
        finally:
            server.shutdown()
            thread.join()


@pytest.fixture
def server():
    with recording() as started:
        yield started


async def create(client, plural, **document):
    response = await client.post(f"/api/v1/{plural}", json=document)
    assert response.status_code == 201, response.text


async def press_test(client, plural, name, **document):
    """Create a channel or connection in alpha, and test it."""
    await create(client, plural, namespace="alpha", name=name, **document)
    return await client.post(f"/api/v1/{plural}/alpha/{name}/-/test")


async def test_channels_and_connections_obey_the_hosts_of_their_namespace(api_node, client, server):
    await create(client, "namespaces", name="alpha", denied_hosts=LOOPBACK)
    by_name = f"localhost:{server.server_port}"
    for number, address in enumerate(
        (
            f"http://{server.address}/hook",
            f"http://{by_name}/hook",
            f"slack+http://{by_name}/hook",
            f"pagerduty+http://key@{by_name}",
            f"alertmanager+http://{by_name}",
            Subscription().address(f"http://{by_name}/push"),
            f"smtp://{by_name}?to=a@example.com",
            f"smtps://{by_name}?to=a@example.com",
        )
    ):
        response = await press_test(client, "channels", f"c{number}", address=address)
        assert response.status_code == 409, address
        assert DENIED in response.text, address
        with pytest.raises(Undelivered) as caught:
            api_node.sender.test(f"channel/alpha/c{number}", "ann", 1)
        assert caught.value.is_final, address
    for scheme in ("http", "redis"):
        response = await press_test(client, "connections", scheme, url=f"{scheme}://{by_name}")
        assert response.status_code == 409
        assert DENIED in response.text
    assert server.connections == 0

    await create(client, "channels", namespace="beta", name="c", address=f"http://{by_name}/beta")
    assert (await client.post("/api/v1/channels/beta/c/-/test")).status_code == 200
    assert server.requests == ["POST /beta"]


@pytest.mark.slow
async def test_apprise_is_checked_at_each_redirect_and_address(client, server):
    await create(client, "namespaces", name="alpha", allowed_hosts=[server.address])
    with recording() as redirect_target:
        server.status, server.location = 307, f"http://localhost:{redirect_target.server_port}/"
        response = await press_test(client, "channels", "c", address=f"json://{server.address}/in")
    assert "is not among the hosts that the namespace alpha may call" in response.text
    assert (server.requests, redirect_target.connections) == (["POST /in"], 0)


async def test_only_infrastructure_ignores_a_connections_namespace(
    api_node, client, server, tmp_path
):
    url = f"http://localhost:{server.server_port}"
    login = {"username": "key", "password": "secret"}
    await create(client, "connections", namespace="alpha", name="c", url=url, **login)
    await create(client, "clusters", name="other", connection="alpha/c")
    await create(client, "namespaces", name="alpha", denied_hosts=[*LOOPBACK, "localhost"])
    await create(client, "namespaces", name="beta", allowed_hosts=["localhost"])
    egress = api_node.services.egress
    with pytest.raises(ChronosError, match=DENIED):
        await Fetcher(egress, tmp_path).checkout(RepositorySpec(url="/a/b", connection="alpha/c"))
    spec = RepositorySpec(url=f"{url}/a/b", forge="gitea", forge_connection="alpha/c")
    async with await Forges(egress, Fetcher(egress, tmp_path), api_node.clock).open(spec) as forge:
        with pytest.raises(ForgeError, match=DENIED):
            await forge.pulls("main")
    webhook = {"connection": "alpha/c", "url": "/"}
    job = {"namespace": "beta", "name": "a", "schedule": "@daily", "webhook": webhook}
    assert DENIED in (await client.post("/api/v1/jobs", json=job)).text
    assert server.connections == 0

    location = await LocationResolver("n", egress, []).find(
        Placed(place="bucket", connection="alpha/c")
    )
    assert location.endpoint == url
    (cluster,) = api_node.store.view.resources("cluster")
    async with await api_node.context.get(cluster_connector).calls(cluster) as calls:
        with pytest.raises(ChronosError):  # the server is not a cluster
            await calls.request("GET", "/")
    assert server.requests == ["GET /"]


async def test_the_shared_client_checks_the_addresses_of_each_redirect(server):
    route = Route(reach=EgressPolicy("alpha", allowed=(server.address,)))
    with recording() as redirect_target:
        server.status, server.location = 307, f"http://localhost:{redirect_target.server_port}/"
        async with http_client(route, Connection(""), follow_redirects=True) as http:
            with pytest.raises(httpx.ConnectError, match="is not among the hosts"):
                await http.get(f"http://{server.address}/")
    assert (server.requests, redirect_target.connections) == (["GET /"], 0)


async def test_calls_use_the_proxy_and_ca_file_of_the_node(tmp_path, server):
    authority = Authority(tmp_path / "tls")
    http = {"proxy": f"http://{server.address}", "ca_file": str(authority.file)}
    config = load_config(None, {"dispatcher": {"http": http}})
    remote = f"{REMOTE}:{server.server_port}"
    async with open_api_node(tmp_path / "node", config) as (api_node, client):
        egress = api_node.services.egress
        await press_test(client, "channels", "far", address=f"http://{remote}/hook")
        assert server.requests == [f"POST http://{remote}/hook"]

        server.status = 403
        await press_test(client, "connections", "tls", url=f"https://{remote}")
        assert server.requests[-1] == f"CONNECT {remote}"
        vault = {"provider": "kubernetes", "url": f"http://{remote}", "password": "token"}
        await create(client, "vaults", name="v", **vault)
        password = "${secret:v/ops/db#password}"
        await press_test(client, "connections", "db", url=f"http://{remote}", password=password)
        assert server.requests[-1] == f"GET http://{remote}/api/v1/namespaces/ops/secrets/db"
        fetcher = Fetcher(egress, tmp_path / "git")
        with pytest.raises(ChronosError):
            await fetcher.head(await fetcher.checkout(RepositorySpec(url=f"http://{remote}/a")))
        assert server.requests[-1].startswith(f"GET http://{remote}/a/info/refs")

        with recording(authority.issue("server")) as secure:
            url = f"https://{secure.address}"
            assert (await press_test(client, "channels", "tls", address=url)).status_code == 200
            with pytest.raises(ChronosError):
                await fetcher.head(await fetcher.checkout(RepositorySpec(url=f"{url}/a")))
            async with http_client(egress.route(), Connection(url)) as shared:
                await shared.get(f"{url}/shared")
        paths = [request.partition("?")[0] for request in secure.requests]
        assert (paths[:2], paths[-1]) == (["POST /", "GET /a/info/refs"], "GET /shared")


def test_a_host_can_be_exempted_from_the_proxy():
    route = Route(HttpSettings(proxy="proxy.test:3128", no_proxy="near.test"))
    exempt = route.bypassing_proxy(["", "http://identity.test/token"])
    assert route.proxy_for("http", "identity.test") == "http://proxy.test:3128"
    assert exempt.proxy_for("http", "identity.test") == exempt.proxy_for("http", "near.test") == ""
    assert route.proxy_for("smtp", "identity.test") == ""


async def test_channel_and_connection_tests_count_against_the_quota(
    api_node, client, server, monkeypatch
):
    now_us = api_node.clock.now_us()
    monkeypatch.setattr(type(api_node.clock), "now_us", lambda _: now_us)
    await create(client, "namespaces", name="alpha", quotas={"max_executions_per_minute": 3})
    url = f"http://{server.address}/"
    request = {"namespace": "alpha", "url": url}
    assert (await press_test(client, "channels", "c", address=url)).status_code == 200
    assert (await press_test(client, "connections", "c", url=url)).status_code == 200
    assert (await client.post("/api/v1/webhooks/test", json=request)).status_code == 200
    for path in ("channels/alpha/c/-/test", "connections/alpha/c/-/test", "webhooks/test"):
        response = await client.post(f"/api/v1/{path}", json=request if "web" in path else None)
        assert response.status_code == 429, path
        assert "max_executions_per_minute of 3" in response.text
    assert server.connections == 3
    assert api_node.store.view.begun_this_minute("alpha") == 3

    now_us += 60_000_000
    assert (await client.post("/api/v1/webhooks/test", json=request)).status_code == 200


async def test_an_unsaved_channel_obeys_the_hosts_and_quota_of_its_namespace(
    api_node, client, server, monkeypatch
):
    now_us = api_node.clock.now_us()
    monkeypatch.setattr(type(api_node.clock), "now_us", lambda _: now_us)
    await create(client, "namespaces", name="alpha", denied_hosts=LOOPBACK)
    await create(client, "namespaces", name="beta", quotas={"max_executions_per_minute": 1})

    async def send_test(namespace):
        channel = {"namespace": namespace, "name": "c", "address": f"http://{server.address}/hook"}
        return await client.post("/api/v1/channels/-/test", json={"channel": channel})

    assert DENIED in (await send_test("alpha")).text
    assert server.connections == 0
    assert [(await send_test("beta")).status_code for _ in range(2)] == [200, 429]
    assert server.requests == ["POST /hook"]
    assert not api_node.store.view.resources("channel")
