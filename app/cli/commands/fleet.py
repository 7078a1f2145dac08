"""`chronosctl fleet`: other clusters that this one looks after."""

from __future__ import annotations

from typing import Annotated, Any, Final

import typer

from app.cli.commands.resources import commands_of
from app.cli.declared import said_of, with_fields_of
from app.cli.output import Form, Output, rows, show, write
from app.cli.session import REFUSED, connected

app = commands_of(
    "cluster",
    "clusters",
    ("connection", "labels", "wave", "updated_by"),
    "The fleet: other clusters that this one looks after.",
)
COLUMNS: Final = (*("cluster", "state", "since", "version", "nodes", "jobs", "failed", "why"),)

PARTS: Final = ("wave", "cluster", "version", "state", "why")
Version = Annotated[
    str | None,
    typer.Option(help="That all should have; without it, that of the cluster that is asked."),
]


@app.command()
def status(context: typer.Context, output: Form = Output.TABLE) -> None:
    """Say how each cluster does, first what is wrong."""
    with connected(context) as client:
        found = client.fleet()
    lines = [
        one
        | {"nodes": one["nodes"] and f"{one['nodes_up']}/{one['nodes']}"}
        | {"why": "; ".join(one["why"])}
        for one in found
    ]
    show(found, output, rows(lines, COLUMNS, whole=["why"]))


@app.command()
def order(context: typer.Context, version: Version = None, output: Form = Output.TABLE) -> None:
    """Say in which order clusters are upgraded, who may be now, and what the others wait for."""
    with connected(context) as client:
        found = client.upgrade_order(version)
    show(found, output, rows(found["clusters"], PARTS, whole=["why"]))


@app.command("next")
def next_clusters(context: typer.Context, version: Version = None) -> None:
    """Name the clusters that may be upgraded now, one a line; exit code 1 if all must wait."""
    with connected(context) as client:
        found = client.upgrade_order(version)
    for name in found["next"]:
        write(name)
    if not found["next"] and not found["done"]:
        unfinished = [one for one in found["clusters"] if one["state"] != "done"]
        for line in rows(unfinished, PARTS, whole=["why"]):
            typer.echo(line, err=True)
        raise typer.Exit(REFUSED)


@app.command("set")
@with_fields_of("cluster")
def set_cluster(context: typer.Context, name: str, **given: Any) -> None:
    """Add a cluster to the fleet, or change what is said; all else stays as it is."""
    with connected(context) as client:
        saved = client.set_resource("clusters", name, said_of("cluster", given))
    write(f"{saved['name']} is of the fleet")
