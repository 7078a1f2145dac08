"""The `--version` option of `chronos` and `chronosctl`."""

from __future__ import annotations

from typing import Annotated

import typer

from engine.core.version import VERSION


def _print_version(context: typer.Context, is_requested: bool) -> None:
    if is_requested:
        typer.echo(f"{context.command.name} {VERSION}")
        raise typer.Exit


VersionOption = Annotated[
    bool,
    typer.Option(
        "--version", callback=_print_version, is_eager=True, help="Print the version and exit."
    ),
]
