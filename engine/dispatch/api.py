"""Protocols that call the API of a cloud: by httpx, on the ways that HTTP targets are reached."""

from __future__ import annotations

import socket
from collections.abc import Mapping
from typing import Final, TypeVar

import httpx

from engine.core.clock import Clock
from engine.dispatch.answer import READ_BYTES_MAX
from engine.dispatch.carrier import Carrier
from engine.dispatch.dispatcher import MaySend, WorkerLimits
from engine.dispatch.headers import USER_AGENT
from engine.dispatch.outbound import HttpSettings, is_direct
from engine.dispatch.reactor import Reactor
from engine.dispatch.tls import tls_context
from engine.dispatch.vaults.calls import Answer
from engine.dispatch.ways import Ways
from engine.model.connection import Connection
from engine.model.reach import Reach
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
        self.ways = Ways(settings or HttpSettings(), clock)
        super().__init__(reactor, limits, clock, may_send)

    def api(self, server: Connection, answer_s: float | None = None) -> Api:
        """The API of a server, which is not connected yet.

        Args:
            server: the connection.
            answer_s: how long it may be silent; None where the job's time-out alone says it.

        Raises:
            ValueError: the connection's certificate cannot be used, or it names several hosts.
        """
        transport = httpx.AsyncHTTPTransport(
            verify=tls_context(server, self.limits.ca_file),
            limits=httpx.Limits(
                max_keepalive_connections=IDLE_MAX,
                keepalive_expiry=self.limits.idle_connection_us_max / 1e6,
            ),
            proxy=self._proxy(server) or None,
            socket_options=_KEPT_ALIVE,
        )
        waits = httpx.Timeout(answer_s, connect=self.limits.connect_us_max / 1e6)
        named = {"User-Agent": USER_AGENT}
        return Api(server, httpx.AsyncClient(transport=transport, timeout=waits, headers=named))

    def _proxy(self, server: Connection) -> str:
        """The proxy through which a server is called; empty where it is called directly.

        Raises:
            ValueError: it is more than one server.
        """
        (host, _), *others = hosts_of(server)
        if others:
            raise ValueError("it names several hosts, and an API has one")
        proxies = self.ways.proxies
        if is_direct(host, proxies.direct):
            return ""
        return proxies.https if server.scheme == "https" else proxies.http

    async def _check_addresses(self, reach: Reach, server: Connection) -> None:
        """As in `Carrier`; what a proxy looks up is judged by its name alone."""
        if not self._proxy(server):
            await super()._check_addresses(reach, server)

    async def leave(self) -> None:
        """As in `Looped`."""
        await super().leave()
        self.ways.close()
