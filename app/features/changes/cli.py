"""The command that says what has changed since a run's job last succeeded."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated

import typer

from app.cli.output import Output, OutputOption, show
from app.cli.session import connected
from app.features.changes.wording import NO_SUCCESS, listed, since
from app.features.files.cli import run_id_of
from engine.model.runs.log_text import plain_line

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def changes(
    context: typer.Context,
    run: Annotated[
        str, typer.Argument(help="ID of the run, or a job, for its latest finished run.")
    ],
    other: Annotated[
        str, typer.Option(help="ID of another run of the job, to compare with instead.")
    ] = "",
    diff: Annotated[
        bool, typer.Option("--diff", help="Also print the changed lines of code and logs.")
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show what has changed since the last success, starting with the most likely cause."""
    with connected(context) as client:
        run_id = run_id_of(client, run)
        found = client.executions.read_run_changes(run_id, other=other or None)
    show(found, output, map(plain_line, _lines(found, with_details=diff)))


def _lines(found: types.RunChanges, *, with_details: bool) -> Iterator[str]:
    if not (compared := found["compared_with"]):
        yield NO_SUCCESS
        return
    yield f"What changed {since(compared)} ({compared['execution_id']})"
    for change in found["changes"]:
        yield _row(change["aspect"], change["text"])
        if with_details:
            details = [*change["diff"].splitlines(), *(line["text"] for line in change["lines"])]
            yield from (_row("", f"  {line}") for line in details)
    if found["omitted"]:
        yield _row("", f"and {found['omitted']:,} more")
    if found["unchanged"]:
        yield _row("unchanged", listed(found["unchanged"]))
    yield from (_row("not compared", reason) for reason in found["not_compared"])


def _row(label: str, text: str) -> str:
    return f"  {label.capitalize():<13}{text}"
