"""The `chronosctl mcp` command, which exposes a cluster's tools to AI assistants."""

from __future__ import annotations

import asyncio
import socket
import sys
from typing import Annotated

import typer

from app.cli.logins import token_of
from app.cli.session import print_notice, refuse
from app.client.api import ApiClient
from app.config.environment import client_environment


def mcp(
    context: typer.Context,
    read_only: Annotated[
        bool, typer.Option("--read-only", help="Offer only tools that do not change anything.")
    ] = False,
    by_code: Annotated[
        bool,
        typer.Option(
            "--by-code",
            help=(
                "Confirm changes with a code instead of the client's forms. Use this for "
                "clients that fill in forms without asking you."
            ),
        ),
    ] = False,
    port: Annotated[
        int | None,
        typer.Option(
            "--http",
            metavar="PORT",
            min=1,
            max=65535,
            help=(
                "Serve over HTTP on this localhost port instead. Each caller must present an "
                "API key of the cluster."
            ),
        ),
    ] = None,
) -> None:
    """Run a Model Context Protocol server for assistants such as Claude, Copilot and Cursor.

    The assistant starts this command and talks to it over standard input and output. It has your
    permissions, and nothing changes until you confirm it.
    """
    # Imported lazily, because the other commands must work without the optional MCP dependencies.
    from app.features.mcp.server import Assistant
    from app.features.mcp.transports import serve_http, serve_stdio

    root = context.find_root()
    url, _, confirmed = root.obj
    key = root.params["api_key"] or client_environment()[1]

    def connect(callers_key: str | None) -> ApiClient:
        if port is not None:  # HTTP callers must use their own key
            return ApiClient(url, callers_key, confirmed=confirmed)
        # Read the token each time, because the user may log in again while the server runs.
        return ApiClient(url, key or token_of(url), confirmed=confirmed)

    assistant = Assistant(connect, read_only=read_only, by_code=by_code)
    if port is None:
        if sys.stdin.isatty():
            print_notice(
                "waiting for an assistant (assistants normally start this command); press "
                "Ctrl+C to stop"
            )
        asyncio.run(serve_stdio(assistant))
        return
    try:
        listening = socket.create_server(("127.0.0.1", port))
    except OSError as error:
        refuse(f"cannot listen on port {port}: {error.strerror}")
    listening.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # connections inherit it
    print_notice(f"assistants can reach {url} at http://127.0.0.1:{port}/mcp")
    asyncio.run(serve_http(assistant, url, listening))
