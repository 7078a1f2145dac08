"""The list, show, apply, delete and status commands that resource kinds share."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Annotated, Any

import typer

from app.cli.apply import apply_all, exit_if_changed, outcome
from app.cli.documents import read_files
from app.cli.listing import InNamespace, Listing, list_command
from app.cli.options import DocumentNamespace, DryRun
from app.cli.output import Output, OutputOption, fields, rows, show, write
from app.cli.parameter_marks import names_resource
from app.cli.session import connected, for_each

File = Annotated[
    Path,
    typer.Option(
        "--file", "-f", help="YAML or JSON file with the resources. Use - for standard input."
    ),
]
Ref = Annotated[
    str, typer.Argument(help="The resource, by name or as namespace/name.", callback=names_resource)
]
Refs = Annotated[
    list[str],
    typer.Argument(help="The resources, by name or as namespace/name.", callback=names_resource),
]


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
    @list_command(name="id" if name == "policy" else "")
    def list_all(listing: Listing, namespace: InNamespace = None) -> None:
        """List the resources of this kind, sorted by namespace and name."""
        page = listing.client.request("GET", path, {"namespace": namespace})
        listing.show(page, plural, ("namespace", "name", *columns), as_object=True)

    @app.command("show")
    def show_one(context: typer.Context, ref: Ref, output: OutputOption = Output.YAML) -> None:
        """Show one resource, given by name or as namespace/name."""
        with connected(context) as client:
            data = client.request("GET", f"{path}/{ref}")
        show(data, output, fields(data))

    @app.command()
    def apply(
        context: typer.Context,
        file: File,
        namespace: DocumentNamespace = None,
        dry_run: DryRun = False,
    ) -> None:
        """Create or replace the resources defined in a file. All are validated first."""
        with connected(context) as client:
            results = apply_all(client, read_files([file], namespace, name), dry_run=dry_run)
            for result in results:
                if dry_run:
                    write(f"{result['name']} {outcome(result, dry_run=True)}")
                else:
                    saved = client.request("GET", f"{path}/{result['name']}")
                    write(f"{result['name']} is at version {saved['version']}")
        if dry_run:
            exit_if_changed(context, results)

    @app.command()
    def delete(context: typer.Context, refs: Refs) -> None:
        """Delete resources, provided that nothing else refers to them."""
        delete_all(context, plural, refs)

    return app


def delete_all(context: typer.Context, plural: str, refs: Iterable[str]) -> None:
    """Delete resources of one kind by name."""

    def delete(ref: str) -> str:
        client.request("DELETE", f"/api/v1/{plural}/{ref}")
        return f"{ref} deleted"

    with connected(context) as client:
        for_each(refs, delete)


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
            str,
            typer.Argument(
                help="The resource, by name or as namespace/name. By default, all are listed.",
                callback=names_resource,
            ),
        ] = "",
        output: OutputOption = Output.TABLE,
    ) -> None:
        with connected(context) as client:
            if not name:
                states = client.request("GET", f"/api/v1/{plural}/-/status")[plural]
                show(states, output, rows(states, columns, whole=["error"]))
                return
            state = client.request("GET", f"/api/v1/{plural}/{name}/-/status")
        show(state, output, lines(state))
