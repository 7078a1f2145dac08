"""Every route, called with valid input by a viewer, a developer and an operator."""

from __future__ import annotations

import logging
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import NamedTuple

import httpx
import pytest
import structlog

from app.api.main import describe_app
from app.api.middleware.authenticate import is_open
from app.api.routing import GuardedRoute
from engine.guard.directory import PASSWORD
from engine.guard.roles import BUILT_IN
from engine.model.permission import covers
from engine.model.resource import key_of
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.routes.cases import CASES, WITHOUT_INPUT, Case
from tests.kit.routes.data import Data

ROUTES = [
    route
    for route in describe_app().routes
    if isinstance(route, GuardedRoute) and not is_open(route.path_format)
]


class User(NamedTuple):
    """A user with one role, in one namespace or in all."""

    role: str
    namespace: str = ""

    @property
    def name(self) -> str:
        return f"{self.role}-{self.namespace or 'everywhere'}"

    def may(self, route: GuardedRoute, case: Case) -> bool:
        if self.namespace and (route.is_cluster_wide or case.is_global):
            return False
        granted = BUILT_IN[self.role].permissions
        needed = filter(None, (route.needs, case.also_needs))
        return all(any(covers(pattern, permission) for pattern in granted) for permission in needed)


ADMINISTRATOR = User("admin")
USERS = [
    User(role, namespace)
    for role in ("viewer", "developer", "operator")
    for namespace in ("default", "")
]
OUTSIDER = User("operator", "hidden")
"""User who must not be able to access resources in the namespace `default`."""


def case_of(route: GuardedRoute) -> Case:
    if route.name in WITHOUT_INPUT or route.path_format == "/api/v3/channels":
        return Case(f"../..{route.path_format}")
    return CASES[route.name]


def test_every_route_has_a_case() -> None:
    assert {route.name for route in ROUTES} == {*CASES, *WITHOUT_INPUT}


class Accepting(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(200)
        self.end_headers()

    do_HEAD = do_POST = do_GET  # noqa: N815  # the base class chooses these names


@pytest.fixture
def target() -> Iterator[str]:
    """The URL of a server that accepts every request."""
    with HTTPServer(("127.0.0.1", 0), Accepting) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture
def without_debug_log() -> Iterator[None]:
    """Log at a node's default level, instead of rendering a line for each of 5,000 requests."""
    former = structlog.get_config()["wrapper_class"]
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.INFO))
    yield
    structlog.configure(wrapper_class=former)


class Api:
    """Sends the request of a case as a user with a local account."""

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient, data: Data):
        self._services = api_node.services
        self._client = client
        self._data = data
        self._sessions: dict[User, str] = {}

    async def add(self, user: User) -> None:
        namespaces = [user.namespace] if user.namespace else []
        document = {"name": user.name, "roles": [user.role], "namespaces": namespaces}
        assert (await self._client.post("/api/v1/users", json=document)).is_success
        stored = self._services.view.resource(key_of("user", "", user.name))
        assert stored is not None
        # Hashing real passwords would take seconds.
        await self._services.gate.resources.save_internal_data(
            stored, {PASSWORD: "hash"}, actor="test", request_id=user.name, comment=""
        )

    async def send(self, user: User, route: GuardedRoute, url: str, body: object) -> httpx.Response:
        if user not in self._sessions:
            self._sessions[user] = await self._services.callers.sessions.begin(
                user.name, (), "hash"
            )
        session = self._sessions[user]
        if route.name in ("log_out", "rotate_encryption_key"):
            self._sessions.clear()
        (method,) = route.methods - {"HEAD"}
        return await self._client.request(
            "HEAD" if route.name == "follow_events" else method,  # the stream never ends
            f"/api/v1/{url}",
            headers=bearer(session),
            **{"content" if isinstance(body, bytes) else "json": body},
        )

    async def mismatches(self, route: GuardedRoute) -> list[str]:
        """Call a route as every user, and describe the responses that are not as expected."""
        case, unexpected = case_of(route), []

        async def fill() -> tuple[str, object]:
            if isinstance(case.body, bytes):
                return await self._data.fill(case.url), case.body
            return tuple(await self._data.fill([case.url, case.body]))

        async def expect(user: User, request: tuple[str, object], *statuses: int) -> int:
            response = await self.send(user, route, *request)
            if response.status_code not in statuses:
                unexpected.append(
                    f"{route.name} as {user.name}: {response.status_code} {response.text[:300]}"
                )
            return response.status_code

        # The refused requests come first: if one had an effect, the administrator's would fail.
        request = await fill()
        for user in USERS:
            if not user.may(route, case):
                await expect(user, request, 403, 404)
        if "$" in case.url and not case.is_shared:
            await expect(OUTSIDER, request, 403, 404)
        successes = (case.status,) if case.status else (200, 201, 202)
        status = await expect(ADMINISTRATOR, request, *successes)
        permitted = [user for user in USERS if user.may(route, case)]
        # Every permitted role calls in one namespace, but only the weakest also in all of them.
        if any(user.namespace for user in permitted):
            permitted = permitted[:2] + [user for user in permitted[2:] if user.namespace]
        for user in permitted[:1] if case.is_expensive else permitted:
            await expect(user, await fill(), status)
        return unexpected


@pytest.mark.slow
@pytest.mark.usefixtures("without_debug_log")
async def test_a_role_gets_the_administrators_status_or_a_refusal(
    tmp_path: Path, target: str
) -> None:
    config = config_with_auth(str(tmp_path))
    async with open_api_node(tmp_path, config) as (api_node, _):
        transport = httpx.ASGITransport(api_node.app, raise_app_exceptions=False)
        async with httpx.AsyncClient(
            transport=transport, base_url="http://127.0.0.1", headers=bearer(ADMIN)
        ) as client:
            data = Data(api_node, client, tmp_path, target)
            api = Api(api_node, client, data)
            for user in (ADMINISTRATOR, OUTSIDER, *USERS):
                await api.add(user)
            await data.populate()
            # Reads come first, while there is little data.
            routes = sorted(ROUTES, key=lambda route: "GET" not in route.methods)
            mismatches = [line for route in routes for line in await api.mismatches(route)]
    assert not mismatches, "\n".join(mismatches)
