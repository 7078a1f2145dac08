"""The `chronosctl cluster fleet` commands, for the other clusters that this one manages."""

from __future__ import annotations

from typing import Annotated, Any, Final

import typer

from app.cli.kind_options import fields_from_options, with_fields_of
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.resources import commands_of
from app.cli.session import REFUSED, connected
from app.client.saving import set_resource

app = commands_of(
    "cluster",
    "clusters",
    ("connection", "labels", "wave", "updated_by"),
    "Manage the fleet: other clusters that this cluster monitors.",
)
COLUMNS: Final = (*("cluster", "state", "since", "version", "nodes", "jobs", "failed", "why"),)

UPGRADE_COLUMNS: Final = ("wave", "cluster", "version", "state", "why")
Version = Annotated[
    str | None,
    typer.Option(
        help=(
            "The version to upgrade to. Defaults to the version of the cluster that you are "
            "calling."
        )
    ),
]


@app.command()
def status(context: typer.Context, output: OutputOption = Output.TABLE) -> None:
    """Show the health of each cluster in the fleet, unhealthy ones first."""
    with connected(context) as client:
        clusters = client.fleet.show()["clusters"]
    lines = [
        {
            **cluster,
            "nodes": cluster["nodes"] and f"{cluster['nodes_up']}/{cluster['nodes']}",
            "why": "; ".join(cluster["why"]),
        }
        for cluster in clusters
    ]
    show(clusters, output, rows(lines, COLUMNS, whole=["why"]))


@app.command()
def order(
    context: typer.Context, version: Version = None, output: OutputOption = Output.TABLE
) -> None:
    """Show the fleet's upgrade order: which clusters are next, and what the others wait for."""
    with connected(context) as client:
        upgrade = client.fleet.upgrade_order(version=version)
    show(upgrade, output, rows(upgrade["clusters"], UPGRADE_COLUMNS, whole=["why"]))


@app.command("next")
def next_clusters(context: typer.Context, version: Version = None) -> None:
    """Print the clusters that can be upgraded now, one per line.

    Exits with code 1 if all remaining clusters must wait.
    """
    with connected(context) as client:
        upgrade = client.fleet.upgrade_order(version=version)
    for name in upgrade["next"]:
        write(name)
    if not upgrade["next"] and not upgrade["done"]:
        unfinished = [cluster for cluster in upgrade["clusters"] if cluster["state"] != "done"]
        for line in rows(unfinished, UPGRADE_COLUMNS, whole=["why"]):
            typer.echo(line, err=True)
        raise typer.Exit(REFUSED)


@app.command("set")
@with_fields_of("cluster")
def set_cluster(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of the cluster.")],
    **given: Any,
) -> None:
    """Add a cluster to the fleet, or update the given fields and leave the others unchanged."""
    with connected(context) as client:
        saved = set_resource(client, "clusters", name, fields_from_options("cluster", given))
    write(f"{saved['name']} is part of the fleet")
