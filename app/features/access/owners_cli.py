"""The `chronosctl access owner` commands, which list and transfer the owners of resources."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final

import typer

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
def list_owned(
    context: typer.Context,
    owner: Annotated[str, typer.Option(help="Only jobs and resources of this owner.")] = "",
    suspended: Annotated[
        bool, typer.Option("--suspended", help="Only suspended jobs and resources.")
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """List the jobs and resources that act with their owner's permissions."""
    with connected(context) as client:
        data = client.owners.list_owned_resources(owner=owner, suspended=suspended)
    _show(data, output)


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
    _show(data, output)


def _show(data: types.OwnedResources, output: Output) -> None:
    lines = [
        entry
        | {
            "state": entry["suspended_reason"] or "active",
            "permissions": ", ".join(entry["permissions"]),
        }
        for entry in data["resources"]
    ]
    show(data, output, rows(lines, COLUMNS))
