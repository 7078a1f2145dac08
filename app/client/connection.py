"""Chooses the node, the proxy and the TLS certificates for a client's connection."""

from __future__ import annotations

import ssl
from contextlib import suppress
from typing import Any

import httpx

from app.sdk.chronos_client.course import CONNECT_TIMEOUT_S, Nodes
from app.sdk.chronos_client.errors import Unreachable
from app.sdk.chronos_client.sending import send_async
from engine.core.authorities import client_context
from engine.core.hosts import is_this_machine


def connection_options(*urls: str) -> dict[str, Any]:
    """Return the proxy and TLS arguments for an httpx client that connects to `urls`.

    Connections to this machine bypass any proxy. CA certificates are loaded only for HTTPS, because
    loading them takes a tenth of a second.
    """
    is_secured = any(url.startswith("https:") for url in urls)
    return {
        "trust_env": not all(map(is_this_machine, urls)),
        "verify": client_context() if is_secured else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT),
    }


async def choose_node(urls: str) -> str:
    """Return the first healthy node of a comma-separated list, or else the first node.

    This is for connections that the API client does not make, such as WebSockets.
    """
    nodes = Nodes([urls])
    if len(nodes.urls) > 1:
        options = connection_options(*nodes.urls)
        async with httpx.AsyncClient(timeout=CONNECT_TIMEOUT_S, **options) as http:
            with suppress(Unreachable):
                await send_async(http, nodes, nodes.each_once(), "GET", "/health", {})
    return nodes.current
