"""Commands that manage and test connections, which describe the servers that jobs use."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from app.cli.kind_options import fields_from_options, with_fields_of
from app.cli.output import write
from app.cli.parameter_marks import names_resource
from app.cli.resources import commands_of
from app.cli.session import connected
from app.client.saving import set_resource

app = commands_of(
    "connection",
    "connections",
    ("url", "username", "description", "updated_by"),
    "Manage connections: the addresses and credentials of servers that jobs use.",
)

Ref = Annotated[
    str,
    typer.Argument(
        metavar="CONNECTION",
        help="The connection, by name or as namespace/name.",
        callback=names_resource,
    ),
]


@app.command("set")
@with_fields_of("connection")
def set_connection(context: typer.Context, ref: Ref, **given: Any) -> None:
    """Create a connection, or update the given fields and leave the others unchanged."""
    with connected(context) as client:
        saved = set_resource(client, "connections", ref, fields_from_options("connection", given))
    name = f"{saved['namespace']}/{saved['name']}"
    write(f"{name} saved; try it: chronosctl config connection test {name}")


@app.command("test")
def test_connection(context: typer.Context, ref: Ref) -> None:
    """Test that the node can connect and log in to a connection's server.

    Exits with code 1 if it cannot.
    """
    with connected(context) as client:
        tried = client.connections.test(ref)
    write(f"{tried['connection']} works from {tried['node']}, in {tried['took_ms']:.0f} ms")
    if tried.get("warning"):
        write(f"warning: {tried['warning']}")
