"""The `chronosctl access key` commands, which manage API keys."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.listing import Listing, list_command
from app.cli.output import write
from app.cli.resources import delete_all
from app.cli.session import connected, print_notice
from app.cli.times import FUTURE_TIME

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(help="Manage API keys, with which programs authenticate.", no_args_is_help=True)

COLUMNS: Final = ("name", "roles", "namespaces", "owner", "expires_at", "last_used_at", "enabled")
Name = Annotated[str, typer.Argument(metavar="KEY", help="Name of the API key.")]


@app.command("list")
@list_command()
def list_keys(listing: Listing) -> None:
    """List the API keys that you may see, and when each was last used."""
    listing.show(listing.client.keys.list(), "keys", COLUMNS, as_object=True)


@app.command()
def create(
    context: typer.Context,
    name: Name,
    role: Annotated[
        list[str] | None,
        typer.Option("--role", "-r", help="Role to grant, such as viewer. Can be repeated."),
    ] = None,
    namespace: Annotated[
        list[str] | None,
        typer.Option(
            "--namespace",
            "-n",
            help="Namespace in which the key is valid. Defaults to all namespaces.",
        ),
    ] = None,
    expires: Annotated[
        str,
        typer.Option(
            help="When the key expires: a time, or a duration such as 90d.", **FUTURE_TIME
        ),
    ] = "",
    owner: Annotated[
        str,
        typer.Option(
            help="User who owns the key. The key never has more permissions than its owner."
        ),
    ] = "",
    description: Annotated[str, typer.Option(help="What the key is used for.")] = "",
) -> None:
    """Create an API key and print its secret. The secret cannot be shown again."""
    document: types.KeyRequest = {"name": name, "roles": role or [], "namespaces": namespace or []}
    if expires:
        document["expires_at"] = expires
    if owner:
        document["owner"] = owner
    if description:
        document["description"] = description
    with connected(context) as client:
        created = client.keys.create(document)
    _print(created, "was created")


@app.command()
def rotate(
    context: typer.Context,
    name: Name,
    overlap: Annotated[str, typer.Option(help="How long the old secret remains valid.")] = "24h",
) -> None:
    """Give an API key a new secret, and print it."""
    with connected(context) as client:
        rotated_key = client.keys.rotate(name, overlap=overlap)
    _print(rotated_key, f"has a new secret; the old one works for {overlap}")


@app.command()
def delete(
    context: typer.Context,
    names: Annotated[list[str], typer.Argument(metavar="NAME...", help="Names of the API keys.")],
) -> None:
    """Delete API keys, which revokes them immediately."""
    delete_all(context, "keys", names)


def _print(key: types.KeySecret, outcome: str) -> None:
    """Print a key's secret alone on standard output, so that scripts can capture it."""
    write(key["secret"])
    print_notice(f"{key['name']} {outcome}. Save the printed secret: it cannot be shown again")
