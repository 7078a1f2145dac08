"""The `chronosctl event subscription` commands, which manage event delivery to other programs."""

from __future__ import annotations

from typing import Annotated, Final

import typer

from app.cli.output import Output, OutputOption, rows, show
from app.cli.parameter_marks import names_resource
from app.cli.resources import commands_of
from app.cli.session import connected
from app.cli.times import PAST_TIME, local_time

app = commands_of(
    "subscription",
    "subscriptions",
    ("event_types", "filter", "url", "connection", "topic", "enabled"),
    "Manage subscriptions, which deliver events to other programs.",
)
COLUMNS: Final = ("at", "id", "type", "attempts", "status_code", "error")
Name = Annotated[
    str,
    typer.Argument(help="The subscription, by name or as namespace/name.", callback=names_resource),
]


@app.command()
def status(
    context: typer.Context,
    name: Name,
    limit: Annotated[
        int, typer.Option(min=1, max=1000, help="Maximum number of undelivered events to list.")
    ] = 20,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show a subscription's delivery status and the events that could not be delivered."""
    with connected(context) as client:
        state = client.subscriptions.status(name, limit=limit)
    lines = [
        f"{state['state']}: {state['error']}" if state["error"] else state["state"],
        *(
            [f"an event has been waiting since {local_time(state['waits_since'])}"]
            if state["waits_since"]
            else ()
        ),
        *(["a resend is in progress"] if state["redelivering"] else ()),
        *(
            rows(state["undelivered"], COLUMNS)
            if state["undelivered"]
            else ("no undeliverable events",)
        ),
    ]
    show(state, output, lines)


@app.command()
def resend(
    context: typer.Context,
    name: Name,
    since: Annotated[
        str,
        typer.Option(
            help=(
                "Redeliver all events since this time. By default, only undeliverable events are "
                "sent."
            ),
            **PAST_TIME,
        ),
    ] = "",
    new_keys: Annotated[
        bool,
        typer.Option(
            "--new-keys",
            help="With --since, use new idempotency keys, so that no event counts as a duplicate.",
        ),
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Redeliver events to a subscription."""
    with connected(context) as client:
        response = client.subscriptions.resend_events(name, {"since": since, "new_keys": new_keys})
    subject = f"all events since {local_time(since)}" if since else "the undeliverable events"
    show(response, output, [f"{subject} are delivered to {name} again"])
