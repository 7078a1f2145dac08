"""Commands for notification channels, alert rules, on-call schedules and incidents."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Annotated, Final, Literal

import typer

from app.cli.conventions import JOB
from app.cli.listing import InNamespace, Listing, list_command
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.parameter_marks import names_resource
from app.cli.resources import commands_of
from app.cli.session import connected
from app.cli.times import DURATION, local_time
from app.client.errors import ApiError

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


channels = commands_of(
    "channel",
    "channels",
    ("where", "description", "updated_by"),
    "Manage notification channels, to which alerts are sent.",
)
rules = commands_of(
    "rule",
    "rules",
    ("on", "jobs", "tags", "channels", "enabled", "namespaces"),
    "Manage alert rules, which decide who is notified of what.",
)
rotas = commands_of(
    "rota",
    "rotas",
    ("channels", "turn", "since", "timezone"),
    "Manage on-call schedules, which decide who is on call.",
)
alerts = typer.Typer(
    help="Manage incidents, notification channels, alert rules and on-call schedules.",
    no_args_is_help=True,
)
app = typer.Typer(help="List, acknowledge and resolve incidents.", no_args_is_help=True)

COLUMNS: Final = ("id", "state", "opened_at", "title", "jobs_total", "cause", "by")
Id = Annotated[str, typer.Argument(metavar="INCIDENT", help="ID of the incident.")]
Note = Annotated[str, typer.Option(help="Comment to store with the incident.")]


@channels.command("set")
def set_channel(
    context: typer.Context,
    ref: Annotated[
        str,
        typer.Argument(
            metavar="CHANNEL",
            help="The channel, by name or as namespace/name.",
            callback=names_resource,
        ),
    ],
    address: Annotated[
        str,
        typer.Argument(
            help=(
                "Address such as https://hooks.slack.com/... or smtp://host?to=... Use - to read "
                "it from standard input."
            )
        ),
    ] = "-",
    description: Annotated[
        str, typer.Option(help="Description of the channel, such as who reads it.")
    ] = "",
    subject: Annotated[
        str | None, typer.Option(help="Subject of alerts, such as '{title} on {host}'.")
    ] = None,
    reports_only: Annotated[
        bool | None,
        typer.Option(
            "--reports-only/--alerts", help="Send no alerts, unless a rule names the channel."
        ),
    ] = None,
) -> None:
    """Create a notification channel, or change its address.

    Pass - as the address to keep it out of your shell history.
    """
    if address == "-":
        is_typed = sys.stdin.isatty()
        address = typer.prompt("Address", hide_input=True) if is_typed else sys.stdin.read().strip()
    namespace, _, name = ref.rpartition("/")
    namespace = namespace or "default"
    document: types.ChannelRequest = {
        "name": name,
        "namespace": namespace,
        "address": address,
        "description": description,
    }
    if subject is not None:
        document["subject"] = subject
    if reports_only is not None:
        document["reports_only"] = reports_only
    with connected(context) as client:
        try:
            saved = client.channels.patch(f"{namespace}/{name}", {**document})
        except ApiError as error:
            if error.code != "NOT_FOUND":
                raise
            saved = client.channels.create(document)
    write(f"{saved['namespace']}/{saved['name']} sends notifications to {saved['where']}")


@channels.command("test")
def test_channel(
    context: typer.Context,
    ref: Annotated[
        str,
        typer.Argument(
            metavar="CHANNEL",
            help="The channel, by name or as namespace/name.",
            callback=names_resource,
        ),
    ],
) -> None:
    """Send a test message to a notification channel now."""
    with connected(context) as client:
        client.channels.test(ref)
    write(f"{ref} accepted the test message")


@app.command("list")
@list_command(limit=100, name="id")
def list_incidents(
    listing: Listing,
    state: Annotated[
        str | None,
        typer.Option(
            help=(
                "Only incidents in these states, separated by commas: open, acknowledged or "
                "resolved."
            )
        ),
    ] = None,
    job: Annotated[
        str | None,
        typer.Option(
            "--job",
            metavar=JOB,
            help="Only incidents of this job, given by ID or as namespace/name.",
        ),
    ] = None,
    namespace: InNamespace = None,
) -> None:
    """List incidents, newest first."""
    page = listing.client.incidents.list(
        state=state, job_id=job, namespace=namespace, limit=listing.page_size
    )
    listing.show(page, "incidents", COLUMNS)


@app.command("show")
def show_incident(
    context: typer.Context, identity: Id, output: OutputOption = Output.TABLE
) -> None:
    """Show an incident with its jobs, its notifications, and who responded."""
    with connected(context) as client:
        incident = client.incidents.read(identity)
    details = {
        "jobs": ", ".join(incident["jobs"][:10]),
        "blocked": ", ".join(incident.get("blocked", [])[:10]),
        "recovered": ", ".join(incident.get("recovered", [])[:10]),
        "seen before": incident.get("previous_at"),
        "edited just before": ", ".join(
            f"{change['kind']} {change['name']} by {change['by']}"
            for change in incident.get("changes") or ()
        ),
        "snoozed until": incident.get("snoozed_until"),
    }
    lines = [
        f"{incident['title']}: {incident['cause']}",
        f"{incident['state']}, since {local_time(incident['opened_at'])}"
        + (f", by {incident['by']}" if incident["by"] else ""),
        *(f"{label}: {value}" for label, value in details.items() if value),
        *rows(
            incident["messages"], ("channel", "event", "state", "delivered_at", "attempts", "error")
        ),
    ]
    show(incident, output, lines)


@app.command()
def acknowledge(context: typer.Context, identity: Id, note: Note = "") -> None:
    """Acknowledge an incident, which stops it from being escalated to others."""
    _update_incident(context, identity, "acknowledge", note)


@app.command()
def snooze(
    context: typer.Context,
    identity: Id,
    duration: Annotated[
        str, typer.Option("--for", help="How long. 0s ends a snooze.", **DURATION)
    ] = "2h",
) -> None:
    """Hold back an incident's updates, reminders and escalations for a while."""
    with connected(context) as client:
        incident = client.incidents.snooze(identity, duration=duration)
    until = incident["snoozed_until"]
    write(
        f"{incident['title']}: {f'snoozed until {local_time(until)}' if until else 'not snoozed'}"
    )


@app.command()
def resolve(context: typer.Context, identity: Id, note: Note = "") -> None:
    """Mark an incident as resolved. If the problem persists, a new incident opens."""
    _update_incident(context, identity, "resolve", note)


def _update_incident(
    context: typer.Context, identity: str, action: Literal["acknowledge", "resolve"], note: str
) -> None:
    with connected(context) as client:
        incident = client.incidents.update_status(identity, action, note=note)
    write(f"{incident['title']}: {incident['state']}")
