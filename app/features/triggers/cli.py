"""The `chronosctl event` commands, for events and the triggers that start jobs."""

from __future__ import annotations

import json
from typing import Annotated, Any, Final

import typer

from app.cli.files import text_or_file
from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, rows, show
from app.cli.parameter_marks import names_resource
from app.cli.resources import commands_of
from app.cli.session import connected
from app.features.overview.events_cli import events as cluster_events

app = typer.Typer(
    help="Send and follow events, and manage triggers and subscriptions.",
    no_args_is_help=True,
)
app.command("tail")(cluster_events)
triggers = commands_of(
    "trigger",
    "triggers",
    ("job", "event_types", "filter", "enabled"),
    "Manage triggers, which start jobs in response to events.",
)
COLUMNS: Final = ("at", "id", "type", "key", "state", "execution_id", "reason")
SOURCES: Final = ("trigger", "up", "lag", "silent", "error")
RESULTS: Final = ("trigger", "execution_id", "repeated", "reason")


@app.command()
def send(
    context: typer.Context,
    data: Annotated[
        str,
        typer.Argument(
            help="Event data as JSON, text or @FILE. A complete CloudEvent is sent unchanged."
        ),
    ] = "null",
    kind: Annotated[
        str, typer.Option("--type", help="Type of the event, such as order.paid.")
    ] = "",
    source: Annotated[
        str, typer.Option(help="Source of the event, which identifies its sender.")
    ] = "chronosctl",
    identity: Annotated[
        str,
        typer.Option(
            "--id", help="ID of the event. Sending the same ID again starts no further runs."
        ),
    ] = "",
    subject: Annotated[str, typer.Option(help="The object that the event is about.")] = "",
    namespace: Annotated[
        str | None,
        typer.Option(
            "--namespace", "-n", help="Deliver the event only to triggers in this namespace."
        ),
    ] = None,
    dry_run: Annotated[
        bool,
        typer.Option(
            "--dry-run", help="Show what the event would trigger, without starting anything."
        ),
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Send an event, and show which triggers accepted it and why others did not."""
    value = _value(text_or_file(data))
    attributes = {"type": kind, "source": source, "id": identity, "subject": subject}
    is_event = isinstance(value, dict) and {"type", "data"} <= value.keys()
    event = value if is_event else {"data": value, "type": ""}
    event |= {
        name: text
        for name, text in attributes.items()
        if text and not (is_event and name == "source")
    }
    with connected(context) as client:
        response = client.events.send(event, namespace=namespace or None, dry_run=dry_run)
    results = response["events"][0]["results"]
    show(response, output, rows(results, RESULTS) if results else ["no trigger matches the event"])


def _value(text: str) -> Any:
    try:
        return json.loads(text)
    except ValueError:
        return text


@app.command("list")
@list_command(limit=20, name="id")
def list_events(
    listing: Listing,
    trigger: Annotated[
        str,
        typer.Argument(help="The trigger, by name or as namespace/name.", callback=names_resource),
    ],
) -> None:
    """List the latest events that a trigger accepted or ignored, newest first."""
    listing.show(
        listing.client.triggers.list_events(trigger, limit=listing.page_size), "events", COLUMNS
    )


@triggers.command()
def sources(context: typer.Context, output: OutputOption = Output.TABLE) -> None:
    """Show whether the servers that triggers read are reachable, and their backlog."""
    with connected(context) as client:
        states = client.triggers.list_sources()["sources"]
    show(
        states,
        output,
        rows(states, SOURCES) if states else ["no trigger reads from a message broker or bucket"],
    )
