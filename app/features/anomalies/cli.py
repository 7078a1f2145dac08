"""The `chronosctl insight anomaly` commands, which list and triage anomalies."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated, Final, Literal

import typer

from app.cli.conventions import JOB
from app.cli.listing import InNamespace, ListFormat, Listing, list_command
from app.cli.options import JobsInNamespace
from app.cli.output import Output, OutputOption, show, table_of, write
from app.cli.session import connected

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="List and triage anomalies detected in the runs of jobs.", no_args_is_help=True
)

COLUMNS: Final = ("id", "state", "namespace", "job_name", "title", "last_at", "evidence")
DEFAULT_STATES: Final = "open,acknowledged"

Id = Annotated[str, typer.Argument(help="ID of the anomaly.")]
Note = Annotated[str, typer.Option(help="Comment to store with the anomaly.")]


@app.command("list")
@list_command(limit=100, name="id")
def list_findings(
    listing: Listing,
    state: Annotated[
        str | None,
        typer.Option(
            help=(
                "Only anomalies in these states, separated by commas: open, acknowledged, muted "
                "or resolved."
            )
        ),
    ] = DEFAULT_STATES,
    job: Annotated[
        str | None,
        typer.Option(
            "--job",
            metavar=JOB,
            help="Only anomalies of this job, given by ID or as namespace/name.",
        ),
    ] = None,
    feedback: Annotated[
        Literal["false_positive", "expected"] | None,
        typer.Option(help="Only anomalies with this feedback. They are all resolved."),
    ] = None,
    namespace: InNamespace = None,
    sort: Annotated[
        Literal["newest", "longest", "harm"] | None,
        typer.Option(help="List the newest, the longest-lasting or the most harmful first."),
    ] = None,
) -> None:
    """List anomalies, by default the newest first."""
    if feedback and state == DEFAULT_STATES:
        state = "resolved"
    pages = listing.client.findings.list(
        state=state,
        job_id=job,
        feedback=feedback,
        namespace=namespace,
        sort=sort,
        grouped=listing.output is ListFormat.TABLE or None,  # scripts expect each job's anomaly
        limit=listing.page_size,
    )
    listing.show(pages, "findings", COLUMNS)
    analysis = listing.client.findings.anomaly_analysis()
    if analysis["state"] != "current":
        typer.echo(f"The list may be incomplete. {analysis['summary']}.", err=True)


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
    """Reopen an anomaly that was acknowledged, muted or resolved, and undo its feedback."""
    _triage(context, identity, "reopen", note)


@app.command("false-positive")
def false_positive(context: typer.Context, identity: Id, note: Note = "") -> None:
    """Mark an anomaly as not an anomaly. Similar ones that are no worse are not reported."""
    with connected(context) as client:
        finding = client.findings.give_feedback(
            identity, {"feedback": "false_positive", "note": note}
        )
    write(f"{_subject(finding)} is marked as a false positive; reopen it to undo this")


@app.command()
def expected(
    context: typer.Context,
    identity: Id,
    repeats: Annotated[
        Literal["daily", "weekly", "monthly"] | None,
        typer.Option(help="How often the event repeats. Its repetitions are not reported."),
    ] = None,
    note: Note = "",
) -> None:
    """Mark an anomaly as intended. A new level of durations becomes the baseline."""
    with connected(context) as client:
        finding = client.findings.give_feedback(
            identity, {"feedback": "expected", "repeats": repeats, "note": note}
        )
    write(f"{_subject(finding)} is marked as expected; reopen it to undo this")


@app.command()
def precision(
    context: typer.Context,
    namespace: JobsInNamespace = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show how many anomalies of the last 30 days were marked as false positives."""
    with connected(context) as client:
        result = client.findings.anomaly_precision(namespace=namespace)
    lines = [
        *_precision_lines("DETECTOR", [*result["detectors"], result["total"]]),
        "",
        *_precision_lines("JOB", result["jobs"]),
    ]
    show(result, output, lines if result["jobs"] else ["no anomalies in the last 30 days"])


def _precision_lines(title: str, summaries: Sequence[types.FeedbackSummary]) -> list[str]:
    table = [
        [
            row["name"],
            *map(str, (row["reported"], row["false_positives"], row["expected"])),
            "-" if row["precision"] is None else f"{row['precision']:.0%}",
        ]
        for row in summaries
    ]
    return table_of([[title, "REPORTED", "FALSE POSITIVES", "EXPECTED", "PRECISION"], *table])


def _subject(finding: types.Finding) -> str:
    if jobs := {member["job_id"] for member in finding.get("members", ())}:
        return f"{finding['title']} of {len(jobs)} jobs in {finding['namespace']}"
    return f"{finding['title']} of {finding['namespace']}/{finding['job_name']}"


def _triage(
    context: typer.Context,
    identity: str,
    action: Literal["acknowledge", "mute", "resolve", "reopen"],
    note: str,
) -> None:
    with connected(context) as client:
        finding = client.findings.update_status(identity, action, note=note)
    write(f"{_subject(finding)} is {finding['state']}")
