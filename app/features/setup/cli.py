"""The `chronosctl cluster token`, `join` and `trust` commands."""

from __future__ import annotations

import ssl
from typing import Annotated

import typer

from app.cli.listing import Listing, list_command
from app.cli.output import write
from app.cli.session import connected, print_notice, refuse
from app.cli.times import local_time
from app.sdk.chronos_client.urls import split_urls

app = typer.Typer(help="Manage the tokens with which machines join.", no_args_is_help=True)


@app.command()
def create(
    context: typer.Context,
    worker: Annotated[
        bool, typer.Option("--worker", help="Create a token for workers instead of nodes.")
    ] = False,
    ttl: Annotated[str, typer.Option(help="How long the token is valid.")] = "24h",
) -> None:
    """Create a token for chronos join, and print it. It cannot be shown again."""
    with connected(context) as client:
        token = client.cluster.create_join_token(
            {"role": "worker" if worker else "node", "ttl": ttl}
        )
    write(token["token"])
    print_notice(
        f"{token['name']} is valid until {local_time(token['expires_at'])}. "
        f"On each new {token['role']}, run: chronos join TOKEN"
    )


@app.command("list")
@list_command()
def list_tokens(listing: Listing) -> None:
    """List the join tokens that have not expired."""
    page = listing.client.cluster.list_join_tokens()
    listing.show(page, "tokens", ("name", "role", "expires_at"), as_object=True)


@app.command()
def revoke(
    context: typer.Context, name: Annotated[str, typer.Argument(help="Name of the token.")]
) -> None:
    """Revoke a join token. Machines that have already joined are not affected."""
    with connected(context) as client:
        client.cluster.revoke_join_token(name)
    write(f"{name} revoked")


def join(node: Annotated[str, typer.Argument(help="The new machine.")] = "") -> None:
    """Print the commands that add a node, then exit with an error."""
    refuse(
        "a node adds itself with a token:\n"
        "  1. here, run: chronosctl cluster token create\n"
        "  2. on the new machine, run: chronos join TOKEN"
    )


def trust(
    url: Annotated[str, typer.Argument(help="URL of a node, or several separated by commas.")],
    expected: Annotated[
        str,
        typer.Argument(
            metavar="FINGERPRINT", help="SHA-256 fingerprint of the CA, as chronos init prints it."
        ),
    ],
) -> None:
    """Trust a cluster's generated CA when chronosctl or the console connects to a URL."""
    import httpx

    from app.client.connection import save_authority
    from app.features.setup.client import unverified_request
    from app.features.setup.protocol import fingerprint

    for node in split_urls(url if "://" in url else f"https://{url}"):
        try:
            text = unverified_request("GET", f"{node}/ca.crt").raise_for_status().text
            # Encode it again, so that nothing but the fingerprinted bytes is trusted.
            certificate = ssl.DER_cert_to_PEM_cert(ssl.PEM_cert_to_DER_cert(text))
            if fingerprint(certificate) != expected.replace(":", "").lower():
                refuse(
                    f"the CA of {node} has another fingerprint; check the URL and the fingerprint"
                )
            save_authority(node, certificate)
        except (httpx.HTTPError, httpx.InvalidURL, OSError, ValueError) as error:
            refuse(f"cannot get the CA of {node}: {error}")
        write(f"{node} is now trusted")
