"""The `chronosctl demo` commands, which load and remove example jobs."""

from __future__ import annotations

from typing import Annotated, Final

import typer

from app.cli.output import write
from app.cli.session import connected

HISTORY_TIMEOUT_S: Final = 120.0

demo = typer.Typer(help="Load or remove example jobs for exploring Chronos.", no_args_is_help=True)


@demo.command()
def load(
    context: typer.Context,
    history: Annotated[
        bool,
        typer.Option("--history", help="Also import a synthetic run history covering --days days."),
    ] = False,
    days: Annotated[
        int, typer.Option(min=1, max=90, help="With --history, the number of days to generate.")
    ] = 90,
) -> None:
    """Create the example jobs in the namespace `demo`."""
    with connected(context, patience_s=HISTORY_TIMEOUT_S) as client:
        data = client.demo.load(history=f"{days}d" if history else None)
    write(f"{data['created']} jobs created in namespace {data['namespace']}")
    if past := data["history"]:
        counts = f"{past['imported']} of {past['executions']} synthetic executions"
        write(f"{counts} of {past['days']} days imported under the label {past['label']}")


@demo.command()
def clear(context: typer.Context) -> None:
    """Delete only the example jobs. Their run history is retained."""
    with connected(context) as client:
        data = client.demo.clear()
    write(f"{data['deleted']} jobs deleted; their history stays")
