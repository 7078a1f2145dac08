"""Asynchronous HTTP clients that apply the node's proxies, CAs and allowed hosts."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

import httpx

from engine.core.errors import ChronosError
from engine.dispatch.credentials.tls import shared_context
from engine.dispatch.egress import Route
from engine.model.connection import Connection
from engine.model.targets.server import WEB

_LIMITS: Final = httpx.Limits(max_connections=100, max_keepalive_connections=20)


def http_client(
    route: Route,
    server: Connection,
    *,
    limits: httpx.Limits = _LIMITS,
    socket_options: Iterable[tuple[int, int, int]] | None = None,
    **options: Any,
) -> httpx.AsyncClient:
    """Create an HTTP client that checks each request's host and uses the node's proxies.

    A request to a host that is not allowed raises `httpx.ConnectError` with the reason.

    Args:
        route: the caller's proxies, certificate authorities and allowed hosts.
        server: provides additional authorities and the client certificate.
        limits: the limits of the connection pool.
        socket_options: options to set on each new socket.
        options: passed to `httpx.AsyncClient`.

    Raises:
        ValueError: the connection's certificate cannot be used.
    """
    verify = shared_context(server, route.settings.ca_file)
    transport = _RoutedTransport(route, verify=verify, limits=limits, socket_options=socket_options)
    return httpx.AsyncClient(transport=transport, trust_env=False, **options)


class _RoutedTransport(httpx.AsyncBaseTransport):
    """An httpx transport with one connection pool per proxy, and one for direct calls."""

    def __init__(self, route: Route, **options: Any):
        self._route = route
        self._options = options
        self._pools: dict[str, httpx.AsyncHTTPTransport] = {}

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        url = request.url
        host = url.raw_host.decode("ascii")
        try:
            await self._route.check(url.scheme, host, url.port or WEB.get(url.scheme, 0))
        except ChronosError as error:
            raise httpx.ConnectError(str(error), request=request) from error
        proxy = self._route.proxy_for(url.scheme, host)
        if proxy not in self._pools:
            try:
                self._pools[proxy] = self._pool(proxy)
            except ImportError, ValueError:  # httpx needs another package for SOCKS
                reason = f"{host} cannot be called through this type of proxy; use an HTTP proxy"
                raise httpx.ConnectError(
                    f"{reason}, or add the host to dispatcher.http.no_proxy", request=request
                ) from None
        return await self._pools[proxy].handle_async_request(request)

    def _pool(self, proxy: str) -> httpx.AsyncHTTPTransport:
        if not proxy:
            return httpx.AsyncHTTPTransport(**self._options)
        is_secure = proxy.startswith("https:")
        ca_file = self._route.settings.ca_file
        context = shared_context(Connection(proxy), ca_file) if is_secure else None
        return httpx.AsyncHTTPTransport(
            proxy=httpx.Proxy(proxy, ssl_context=context), **self._options
        )

    async def aclose(self) -> None:
        for pool in self._pools.values():
            await pool.aclose()
