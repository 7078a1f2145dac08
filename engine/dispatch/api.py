"""Protocols that call the API of a cloud: by httpx, on the ways that HTTP targets are reached."""

from __future__ import annotations

import socket
from collections.abc import Mapping
from dataclasses import replace
from typing import Final, TypeVar

import httpx

from engine.core.clock import Clock
from engine.dispatch.answer import READ_BYTES_MAX
from engine.dispatch.carrier import Carrier
from engine.dispatch.dispatcher import MaySend, WorkerLimits
from engine.dispatch.egress import Route
from engine.dispatch.headers import USER_AGENT
from engine.dispatch.http_client import http_client
from engine.dispatch.outbound import HttpSettings
from engine.dispatch.reactor import Reactor
from engine.dispatch.vaults.calls import Answer
from engine.dispatch.ways import Ways
from engine.model.connection import Connection
from engine.model.targets.server import Server, hosts_of

NOT_CONNECTED: Final = (httpx.ConnectError, httpx.ConnectTimeout)
"""Errors after which it is certain that nothing left."""
IDLE_MAX: Final = 10
"""The client looks at each idle connection before each call."""
_KEPT_ALIVE: Final = (
    (socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1),
    (socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 60),
    (socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 60),
)
"""An answer may take 15 minutes, and gateways forget who is silent for six."""

Wanted = TypeVar("Wanted", bound=Server, contravariant=True)


class Api:
    """The API of one server, which many attempts call at once."""

    def __init__(self, server: Connection, client: httpx.AsyncClient):
        self.server = server
        self._client = client

    @property
    def is_open(self) -> bool:
        """Whether it can be called: it connects by itself."""
        return not self._client.is_closed

    async def call(
        self, method: str, url: str, headers: Mapping[str, str], body: bytes = b""
    ) -> Answer:
        """Ask, and give the answer; of a long one its beginning.

        Raises:
            httpx.HTTPError: there is none.
        """
        content = bytearray()
        asking = self._client.stream(method, url, headers=dict(headers), content=body)
        async with asking as answer:
            async for part in answer.aiter_bytes():
                content += part
                if len(content) > READ_BYTES_MAX:
                    break
        return Answer(answer.status_code, bytes(content), answer.headers)

    async def close(self) -> None:
        """Give its connections back."""
        await self._client.aclose()


class ApiCarrier(Carrier[Wanted]):
    """See `Carrier`.

    Args:
        settings: what the node's operator decides about HTTP targets.
    """

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        may_send: MaySend,
        settings: HttpSettings | None = None,
    ):
        self.clock = clock
        settings = settings or HttpSettings()
        self.ways = Ways(settings, clock)
        self._route = Route(replace(settings, ca_file=limits.ca_file))
        super().__init__(reactor, limits, clock, may_send)

    def api(self, server: Connection, answer_s: float | None = None) -> Api:
        """The API of a server, which is not connected yet.

        Args:
            server: the connection.
            answer_s: how long it may be silent; None where the job's time-out alone says it.

        Raises:
            ValueError: the connection's certificate cannot be used, or it names several hosts.
        """
        if len(hosts_of(server)) > 1:
            raise ValueError("it names several hosts, and an API has one")
        client = http_client(
            self._route,
            server,
            limits=httpx.Limits(
                max_keepalive_connections=IDLE_MAX,
                keepalive_expiry=self.limits.idle_connection_us_max / 1e6,
            ),
            socket_options=_KEPT_ALIVE,
            timeout=httpx.Timeout(answer_s, connect=self.limits.connect_us_max / 1e6),
            headers={"User-Agent": USER_AGENT},
        )
        return Api(server, client)

    def _proxy_settings(self) -> HttpSettings:
        return self._route.settings

    async def leave(self) -> None:
        """As in `Looped`."""
        await super().leave()
        self.ways.close()
