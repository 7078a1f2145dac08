"""Chooses the node, the proxy and the TLS certificates for a client's connection."""

from __future__ import annotations

import os
import ssl
from contextlib import suppress
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import httpx

from app.config.environment import user_config_dir
from app.sdk.chronos_client.course import CONNECT_TIMEOUT_S, Nodes
from app.sdk.chronos_client.errors import Unreachable
from app.sdk.chronos_client.sending import send_async
from engine.core.authorities import client_context
from engine.core.hosts import is_this_machine


def connection_options(url: str, *others: str, ca_file: Path | None = None) -> dict[str, Any]:
    """Return the proxy and TLS arguments for an httpx client that connects to these URLs.

    Connections to this machine bypass any proxy. CA certificates are loaded only for HTTPS, because
    loading them takes a tenth of a second. They include `ca_file` and those saved for the URLs.
    """
    urls = url, *others
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if any(url.startswith("https:") for url in urls):
        context = client_context()
        for path in (ca_file, *map(authority_file, urls)):
            if path and os.path.exists(path):
                context.load_verify_locations(path)
    return {"trust_env": not all(map(is_this_machine, urls)), "verify": context}


def save_authority(url: str, certificate: str) -> None:
    """Let the user's clients trust a CA for one node, so that it cannot vouch for other servers."""
    from app.config.generated import write_generated

    write_generated(authority_file(url), certificate)


def authority_file(url: str) -> Path:
    """Return the file in which `save_authority` stores the CA of a URL's node."""
    return user_config_dir() / "authorities" / f"{urlsplit(url).netloc.lower()}.crt"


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
