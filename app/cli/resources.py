"""The list, show, apply, delete and status commands that resource kinds share."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Annotated, Any, Final

import typer

from app.cli.documents import read_documents
from app.cli.output import Output, OutputOption, fields, rows, show, write
from app.cli.session import connected
from app.client.saving import create_or_replace

File = Annotated[
    Path,
    typer.Option(
        "--file", "-f", help="YAML or JSON file with the resources. Use - for standard input."
    ),
]
Ref = Annotated[str, typer.Argument(help="The resource, by name or as namespace/name.")]
_DUPLICATE_FIELDS: Final = ("error", "applied", "applied_at", "resources")
"""Status fields that tables show only under their former names, which every release returns."""


def commands_of(name: str, plural: str, columns: Sequence[str], words: str) -> typer.Typer:
    """Build the standard command group for a resource kind.

    Args:
        name: the singular name of the kind, as in `chronosctl NAME`.
        plural: the plural name, as used in the API.
        columns: the table columns that follow namespace and name.
        words: the help text of the command group.
    """
    app = typer.Typer(help=words, no_args_is_help=True)
    path = f"/api/v1/{plural}"

    @app.command("list")
    def list_all(
        context: typer.Context,
        namespace: Annotated[
            str | None, typer.Option("--namespace", "-n", help="Only resources in this namespace.")
        ] = None,
        output: OutputOption = Output.TABLE,
    ) -> None:
        """List the resources of this kind, sorted by namespace and name."""
        with connected(context) as client:
            resources = client.request("GET", path, {"namespace": namespace})[plural]
        data = {plural: resources, "total": len(resources)}
        show(data, output, rows(resources, ("namespace", "name", *columns)))

    @app.command("show")
    def show_one(context: typer.Context, ref: Ref, output: OutputOption = Output.YAML) -> None:
        """Show one resource, given by name or as namespace/name."""
        with connected(context) as client:
            data = client.request("GET", f"{path}/{ref}")
        show(data, output, fields(data))

    @app.command()
    def apply(context: typer.Context, file: File) -> None:
        """Create or replace the resources defined in a file."""
        with connected(context) as client:
            for document in read_documents(file, name, "name: ..."):
                saved = create_or_replace(client, plural, document)
                identity = saved.get("id") or saved["name"]
                label = f"{saved['namespace']}/{identity}" if "namespace" in saved else identity
                write(f"{label} is at version {saved['version']}")

    @app.command()
    def delete(context: typer.Context, ref: Ref) -> None:
        """Delete a resource, provided that nothing else refers to it."""
        with connected(context) as client:
            client.request("DELETE", f"{path}/{ref}")
        write(f"{ref} deleted")

    return app


def add_status(
    app: typer.Typer,
    kind: str,
    columns: Sequence[str],
    words: str,
    lines: Callable[[Any], Iterable[str]] = fields,
) -> None:
    """Add a `status` command to the command group of a resource kind.

    Args:
        app: the kind's command group.
        kind: the singular name of the kind.
        columns: the columns of the table that lists all resources.
        words: the help text of the command.
        lines: formats the status of one resource for display.
    """
    plural = f"{kind[:-1]}ies" if kind.endswith("y") else f"{kind}s"

    @app.command(help=words)
    def status(
        context: typer.Context,
        name: Annotated[
            str, typer.Argument(help="Name of the resource to show. By default, all are listed.")
        ] = "",
        output: OutputOption = Output.TABLE,
    ) -> None:
        with connected(context) as client:
            if not name:
                states = client.request("GET", f"/api/v1/{plural}/-/status")[plural]
                show(states, output, rows(states, columns, whole=["fault"]))
                return
            state = client.request("GET", f"/api/v1/{plural}/{name}/-/status")
        shown = {key: value for key, value in state.items() if key not in _DUPLICATE_FIELDS}
        show(state, output, lines(shown))
