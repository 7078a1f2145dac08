"""Legal holds: history that retention must not delete."""

from __future__ import annotations

from typing import Annotated

import typer

from app.cli.commands.resources import commands_of
from app.cli.output import write
from app.cli.session import connected
from app.client.resources import describe_protection

app = commands_of(
    "hold",
    "holds",
    (
        *("reason", "namespaces", "jobs", "people", "updated_by"),
        *("protection.state", "protection.runs", "protection.unmatched"),
    ),
    "Legal holds: what is kept until they are lifted.",
)
Names = list[str] | None


@app.command("set")
def set_hold(
    context: typer.Context,
    name: str,
    reason: Annotated[str, typer.Option(help="The case, or who asked.")] = "",
    namespace: Annotated[
        Names, typer.Option("--namespace", "-n", help="A name, or a pattern such as pay-*.")
    ] = None,
    job: Annotated[
        Names,
        typer.Option("--job", help="An id, a name, namespace/name, or a pattern such as etl/*."),
    ] = None,
    person: Annotated[
        Names, typer.Option("--person", help="Runs of what they changed or started.")
    ] = None,
) -> None:
    """Keep runs from retention, and people from being erased, until the hold is deleted."""
    document = {
        "name": name,
        "reason": reason,
        "namespaces": namespace or [],
        "jobs": job or [],
        "people": person or [],
    }
    with connected(context) as client:
        saved = client.save_resource("holds", document)
    write(f"{name} {describe_protection(saved)}")
    write(f"to lift it: chronosctl hold delete {name}")
