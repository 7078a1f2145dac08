"""The `chronosctl demo` commands, which load and remove the demo."""

from __future__ import annotations

from typing import Annotated, Final

import typer

from app.cli.output import write
from app.cli.session import connected

HISTORY_TIMEOUT_S: Final = 120.0

demo = typer.Typer(help="Load or remove a demo for exploring Chronos.", no_args_is_help=True)


@demo.command()
def load(
    context: typer.Context,
    company: Annotated[
        bool,
        typer.Option(
            "--company",
            help="Load a fictional company that uses every main feature, with its history.",
        ),
    ] = False,
    history: Annotated[
        bool,
        typer.Option("--history", help="Also import a synthetic run history covering --days days."),
    ] = False,
    days: Annotated[
        int,
        typer.Option(
            min=1, max=90, help="With --company or --history, the number of days to generate."
        ),
    ] = 90,
) -> None:
    """Create example jobs in the namespace `demo`, or with --company a fictional company."""
    length = f"{days}d" if history or company else None
    with connected(context, patience_s=HISTORY_TIMEOUT_S) as client:
        data = client.demo.load(history=length, company=company or None)
    if namespaces := data.get("namespaces"):
        write(f"{data['created']} jobs created in the namespaces {', '.join(namespaces)}")
    else:
        write(f"{data['created']} jobs created in namespace {data['namespace']}")
    if past := data["history"]:
        counts = f"{past['imported']} of {past['executions']} synthetic executions"
        write(f"{counts} of {past['days']} days imported under the label {past['label']}")


@demo.command()
def clear(context: typer.Context) -> None:
    """Delete the demo's jobs, their runs and its resources, and nothing else."""
    with connected(context, patience_s=HISTORY_TIMEOUT_S) as client:
        data = client.demo.clear()
    history = "was deleted too" if data["history"] == "deleted" else "stays"
    write(f"{data['deleted']} jobs deleted; their history {history}")
    if "resources" in data:
        write(f"{data['resources']} other resources deleted")
    for name in data.get("in_use", ()):
        write(f"{name} was not deleted, because one of your own jobs or resources uses it")
