"""`chronosctl mcp`: the tools of a cluster for other people's assistants."""

from __future__ import annotations

import asyncio
import socket
import sys
from typing import Annotated

import typer

from app.cli.logins import token_of
from app.cli.session import refuse, say
from app.client.client import Client
from app.environment import client_environment


def mcp(
    context: typer.Context,
    read_only: Annotated[
        bool, typer.Option("--read-only", help="Offer no tool that changes something.")
    ] = False,
    by_code: Annotated[
        bool,
        typer.Option(
            "--by-code",
            help="Never ask by the client's forms; for one that answers them without you.",
        ),
    ] = False,
    port: Annotated[
        int | None,
        typer.Option(
            "--http",
            metavar="PORT",
            min=1,
            max=65535,
            help="Serve by HTTP on this machine instead; each caller shows a key of the cluster.",
        ),
    ] = None,
) -> None:
    """Serve assistants such as Claude, Copilot and Cursor by the Model Context Protocol.

    They start this program, and speak to it on standard input and output. They may do what you may
    do; nothing changes before you say yes.
    """
    # The other commands do without what its extra installs.
    from app.cli.mcp.server import Assistant
    from app.cli.mcp.transports import serve_http, serve_stdio

    root = context.find_root()
    url, _, confirmed = root.obj
    key = root.params["api_key"] or client_environment()[1]

    def connect(callers_key: str | None) -> Client:
        if port is not None:  # who calls by HTTP is somebody else
            return Client(url, callers_key, confirmed=confirmed)
        # A login may be renewed while the program runs.
        return Client(url, key or token_of(url), confirmed=confirmed)

    assistant = Assistant(connect, read_only=read_only, by_code=by_code)
    if port is None:
        if sys.stdin.isatty():
            say("waits for an assistant, which starts this program by itself; Ctrl+C ends it")
        asyncio.run(serve_stdio(assistant))
        return
    try:
        listening = socket.create_server(("127.0.0.1", port))
    except OSError as error:
        refuse(f"cannot listen on port {port}: {error.strerror}")
    say(f"assistants reach {url} at http://127.0.0.1:{port}/mcp")
    asyncio.run(serve_http(assistant, url, listening))
