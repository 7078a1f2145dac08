"""Transports of the MCP server: standard input and output, or HTTP."""

from __future__ import annotations

from socket import socket

import uvicorn
from mcp.server.stdio import stdio_server
from mcp.server.transport_security import TransportSecuritySettings
from starlette.types import ASGIApp

from app.client.guard_policy import FrontendPolicy
from app.features.mcp.server import Assistant
from app.request_guard.middleware import RequestGuard


async def serve_stdio(assistant: Assistant) -> None:
    """Serve MCP on standard input and output until the client closes them."""
    server = assistant.server()
    async with stdio_server() as (reading, writing):
        await server.run(reading, writing, server.create_initialization_options())


async def serve_http(assistant: Assistant, node_url: str, listening: socket) -> None:
    """Serve MCP over HTTP at `/mcp` until the process is stopped."""
    config = uvicorn.Config(http_app(assistant, node_url), log_level="warning")
    await uvicorn.Server(config).serve([listening])


def http_app(assistant: Assistant, node_url: str) -> ASGIApp:
    """Return the Streamable HTTP application behind the request guard."""
    # The request guard replaces the MCP library's own checks of Host and Origin.
    security = TransportSecuritySettings(enable_dns_rebinding_protection=False)
    app = assistant.server().streamable_http_app(stateless_http=True, transport_security=security)
    return RequestGuard(app, FrontendPolicy(lambda: node_url))
