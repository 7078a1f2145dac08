"""The `chronosctl insight anomaly` commands, which list and triage anomalies."""

from __future__ import annotations

from typing import Annotated, Final, Literal

import typer

from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.session import connected

app = typer.Typer(
    help="List and triage anomalies detected in the runs of jobs.", no_args_is_help=True
)

COLUMNS: Final = ("id", "state", "namespace", "job_name", "title", "last_at", "evidence")

Id = Annotated[str, typer.Argument(help="ID of the anomaly.")]
Note = Annotated[str, typer.Option(help="Comment to store with the anomaly.")]


@app.command("list")
def list_findings(
    context: typer.Context,
    state: Annotated[
        str | None,
        typer.Option(
            help=(
                "Only anomalies in these states, separated by commas: open, acknowledged, muted "
                "or resolved."
            )
        ),
    ] = "open,acknowledged",
    job: Annotated[
        str | None,
        typer.Option("--job", help="Only anomalies of this job, given by ID or as namespace/name."),
    ] = None,
    limit: Annotated[
        int, typer.Option(min=1, max=1000, help="Maximum number of anomalies to list.")
    ] = 100,
    output: OutputOption = Output.TABLE,
) -> None:
    """List anomalies, newest first."""
    with connected(context) as client:
        findings = client.findings.list(state=state, job_id=job, limit=limit).first()["findings"]
    show(findings, output, rows(findings, COLUMNS))


@app.command("show")
def show_finding(context: typer.Context, identity: Id, output: OutputOption = Output.YAML) -> None:
    """Show an anomaly: its evidence, when it started, and how users triaged it."""
    with connected(context) as client:
        finding = client.findings.read(identity)
    show(finding, output, (f"{name}: {value}" for name, value in finding.items()))


@app.command()
def acknowledge(context: typer.Context, identity: Id, note: Note = "") -> None:
    """Acknowledge an anomaly, to show that someone is aware of it."""
    _triage(context, identity, "acknowledge", note)


@app.command()
def mute(context: typer.Context, identity: Id, note: Note = "") -> None:
    """Mute an anomaly, hiding it until it ends."""
    _triage(context, identity, "mute", note)


@app.command()
def resolve(context: typer.Context, identity: Id, note: Note = "") -> None:
    """Mark an anomaly as resolved. It is not reported again."""
    _triage(context, identity, "resolve", note)


@app.command()
def reopen(context: typer.Context, identity: Id, note: Note = "") -> None:
    """Reopen an anomaly that was acknowledged, muted or resolved."""
    _triage(context, identity, "reopen", note)


def _triage(
    context: typer.Context,
    identity: str,
    action: Literal["acknowledge", "mute", "resolve", "reopen"],
    note: str,
) -> None:
    with connected(context) as client:
        finding = client.findings.judge(identity, action, note=note)
    name = f"{finding['namespace']}/{finding['job_name']}"
    write(f"{finding['title']} of {name} is {finding['state']}")
