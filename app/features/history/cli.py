"""The `chronosctl cluster history` commands."""

from __future__ import annotations

from contextlib import suppress
from typing import Annotated, Final

import typer

from app.cli.options import RunsInNamespace, Yes
from app.cli.output import Output, OutputOption, show
from app.cli.session import allow_interrupt, connected
from app.client.errors import ApiError
from engine.core.english import counted

app = typer.Typer(help="Free disk space, and delete imported history.", no_args_is_help=True)
UNFINISHED: Final = "the node is still working, and finishes in the background"


@app.command()
def prune(context: typer.Context, output: OutputOption = Output.TABLE) -> None:
    """Delete what the retention policy has expired on all nodes now, and shrink their files."""
    with connected(context) as client:
        data = client.retention.prune_history()
    sizes = f"{data['bytes_before'] / 1e6:,.1f} MB to {data['bytes_after'] / 1e6:,.1f} MB"
    line = f"{counted(data['deleted_rows'], 'row')} deleted; this node's database went from {sizes}"
    show(data, output, [line if data["finished"] else UNFINISHED])


@app.command("delete-import")
def delete_import(
    context: typer.Context,
    label: Annotated[str, typer.Argument(help="The label under which the runs were imported.")],
    namespace: RunsInNamespace = None,
    output: OutputOption = Output.TABLE,
    yes: Yes = False,
) -> None:
    """Delete the runs that were imported under a label. This cannot be undone."""
    with connected(context) as client:
        if not (namespace or yes):
            with suppress(ApiError):  # the deletion reports the same error
                counts = client.retention.delete_import(label, dry_run=True).get("namespaces", {})
                listed = ", ".join(f"{counted(n, 'run')} in {name}" for name, n in counts.items())
                if len(counts) > 1:
                    allow_interrupt(f"without -n, this deletes {listed}")
        data = client.retention.delete_import(label, namespace=namespace)
    line = f"{counted(data['deleted'], 'run')} deleted"
    if data["remaining"]:
        line += f"; {data['remaining']:,} stay until their legal hold is deleted"
    show(data, output, [line if data["finished"] else UNFINISHED])
