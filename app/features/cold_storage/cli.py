"""The `chronosctl cluster cold-storage` commands, for archived attempts of old runs."""

from __future__ import annotations

from typing import Annotated, Final

import typer

from app.cli.output import Output, OutputOption, show
from app.cli.resources import add_status, commands_of
from app.cli.session import connected

app = commands_of(
    "depot",
    "depots",
    ("place", "after", "enabled"),
    "Manage cold storage: buckets or directories that archive the attempts of old runs.",
)
COLUMNS: Final = ("depot", "state", "first_day", "last_day", "attempts", "size_bytes", "error")
add_status(app, "depot", COLUMNS, "Show which days are archived in each cold storage location.")


@app.command("take-over")
def take_over(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of the cold storage.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """Make this cluster the owner of the location. Its former owner stops writing to it."""
    with connected(context) as client:
        response = client.depots.take_over(name)
    show(response, output, [f"this cluster now owns the location of {name}"])
