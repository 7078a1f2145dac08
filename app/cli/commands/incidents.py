"""Who is told what is wrong: channels, rules, and what came of them."""

from __future__ import annotations

import sys
from typing import Annotated, Final

import typer

from app.cli.commands.resources import commands_of
from app.cli.output import Form, Output, rows, show, write
from app.cli.session import connected

channels = commands_of(
    "channel", "channels", ("where", "description", "updated_by"), "Channels: where messages go."
)
rules = commands_of(
    "rule", "rules", ("on", "jobs", "tags", "channels", "enabled"), "Rules: who is told what."
)
rotas = commands_of(
    "rota", "rotas", ("channels", "turn", "since", "timezone"), "Rotas: who is on call."
)
app = typer.Typer(help="Incidents: what is wrong, and who was told.", no_args_is_help=True)

COLUMNS: Final = ("id", "state", "opened_at", "title", "jobs_total", "cause", "by")
Id = Annotated[str, typer.Argument(metavar="INCIDENT", help="Its id.")]
Note = Annotated[str, typer.Option(help="Kept with the incident.")]


@channels.command("set")
def set_channel(
    context: typer.Context,
    ref: Annotated[str, typer.Argument(metavar="CHANNEL", help="Its name, or namespace/name.")],
    address: Annotated[
        str,
        typer.Argument(help="https://hooks.slack.com/..., smtp://host?to=...; - reads it."),
    ] = "-",
    description: Annotated[str, typer.Option(help="Who reads it.")] = "",
) -> None:
    """Create a channel, or give it another address; it stays out of the shell's history with -."""
    if address == "-":
        is_typed = sys.stdin.isatty()
        address = typer.prompt("Address", hide_input=True) if is_typed else sys.stdin.read().strip()
    namespace, _, name = ref.rpartition("/")
    document = {"name": name, "namespace": namespace or "default", "address": address}
    with connected(context) as client:
        saved = client.save_resource("channels", document | {"description": description})
    write(f"{saved['namespace']}/{saved['name']} leads to {saved['where']}")


@channels.command("test")
def test_channel(
    context: typer.Context, ref: Annotated[str, typer.Argument(metavar="CHANNEL")]
) -> None:
    """Send a message now."""
    with connected(context) as client:
        client.test_channel(ref)
    write(f"{ref} took a message")


@app.command("list")
def list_incidents(
    context: typer.Context,
    state: Annotated[
        str | None, typer.Option(help="open, acknowledged or resolved; with commas.")
    ] = None,
    job: Annotated[str | None, typer.Option("--job", help="Id, or namespace/name.")] = None,
    limit: Annotated[int, typer.Option(min=1, max=1000)] = 100,
    output: Form = Output.TABLE,
) -> None:
    """List incidents, the latest first."""
    with connected(context) as client:
        found = client.incidents(state=state, job_id=job, limit=limit)["incidents"]
    show(found, output, rows(found, COLUMNS))


@app.command("show")
def show_incident(context: typer.Context, identity: Id, output: Form = Output.TABLE) -> None:
    """Show an incident: its jobs, who was told, and who answered."""
    with connected(context) as client:
        one = client.incident(identity)
    jobs = ", ".join(one["jobs"][:10])
    recovered = ", ".join(one.get("recovered", [])[:10])
    lines = [
        f"{one['title']}: {one['cause']}",
        f"{one['state']}, since {one['opened_at']}" + (f", by {one['by']}" if one["by"] else ""),
        *([f"jobs: {jobs}"] if jobs else []),
        *([f"recovered: {recovered}"] if recovered else []),
        *rows(one["messages"], ("channel", "event", "state", "delivered_at", "attempts", "error")),
    ]
    show(one, output, lines)


@app.command()
def acknowledge(context: typer.Context, identity: Id, note: Note = "") -> None:
    """Say that somebody has seen it, so that nobody else is called."""
    _answer(context, identity, "acknowledge", note)


@app.command()
def resolve(context: typer.Context, identity: Id, note: Note = "") -> None:
    """Say that it is over; one that lasts begins anew."""
    _answer(context, identity, "resolve", note)


def _answer(context: typer.Context, identity: str, action: str, note: str) -> None:
    with connected(context) as client:
        incident = client.answer_incident(identity, action, note)
    write(f"{incident['title']}: {incident['state']}")
