"""Commands for legal holds, which protect run history from deletion by retention."""

from __future__ import annotations

from typing import Annotated

import typer

from app.cli.output import write
from app.cli.resources import commands_of
from app.cli.session import connected
from app.client.saving import set_resource
from app.features.audit.client import describe_protection

app = commands_of(
    "hold",
    "holds",
    (
        *("reason", "namespaces", "jobs", "people", "updated_by"),
        *("protection.state", "protection.runs", "protection.unmatched"),
    ),
    "Manage legal holds, which protect history from deletion until they are lifted.",
)
Names = list[str] | None


@app.command("set")
def set_hold(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of the legal hold.")],
    reason: Annotated[
        str | None, typer.Option(help="Reason for the hold, such as the case or who requested it.")
    ] = None,
    namespace: Annotated[
        Names,
        typer.Option(
            "--namespace", "-n", help="Namespace to hold, by name or as a pattern such as pay-*."
        ),
    ] = None,
    job: Annotated[
        Names,
        typer.Option(
            "--job",
            help="Job to hold: an ID, a name, namespace/name, or a pattern such as etl/*.",
        ),
    ] = None,
    person: Annotated[
        Names,
        typer.Option("--person", help="Hold the runs of jobs that this person changed or started."),
    ] = None,
) -> None:
    """Create a legal hold, or change the given fields of one.

    Until the hold is deleted, its runs are exempt from retention and its people cannot be erased.
    """
    options = {"reason": reason, "namespaces": namespace, "jobs": job, "people": person}
    given = {field: value for field, value in options.items() if value is not None}
    with connected(context) as client:
        saved = set_resource(client, "holds", name, given)
    write(f"{name} {describe_protection(saved)}")
    write(f"to lift it: chronosctl access hold delete {name}")
