"""Calls of another cluster's REST API, at whichever of its nodes answers, within bounds."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import Any, Final, Self

import httpx
import msgspec

from engine.core.errors import ChronosError, Problem
from engine.dispatch.egress import Egress, Route
from engine.dispatch.headers import auth_header
from engine.dispatch.http_client import http_client
from engine.dispatch.through import SCHEMES, auth_of
from engine.model.connection import Connection
from engine.model.job import WebhookAuth
from engine.model.resource import Resource
from engine.model.targets.server import hosts_of

ANSWER_MAX: Final = 8 << 20
ANSWER_S: Final = 5.0
"""So long a node may be silent before the next one is asked."""


class Unread(ChronosError):
    """A cluster does not answer, or refuses; the message says why, and `status` how."""

    def __init__(self, message: str, status: int = 0):
        super().__init__(message)
        self.status = status

    @property
    def is_refusal(self) -> bool:
        """Whether the request was rejected, so that repeating it would not help."""
        return 400 <= self.status < 500 and self.status not in (408, 429)


class Detail(msgspec.Struct):
    """One problem of a rejected request."""

    field: str = ""
    reason: str = ""
    hint: str = ""


class Failure(msgspec.Struct):
    """The error of a response. Its message usually names only the first problem."""

    message: str = ""
    details: list[Detail] = []  # a struct copies its default

    def __str__(self) -> str:
        problems = (str(Problem(one.field, one.reason, one.hint)) for one in self.details)
        return "; ".join([self.message, *(one for one in problems if one not in self.message)])


class Answer(msgspec.Struct):
    """The envelope of every answer."""

    data: Any = None
    error: Failure | None = None


class Calls:
    """The API of one cluster; use it within `async with`.

    Args:
        server: where its nodes are, and how to log in there.
        route: that of the connection.

    Raises:
        Unread: the connection is none for this.
    """

    def __init__(self, server: Connection, route: Route):
        if not server.url.startswith(SCHEMES):
            raise Unread(f"its connection leads to {server.url}, which is no web server")
        path = f"/{server.path}".rstrip("/")
        self._nodes = [f"{server.scheme}://{place}{path}" for place in hosts_of(server)]
        self._http = http_client(route, server, headers=_login(server), timeout=ANSWER_S)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._http.aclose()

    async def ask(
        self,
        method: str,
        path: str,
        document: Any = None,
        *,
        params: Mapping[str, str] | None = None,
        key: str = "",
        silent_s: float = ANSWER_S,
    ) -> Any:
        """The `data` of an answer; a write needs the `key` of its intention.

        Raises:
            Unread: no node answers, or the one that does refuses.
        """
        headers = {"Idempotency-Key": key} if key else {}
        how = {"params": params, "headers": headers, "json": document, "timeout": silent_s}
        faults = dict[str, str]()
        for node in (*self._nodes, self._nodes[0]):  # a kept connection may just have ended
            try:
                return await self._answer(method, node, path, how)
            except (httpx.HTTPError, httpx.InvalidURL) as error:
                is_late = isinstance(error, httpx.TimeoutException)
                why = f"no answer within {silent_s:g} s" if is_late else str(error)
                faults[node] = f"{node}: {why or type(error).__name__}"
                self._nodes.append(self._nodes.pop(0))
        raise Unread("; ".join(sorted(faults.values())))  # in one order, whichever was asked first

    async def _answer(self, method: str, node: str, path: str, how: Mapping[str, Any]) -> Any:
        content = bytearray()
        async with self._http.stream(method, node + path, **how) as got:
            async for part in got.aiter_bytes():
                content += part
                if len(content) > ANSWER_MAX:
                    raise Unread(f"{node}{path} answers more than {ANSWER_MAX >> 20} MiB")
        try:
            answer = msgspec.json.decode(content, type=Answer)
        except (msgspec.DecodeError, UnicodeDecodeError):
            said = f"{node} answers HTTP {got.status_code}, and not as Chronos does"
            raise Unread(said, got.status_code) from None
        if got.is_success:
            return answer.data
        said = str(answer.error or "") or got.reason_phrase
        raise Unread(f"{node} answers HTTP {got.status_code}: {said}", got.status_code)


def _login(server: Connection) -> dict[str, str]:
    """The header by which a connection logs in; a password without a name is an API key."""
    auth = auth_of(server)
    if server.auth == "password" and server.password and not server.username:
        auth = WebhookAuth(type="bearer", token=server.password)
    if auth is None:
        if server.auth != "password":
            raise Unread(f"its connection logs in by {server.auth}; a cluster takes an API key")
        return {}
    name, _, value = auth_header(auth).partition(": ")
    return {name: value}


class Dialer:
    """Opens the APIs of clusters.

    Args:
        egress: opens the connections that they name.
    """

    def __init__(self, egress: Egress):
        self._egress = egress

    async def calls(self, cluster: Resource) -> Calls:
        """The API of a cluster, with the secrets of its connection as they are now.

        Raises:
            ChronosError: they are not to be had, or it is no connection for this.
            ValueError: its certificate cannot be used.
        """
        server, route = await self._egress.open_for_cluster(cluster.body["connection"])
        return await asyncio.to_thread(Calls, server, route)  # it may load the authorities
