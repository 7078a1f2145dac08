"""The `chronosctl cluster backup` commands, which manage online backups of the cluster."""

from __future__ import annotations

from typing import Annotated, Final

import typer

from app.cli.output import Output, OutputOption, show
from app.cli.recovery_keys import describe_recovery_key
from app.cli.resources import add_status, commands_of
from app.cli.session import connected

app = commands_of(
    "backup",
    "backups",
    ("place", "every", "daily_at", "keep", "enabled"),
    "Manage online backups of the cluster. Use `chronos restore` to restore one.",
)
COLUMNS: Final = ("backup", "state", "since", "through", "checked_at", "error")
add_status(
    app,
    "backup",
    COLUMNS,
    "Show the time range to which the cluster can be restored from each backup.",
)


@app.command()
def run(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of the backup.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """Take a full snapshot for a backup now, and verify it."""
    with connected(context) as client:
        response = client.backups.run(name)
    show(response, output, [f"backup {name} started"])


@app.command("recovery-key")
def recovery_key(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of the backup.")],
    replace: Annotated[
        bool, typer.Option("--replace", help="Replace a key that is lost or has leaked.")
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Create the key with which a restore decrypts a backup's secrets. It is shown only once."""
    with connected(context) as client:
        response = client.backups.create_recovery_key(name, replace=replace)
    show(response, output, [describe_recovery_key(f"the backup {name}", response["recovery_key"])])


@app.command("take-over")
def take_over(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of the backup.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """Make this cluster the owner of the location. Its former owner stops writing to it."""
    with connected(context) as client:
        response = client.backups.take_over(name)
    show(response, output, [f"this cluster now owns the location of {name}"])
