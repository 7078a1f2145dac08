"""Base for protocols that call a cloud API, using httpx with the node's HTTP settings."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

import httpx

from engine.core.clock import Clock
from engine.core.limits import RESPONSE
from engine.dispatch.carrier import Carrier, Client, PooledClient, PooledDispatcher
from engine.dispatch.dispatcher import MaySend, WorkerLimits
from engine.dispatch.egress import Route
from engine.dispatch.http.curl_network import CurlNetwork
from engine.dispatch.http.headers import USER_AGENT
from engine.dispatch.http.http_client import http_client
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.pooling import KEEPALIVE_OPTIONS
from engine.dispatch.reactor import Reactor
from engine.dispatch.vaults.calls import StoreResponse
from engine.model.connection import Connection
from engine.model.targets.server import Server, hosts_of

NOT_CONNECTED: Final = (httpx.ConnectError, httpx.ConnectTimeout)
"""Errors that guarantee that the request was never sent."""
IDLE_MAX: Final = 10
"""Maximum idle connections. It is low because httpx checks each one before every call."""


class Api:
    """HTTP client for one server's API, shared by concurrent attempts."""

    def __init__(self, server: Connection, client: httpx.AsyncClient):
        self.server = server
        self._client = client

    @property
    def is_open(self) -> bool:
        """Whether the client is still usable. It connects on demand until it is closed."""
        return not self._client.is_closed

    async def call(
        self,
        method: str,
        url: str,
        headers: Mapping[str, str],
        body: bytes = b"",
        bytes_max: int = RESPONSE.maximum,
    ) -> StoreResponse:
        """Send a request and read the response to its end. A body is cut beyond `bytes_max`.

        Raises:
            httpx.HTTPError: no response was received.
        """
        content = bytearray()
        stream = self._client.stream(method, url, headers=dict(headers), content=body)
        async with stream as response:
            async for part in response.aiter_bytes():
                if len(content) <= bytes_max:
                    content += part
        return StoreResponse(response.status_code, bytes(content), response.headers)

    async def close(self) -> None:
        """Close the client's connections."""
        await self._client.aclose()


class ApiDispatcher[K: PooledClient](PooledDispatcher[K]):
    """A dispatcher for protocols that call an HTTP API.

    Args:
        settings: the node's settings for HTTP targets, such as proxies.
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
        self.network = CurlNetwork(settings, clock)
        self._route = Route(replace(settings, ca_file=limits.ca_file))
        super().__init__(reactor, limits, clock, may_send)

    def api(self, server: Connection, answer_s: float | None = None) -> Api:
        """Create an API client for a server, without connecting yet.

        Args:
            server: the connection's address and credentials.
            answer_s: the read timeout in seconds, or None to rely on the job's timeout alone.

        Raises:
            ValueError: the connection's certificate cannot be used, or it lists several hosts.
        """
        if len(hosts_of(server)) > 1:
            raise ValueError("the connection lists several hosts, but an API can have only one")
        client = http_client(
            self._route,
            server,
            limits=httpx.Limits(
                max_keepalive_connections=IDLE_MAX,
                keepalive_expiry=self.limits.idle_connection_us_max / 1e6,
            ),
            socket_options=KEEPALIVE_OPTIONS,
            timeout=httpx.Timeout(answer_s, connect=self.limits.connect_us_max / 1e6),
            headers={"User-Agent": USER_AGENT},
        )
        return Api(server, client)

    def _proxy_settings(self) -> HttpSettings:
        return self._route.settings

    async def leave(self) -> None:
        """Close all clients and the shared HTTP connection settings."""
        await super().leave()
        self.network.close()


class ApiCarrier[Wanted: Server](ApiDispatcher[Client[Wanted]], Carrier[Wanted]):
    """An `ApiDispatcher` for protocols in which each attempt is one request and reply."""
