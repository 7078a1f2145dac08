"""The `chronosctl cluster settings` and `rotate-secret` commands."""

from __future__ import annotations

import json
import sys
import time
from typing import Annotated, Any, Final

import typer

from app.cli.listing import Listing, list_command
from app.cli.output import write
from app.cli.session import connected, print_notice, refuse
from app.features.cluster_settings.restart_cli import restart

app = typer.Typer(help="Manage the settings that all nodes share.", no_args_is_help=True)

ROTATION_WAIT_S: Final = 60
Restart = Annotated[
    bool, typer.Option("--restart", help="Then restart the nodes in turn, to apply the change.")
]


@app.command("list")
@list_command()
def list_settings(listing: Listing) -> None:
    """List the cluster-wide settings, and the values that the nodes run with."""
    page = listing.client.cluster.list_settings()
    listing.show(page, "settings", ("key", "value", "nodes"))


@app.command("set")
def set_settings(
    context: typer.Context,
    settings: Annotated[
        list[str],
        typer.Argument(
            metavar="KEY=VALUE...",
            help="Values are written as in environment variables. KEY=- reads standard input.",
        ),
    ],
    should_restart: Restart = False,
) -> None:
    """Change settings for all nodes. Each node applies them at its next start."""
    _change(context, dict(map(_parse, settings)), should_restart)


@app.command()
def unset(
    context: typer.Context,
    keys: Annotated[list[str], typer.Argument(help="Keys of the settings.")],
    should_restart: Restart = False,
) -> None:
    """Reset settings to their defaults, except where a node's own configuration sets them."""
    _change(context, dict.fromkeys(keys), should_restart)


def _parse(setting: str) -> tuple[str, Any]:
    key, separator, value = setting.partition("=")
    if not separator:
        refuse(f"{key} has no value; write KEY=VALUE")
    value = sys.stdin.read().rstrip("\r\n") if value == "-" else value
    try:
        return key, json.loads(value) if value.startswith(("[", "{")) else value
    except ValueError as error:
        refuse(f"the value of {key} is not valid JSON: {error}")


def _change(context: typer.Context, settings: dict[str, Any], should_restart: bool) -> None:
    with connected(context) as client:
        client.cluster.change_settings({"settings": settings})
    write("saved; a node's own file, variables and flags take precedence")
    if should_restart:
        restart(context)
    else:
        print_notice("to apply the change, run: chronosctl cluster restart")


def rotate_secret(context: typer.Context) -> None:
    """Replace the Raft secret on all nodes, without a restart."""
    with connected(context) as client:
        rotation = client.cluster.rotate_secret()
        for _ in range(ROTATION_WAIT_S):
            time.sleep(1)
            if not (rotation := client.cluster.get_secret_rotation())["step"]:
                write("the Raft secret was rotated; take a new backup, which will have it")
                return
    refuse(
        f"the rotation is waiting for {', '.join(rotation['waiting_for']) or 'a leader'}, and then "
        "continues automatically; see chronosctl cluster status"
    )
