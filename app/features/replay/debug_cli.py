"""The `chronosctl run debug` command, for a failed run or as an editor's debug adapter."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Annotated

import typer

from app.cli.logins import token_of
from app.cli.output import write
from app.cli.session import print_notice, refuse
from app.client.api import ApiClient
from app.config.environment import client_environment
from app.features.pipelines.options import Results, Secrets
from app.features.replay.debugger.extension import write_extension
from app.features.replay.debugger.serving import HOST, DebugServer, serve_debug_session


def debug(
    context: typer.Context,
    run_id: Annotated[
        str, typer.Argument(metavar="[RUN]", help="ID of the run, or a job, for its latest run.")
    ] = "",
    code: Annotated[
        Path | None, typer.Option(help="Run this folder instead of the run's own code.")
    ] = None,
    secrets: Secrets = None,
    env: Annotated[
        list[str] | None,
        typer.Option("--env", "-e", metavar="NAME=VALUE", help="Set a variable for the command."),
    ] = None,
    to: Results = None,
    port: Annotated[
        int | None,
        typer.Option(min=0, max=65535, help="Listen for editors on this port, on localhost only."),
    ] = None,
    vscode: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE.vsix", help="Write the VS Code extension to this file and exit."
        ),
    ] = None,
) -> None:
    """Run a failed run's command on this machine, and stop in the debugger at its exception.

    The command gets that run's code, packages, values and upstream files. It really runs, with only
    the secrets that you supply, and nothing is recorded in the cluster.

    Without a run, this is the debug adapter with which an editor steps through recorded runs. The
    editor starts it, and talks to it over standard input and output.
    """
    if run_id and (port is not None or vscode):
        raise typer.BadParameter(
            "--port and --vscode are for an editor, which names the run itself"
        )
    if run_id:
        from app.features.pipelines.debugging import debug_here  # slow to import

        debug_here(context, run_id, code=code, secrets=secrets, env=env, to=to)
    elif code or secrets or env or to:
        raise typer.BadParameter("--code, --secret, --env and --to need the ID of a run")
    else:
        _serve_editor(context, port, vscode)


def _serve_editor(context: typer.Context, port: int | None, vscode: Path | None) -> None:
    if vscode is not None:
        try:
            write(f"code --install-extension {write_extension(vscode)}")
        except OSError as error:
            refuse(f"{vscode} cannot be written: {error.strerror}")
        return
    root = context.find_root()
    usual, _, confirmed = root.obj
    key = root.params["api_key"] or client_environment()[1]

    def connect(url: str) -> ApiClient:
        """Create a client, sending the API key only to the node that it was configured for.

        An editor's folder settings must not be able to redirect the key to another URL.
        """
        node_url = url or usual
        node_key = key if node_url == usual else None
        # A list could pair another server with a node at which the user is logged in.
        token = token_of(node_url) if node_url == usual or "," not in node_url else None
        return ApiClient(node_url, node_key or token, confirmed=confirmed)

    if port is None:
        if sys.stdin.isatty():
            print_notice(
                "waiting for an editor (editors normally start this command themselves); "
                "press Ctrl+C to stop"
            )
        serve_debug_session(sys.stdin.buffer, sys.stdout.buffer, connect)
        return
    try:
        server = DebugServer(port, connect)
    except OSError as error:
        refuse(f"cannot listen on port {port}: {error.strerror}")
    with server:
        print_notice(
            f"listening for editors at {HOST}:{server.server_address[1]}; press Ctrl+C to stop"
        )
        server.serve_forever()
