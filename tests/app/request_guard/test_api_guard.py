"""Tests for the request guard in front of the REST API."""

import os
from contextlib import asynccontextmanager
from functools import partial

import httpx
import pytest
from opentelemetry import trace

from app.config.load import load_config
from app.request_guard import peers
from app.request_guard.middleware import RequestGuard
from engine.core.errors import InvalidDocument
from tests.kit.api_node import open_api_node
from tests.kit.served import ServedNode

JOBS = "/api/v1/jobs"
JOB = '{"name": "a", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1/"}}'
PING = "/ping/00000000-0000-4000-8000-000000000000"
KEY = "a key of sixteen characters"
OTHER_UID = os.geteuid() + 1
WITH_KEYS = {"type": "api_key", "keys": [{"name": "ops", "key": KEY}]}
FOREIGN_ORIGINS = [
    "http://other.test",
    "null",
    "",
    "http://127.0.0.1:8501",
    "https://127.0.0.1:80x",
    "http://[::ffff:127.0.0.1]",
    "http://localhost",
    "http://127.0.0.1.other.test",
    "file://127.0.0.1",
]


@asynccontextmanager
async def api(folder, cluster=None, **settings):
    config = load_config(None, {"cluster": {"data_dir": str(folder), **(cluster or {})}} | settings)
    async with open_api_node(folder, config) as (api_node, _):
        transport = httpx.ASGITransport(api_node.app)
        async with httpx.AsyncClient(transport=transport, base_url="http://127.0.0.1") as client:
            client.api_node = api_node
            yield client


@pytest.fixture
def call_as(monkeypatch):
    return lambda uid: monkeypatch.setattr(RequestGuard, "_peer_uid", lambda *_: uid)


async def is_refused(client, method="POST", path=JOBS, **headers):
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    return (await client.request(method, path, headers=headers)).status_code == 403


@pytest.mark.parametrize("auth", [{}, WITH_KEYS], ids=["none", "api_key"])
async def test_foreign_origins_are_refused_on_every_kind_of_route(tmp_path, auth):
    paths = [JOBS, PING, "/health", "/aws/schedules/a", "/chat/slack", "/hooks/default/a", "/in/a"]
    async with api(tmp_path, auth=auth) as client:
        for origin in FOREIGN_ORIGINS:
            for path in [*paths, "/internal/keys", "/api/v3/checks", "/phone"]:
                headers = {"Origin": origin, "X-API-Key": KEY, "Content-Type": "text/plain"}
                response = await client.post(path, content=JOB, headers=headers)
                assert response.status_code == 403, (origin, path)
                message = response.json()["error"]["message"]
                assert ("server.http.cors_origins" in message) == (origin != "null")
        assert not client.api_node.store.view.jobs()


async def test_own_pages_are_recognized_directly_and_behind_proxies(tmp_path):
    notifications = {"api_url": "http://public.test/chronos"}
    async with api(tmp_path, auth=WITH_KEYS, notifications=notifications) as client:
        for headers in [
            {"origin": "http://127.0.0.1"},
            {"origin": "https://cron.test", "host": "cron.test"},
            {"origin": "https://cron.test", "host": "CRON.test:443"},
            {"origin": "https://cron.test", "x_forwarded_host": "cron.test, inner"},
            {"origin": "https://cron.test", "sec_fetch_site": "same-origin"},
            {"origin": "http://public.test"},
            {"sec_fetch_site": "cross-site", "sec_fetch_dest": "document"},
        ]:
            assert not await is_refused(client, "GET", "/phone", **headers), headers


async def test_requests_without_origin_are_judged_by_host_and_fetch_metadata(tmp_path):
    async with api(tmp_path) as client:
        for host in ("localhost:1", "a.localhost", "[::1]:1", "[::1]", "127.0.0.2", "chronos-1"):
            assert not await is_refused(client, "GET", host=host), host
        for host in ("other.test:8080", "localhost.other.test", "127.0.0.1.other.test", "other."):
            assert await is_refused(client, "GET", host=host, origin=f"http://{host}"), host
            assert await is_refused(client, "GET", host=host, x_forwarded_host="localhost"), host
        same_site = {"sec_fetch_site": "same-site"}
        assert await is_refused(client, "GET", PING, **same_site, sec_fetch_dest="image")
        assert not await is_refused(client, "GET", **same_site, sec_fetch_dest="document")


async def test_form_content_types_are_for_programs_and_listed_origins(tmp_path):
    async with api(tmp_path, server={"http": {"cors_origins": ["https://ops.test"]}}) as client:

        async def status(**headers):
            headers["Content-Type"] = "text/plain;charset=UTF-8"
            return (await client.post(JOBS, content=JOB, headers=headers)).status_code

        assert await status(Origin="http://127.0.0.1") == 415
        assert await status() == 201
        # the body was parsed, and the job already exists
        assert await status(Origin="https://ops.test") == 409


async def test_responses_cannot_be_framed(tmp_path):
    async with api(tmp_path) as client:
        for path in (JOBS, "/phone", "/answer/none", "/nothing"):
            headers = (await client.get(path)).headers
            assert "frame-ancestors 'self'" in headers.get_list("content-security-policy")
            assert headers["x-frame-options"] == "SAMEORIGIN"


@pytest.mark.parametrize("uid", [OTHER_UID, None])
async def test_other_users_reach_only_what_needs_no_key(tmp_path, call_as, uid):
    async with api(tmp_path) as client:
        call_as(uid)
        for path in (JOBS, "/aws/schedules/a", "/api/v3/checks", "/api/v1/workers/a/claim"):
            assert await is_refused(client, "POST", path), path
        assert "auth.trusted_users" in (await client.delete(f"{JOBS}/a")).text
        peer = {"x_chronos_peer": "peer-token"}  # computable by anyone without a Raft secret
        assert await is_refused(client, "GET", "/internal/plugins", **peer)
        for path in (JOBS, "/api/v1/executions", "/api/v1/events", "/api/v3/checks", "/aws/a"):
            assert await is_refused(client, "GET", path), path
        for path in ("/health", "/metrics"):
            assert (await client.get(path)).status_code == 200
        for path in (PING, "/hooks/default/a", "/echo", "/api/v1/executions/a/complete"):
            assert not await is_refused(client, "POST", path), path


@pytest.mark.parametrize(
    ("settings", "refused"),
    [
        ({}, True),
        ({"auth": WITH_KEYS}, False),
        ({"auth": {"trusted_users": [OTHER_UID]}}, False),
        ({"auth": {"trusted_users": "*"}}, False),
        ({"auth": {"trusted_users": "root"}}, True),
    ],
)
async def test_the_settings_decide_whether_other_users_are_refused(
    tmp_path, call_as, settings, refused
):
    async with api(tmp_path, **settings) as client:
        call_as(OTHER_UID)
        assert await is_refused(client) == refused


@pytest.mark.parametrize(("secret", "refused"), [("", True), ("sixteen characters", False)])
async def test_logins_do_not_open_the_routes_of_peers_that_have_no_secret(
    tmp_path, call_as, secret, refused
):
    async with api(tmp_path, auth=WITH_KEYS, cluster={"raft": {"secret": secret}}) as client:
        call_as(OTHER_UID)
        response = await client.get("/internal/plugins", headers={"x-chronos-peer": "peer-token"})
        assert ("auth.trusted_users" in response.text) == refused


@pytest.mark.parametrize(("uid", "status"), [(os.geteuid(), 201), (OTHER_UID, 403), (None, 403)])
def test_the_user_is_identified_behind_a_wrapper_of_receive(tmp_path, monkeypatch, uid, status):
    def wrapped(app):
        async def call(scope, receive, send):
            await app(scope, partial(receive), send)

        return call

    if uid != os.geteuid():
        monkeypatch.setattr(peers, "peer_uid", lambda _: uid)
    node = ServedNode(tmp_path, load_config(None, {}), wrapped)
    try:
        assert httpx.post(node.url + JOBS, content=JOB).status_code == status
    finally:
        node.stop()


async def test_fastapi_records_no_telemetry_of_its_own(tmp_path, monkeypatch):
    class Provider(trace.NoOpTracerProvider):
        def get_tracer(self, *_, **__):
            raise AssertionError("FastAPI traces the request")

    monkeypatch.setattr(trace, "get_tracer_provider", Provider)
    async with api(tmp_path) as client:
        assert (await client.get(JOBS)).status_code == 200


def test_an_unknown_trusted_user_is_a_configuration_error():
    with pytest.raises(InvalidDocument, match="is not a user of this machine"):
        load_config(None, {"auth": {"trusted_users": ["no-such-user"]}})


async def test_rejected_proxy_request_gets_working_setup_instructions(tmp_path):
    async with api(tmp_path) as client:
        assert "X-Forwarded-Host" in (await client.get(JOBS, headers={"Host": "cron.test"})).text
        proxied = {"origin": "https://cron.test", "x_forwarded_host": "cron.test"}
        assert not await is_refused(client, host="127.0.0.1:8080", **proxied)
