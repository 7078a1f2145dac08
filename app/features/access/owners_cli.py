"""The `chronosctl access owner` commands, which list and transfer the owners of resources."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.listing import InNamespace, Listing, list_command
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="List and transfer the owners of jobs and resources that act across namespaces.",
    no_args_is_help=True,
)

COLUMNS: Final = ("resource", "owner", "state", "permissions")


@app.command("list")
@list_command(name="resource")
def list_owned(
    listing: Listing,
    owner: Annotated[str, typer.Option(help="Only jobs and resources of this owner.")] = "",
    suspended: Annotated[
        bool, typer.Option("--suspended", help="Only suspended jobs and resources.")
    ] = False,
    namespace: InNamespace = None,
) -> None:
    """List the jobs and resources that act with their owner's permissions."""
    if namespace:
        listing.keeps = lambda entry: entry["resource"].split("/")[1:2] == [namespace]
    page = listing.client.owners.list_owned_resources(owner=owner, suspended=suspended)
    listing.show(page, "resources", _table, as_object=True)


@app.command()
def transfer(
    context: typer.Context,
    to: Annotated[str, typer.Option(help="The new owner: a user, key:NAME or client:NAME.")],
    resources: Annotated[
        list[str] | None,
        typer.Argument(
            help="The jobs and resources to transfer, such as job/web/deploy or trigger/web/push."
        ),
    ] = None,
    previous: Annotated[
        str, typer.Option("--from", help="Transfer all jobs and resources of this owner.")
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Transfer jobs and resources to a new owner, and resume any that were suspended."""
    with connected(context) as client:
        data = client.owners.transfer_ownership(
            {"to": to, "resources": resources or [], "from": previous}
        )
    show(data, output, _table(data["resources"]))


def _table(resources: Sequence[types.OwnedResource]) -> list[str]:
    states = [{**entry, "state": entry["suspended_reason"] or "active"} for entry in resources]
    return rows(states, COLUMNS)
