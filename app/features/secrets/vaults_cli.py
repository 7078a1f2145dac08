"""Commands that manage vaults: external secret stores that jobs can read secrets from."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from app.cli.kind_options import fields_from_options, with_fields_of
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.resources import commands_of
from app.cli.session import REFUSED, connected
from app.client.saving import set_resource

app = commands_of(
    "vault",
    "vaults",
    ("provider", "url", "description", "updated_by"),
    "Manage vaults: external secret stores that jobs can read secrets from.",
)


@app.command("set")
@with_fields_of("vault")
def set_vault(
    context: typer.Context,
    ref: Annotated[str, typer.Argument(metavar="VAULT", help="Name of the vault.")],
    **given: Any,
) -> None:
    """Create a vault, or update the given fields and leave the others unchanged."""
    with connected(context) as client:
        saved = set_resource(client, "vaults", ref, fields_from_options("vault", given))
    write(f"{saved['name']} saved; try it: chronosctl config vault test {saved['name']}")


@app.command("test")
def ask_vaults(
    context: typer.Context,
    name: Annotated[
        str, typer.Argument(metavar="[VAULT]", help="The vault to test. Defaults to all.")
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Test that the node can log in to vaults. Exits with code 1 if a login fails."""
    with connected(context) as client:
        results = client.vaults.test(name=name or None)["vaults"]
    lines = [result | {"answer": result["error"] or "login succeeded"} for result in results]
    show({"vaults": results}, output, rows(lines, ("vault", "node", "took_ms", "answer")))
    if any(result["error"] for result in results):
        raise typer.Exit(REFUSED)
