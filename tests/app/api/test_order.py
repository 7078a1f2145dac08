"""Tests of the order in which every route checks a request."""

from __future__ import annotations

import re
from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest
from starlette.routing import Route

from app.api.middleware.authenticate import is_open
from app.api.middleware.limit import PEER_PATH_PREFIX, UNLIMITED, WHOAMI_PATH, address_bucket_key
from app.api.routing import GuardedRoute
from app.config.load import load_config
from app.features.notifications.phone_api import FILES
from engine.state.messages import Committed
from tests.kit.access import ADMIN, bearer, issue_key
from tests.kit.api_node import ApiNode, open_api_node

NO_CHECK = "00000000-0000-0000-0000-000000000000"
ENCRYPTED = {"field": "webhook.url", "operator": "starts_with", "value": "https://"}
POLICY = {"id": "encrypted", "rules": [{"condition": ENCRYPTED, "message": "Use HTTPS"}]}


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    auth = {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}]}
    http = {"limits": {"per_address": "5000/h", "per_caller": "5000/h", "events_per_caller": "2/h"}}
    flags = {"cluster": {"data_dir": str(tmp_path)}, "auth": auth, "server": {"http": http}}
    async with open_api_node(tmp_path, load_config(None, flags)) as opened:
        yield opened


def routes(api_node: ApiNode) -> list[Route]:
    api_node.app.state.router.load_all()
    all_routes = [route for route in api_node.app.routes if isinstance(route, Route)]
    return [
        route
        for route in all_routes
        if route.path_format not in UNLIMITED and not route.path_format.startswith(PEER_PATH_PREFIX)
    ]


async def test_every_request_passes_the_same_checks_in_the_same_order(
    size,
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    nobody = await issue_key(client, "nobody", [])
    elsewhere = await issue_key(client, "elsewhere", ["developer"], "red")
    created = await client.post("/api/v1/policies", json=POLICY, headers=bearer(ADMIN))
    assert created.status_code == 201, created.text
    limits = api_node.app.state.limits
    addresses = (f"10.0.{high}.{low}" for high in range(250) for low in range(250))
    transport = httpx.ASGITransport(api_node.app)
    caller = httpx.AsyncClient(transport=transport, base_url="http://127.0.0.1")
    committed: list[Committed] = []
    api_node.replica.subscribe(committed.append)

    async def ask(route: Route, address: str, headers: dict[str, str]) -> tuple[int, str]:
        method = min((route.methods or {"GET"}) - {"HEAD"})
        path = re.sub(r"\{\w+\}", "1", route.path_format.replace("{code}", NO_CHECK))
        transport.client = address, 1
        response = await caller.request(method, path, headers=headers)
        return response.status_code, response.text

    for route in list(routes(api_node))[:: size(quick=20, full=1)]:
        context = f"{route.methods} {route.path_format}"
        wrong = bearer("a key that nobody has")
        # 1. The address rate limit, before authentication.
        spent = next(addresses)
        limits.address.bucket(spent).here = 0
        status, text = await ask(route, spent, wrong)
        assert (status, "this address sent" in text) == (429, True), context
        # 2. Authentication.
        is_guarded = isinstance(route, GuardedRoute) and not is_open(route.path_format)
        if is_guarded:
            assert (await ask(route, next(addresses), wrong))[0] == 401, context
        # 3. The caller rate limit, before authorization.
        key = f"{WHOAMI_PATH} key:nobody" if route.path_format == WHOAMI_PATH else "key:nobody"
        limits.caller.bucket(key).here = 0
        status, text = await ask(route, next(addresses), nobody)
        assert (status, "this caller sent" in text) == (429, True), context
        # 4. Authorization, before the request is parsed.
        limits.caller.bucket(key).here = 9
        if is_guarded and route.needs:
            status, text = await ask(route, next(addresses), nobody)
            assert (status, route.needs in text) == (403, True), context

    async def create(url: str, headers: dict[str, str]) -> tuple[int, str]:
        body = {"name": "a", "schedule": "@daily", "webhook": {"url": url}}
        response = await client.post("/api/v1/jobs", json=body, headers=headers)
        return response.status_code, (response.json()["error"] or {}).get("code", "")

    # 5. Policies, which apply only once the caller is authorized for the namespace.
    assert await create("http://127.0.0.1:9/", elsewhere) == (403, "FORBIDDEN")
    assert await create("http://127.0.0.1:9/", bearer(ADMIN)) == (403, "POLICY_VIOLATION")
    # 6. Only a request that passed every check is committed, and audited with its actor.
    assert committed == []
    assert await create("https://127.0.0.1:9/", bearer(ADMIN)) == (201, "")
    assert [(entry.actor, entry.kind) for entry in committed] == [("root", "CreateJobs")]


def test_static_files_are_rate_limited() -> None:
    assert not UNLIMITED & FILES.keys()


async def test_response_reports_the_remaining_rate_limit(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    before = api_node.clock.now_us() // 1_000_000
    response = await client.get("/api/v1/jobs", headers=bearer(ADMIN))
    after = api_node.clock.now_us() // 1_000_000
    assert response.headers["RateLimit-Policy"] == '"address";q=5000;w=3600, "caller";q=5000;w=3600'
    assert response.headers["RateLimit"] == '"address";r=4999;t=1, "caller";r=4999;t=1'
    assert response.headers["X-RateLimit-Limit"] == "5000"
    assert response.headers["X-RateLimit-Remaining"] == "4999"
    assert before + 1 <= int(response.headers["X-RateLimit-Reset"]) <= after + 1
    api_node.app.state.limits.caller.bucket("root").here = 0
    refused = await client.get("/api/v1/jobs", headers=bearer(ADMIN))
    assert refused.status_code == 429
    assert refused.json()["error"]["code"] == "RATE_LIMITED"
    assert refused.headers["Retry-After"] == "1"
    assert refused.headers["RateLimit"].endswith('"caller";r=0;t=1')
    for path in ("/health", "/live"):
        assert "RateLimit" not in (await client.get(path)).headers


async def test_events_have_a_rate_limit_of_their_own(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    limits = api_node.app.state.limits
    limits.address.bucket("127.0.0.1").here = limits.caller.bucket("root").here = 0
    responses = [await client.post("/api/v1/events", json={}, headers=bearer(ADMIN)) for _ in "abc"]
    assert [response.status_code for response in responses] == [202, 202, 429]
    assert responses[0].headers["RateLimit-Policy"] == '"sender";q=2;w=3600'


@pytest.mark.parametrize(
    ("one", "other", "is_same"),
    [
        ("2001:db8::1", "2001:db8::ffff:2", True),
        ("2001:db8::1", "2001:db8:0:1::1", False),
        ("::ffff:10.0.0.1", "10.0.0.1", True),
        ("10.0.0.1", "10.0.0.2", False),
        ("x:" * 40, "y" * 4000, True),
    ],
)
def test_addresses_are_grouped_into_buckets(one: str, other: str, is_same: bool) -> None:
    keys = [address_bucket_key({"client": (host, 1)}) for host in (one, other)]
    assert (keys[0] == keys[1]) is is_same


async def test_no_rate_limit_without_authentication(tmp_path: Path) -> None:
    async with open_api_node(tmp_path) as (_, client):
        assert "RateLimit" not in (await client.get("/api/v1/jobs")).headers
