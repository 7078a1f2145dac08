"""The `chronosctl event tail` command, which shows and follows cluster events."""

from __future__ import annotations

import json
import sys
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.output import Output, OutputOption, cell, show, table_of, write
from app.cli.session import connected
from app.cli.times import local_time

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

WIDTHS: Final = (24, 12, 28, 9)
_HEAD: Final = ("AT", "KIND", "JOB", "STATUS", "WHAT")


def events(
    context: typer.Context,
    follow: Annotated[
        bool, typer.Option("--follow", "-f", help="Keep printing new events until interrupted.")
    ] = False,
    kind: Annotated[
        str | None,
        typer.Option(
            help="Only events of these kinds, separated by commas, such as ended,retrying."
        ),
    ] = None,
    namespace: Annotated[
        str | None, typer.Option("--namespace", "-n", help="Only events in this namespace.")
    ] = None,
    text: Annotated[
        str | None, typer.Option("-q", help="Only events whose job name or text contains this.")
    ] = None,
    after: Annotated[
        str | None, typer.Option(help="Only events after the event with this ID.")
    ] = None,
    limit: Annotated[
        int, typer.Option(min=1, max=1000, help="Maximum number of past events to show.")
    ] = 20,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show the latest cluster events, oldest first. With --follow, also stream new ones."""
    filters = {"kind": kind, "namespace": namespace, "q": text}
    with connected(context) as client:
        page = client.events.recent(after=after, limit=limit, **filters)
        recent = list(reversed(page["events"]))
        if not follow:
            show(recent, output, table_of([_HEAD, *(_cells(event) for event in recent)]))
            return
        with suppress(KeyboardInterrupt):
            for event in chain(recent, client.follow_events(after=page["newest"], **filters)):
                write(_line(event, output))
                sys.stdout.flush()  # the next event may not arrive for a long time


def _line(event: types.EventDocument, output: Output) -> str:
    """Format an event as one line: table cells, or JSON (which is also valid YAML)."""
    if output is not Output.TABLE:
        return json.dumps(event, ensure_ascii=False)
    *cells, description = _cells(event)
    padded = [text.ljust(width) for text, width in zip(cells, WIDTHS, strict=True)]
    return "  ".join([*padded, description]).rstrip()


def _cells(event: types.EventDocument) -> tuple[str, ...]:
    namespace, name = event.get("namespace"), event.get("job_name") or event.get("job_id")
    job = f"{namespace}/{name}" if namespace else name
    values = (
        local_time(event.get("at")),
        event["kind"],
        job,
        event.get("status"),
        event.get("text"),
    )
    return tuple(cell(value) for value in values)
