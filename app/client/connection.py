"""Proxy and TLS certificate settings for a client's connection to a node."""

from __future__ import annotations

import ssl
from typing import Any

from engine.core.authorities import client_context
from engine.core.hosts import is_this_machine


def connection_options(url: str) -> dict[str, Any]:
    """Return the proxy and TLS arguments for an httpx client that connects to `url`.

    Connections to this machine bypass any proxy. CA certificates are loaded only for HTTPS, because
    loading them takes a tenth of a second.
    """
    is_secured = url.startswith("https:")
    return {
        "trust_env": not is_this_machine(url),
        "verify": client_context() if is_secured else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT),
    }
