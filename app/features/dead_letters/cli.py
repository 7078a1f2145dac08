"""The `chronosctl run dead-letter` commands, which list and rerun permanently failed runs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.conventions import JOB
from app.cli.listing import InNamespace, Listing, list_command
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected
from app.cli.times import PAST_TIME
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="List dead letters (permanently failed runs) and run them again.", no_args_is_help=True
)

TARGETS: Final = ("target", "runs", "jobs", "first", "last", "error")
RUNS: Final = (
    *("execution_id", "namespace", "job_name", "target", "completed_at"),
    *("attempts", "recovered", "error"),
)
REDRIVES: Final = ("id", "state", "total", "begun", "left", "per_minute", "lasts", "by", "note")

Target = Annotated[
    str,
    typer.Option(help="Only runs for this target, given as host and port or as a connection."),
]
Namespace = Annotated[str, typer.Option("--namespace", "-n", help="Only runs in this namespace.")]
JobOption = Annotated[
    str,
    typer.Option(
        "--job", metavar=JOB, help="Only runs of this job, given by ID or as namespace/name."
    ),
]
Since = Annotated[
    str,
    typer.Option(
        help="Only runs that ended after this time. Defaults to one week ago.", **PAST_TIME
    ),
]
Until = Annotated[str, typer.Option(help="Only runs that ended before this time.", **PAST_TIME)]
Recovered = Annotated[
    bool | None,
    typer.Option(
        help="Only failed runs whose job has (or has not) been succeeding since the failure."
    ),
]


@app.command("list")
@list_command(limit=100, name="execution_id")
def list_dead_letters(
    listing: Listing,
    target: Target = "",
    namespace: Namespace = "",
    job: JobOption = "",
    since: Since = "",
    until: Until = "",
    recovered: Recovered = None,
    by_target: Annotated[
        bool, typer.Option("--by-target", help="Only show the number of dead letters per target.")
    ] = False,
) -> None:
    """List runs that failed permanently and were not run again, newest first."""
    page = listing.client.list_dead_letters(
        target=target,
        namespace=namespace,
        job=job,
        since=since,
        until=until,
        recovered=recovered,
        limit=listing.page_size,
    )
    if by_target:
        listing.name, listing.limit = "target", 0  # the limit counts runs
        listing.show([*page["targets"]], "targets", partial(_table, TARGETS))
    else:
        listing.show(page, "dead_letters", partial(_table, RUNS))


def _table(columns: Sequence[str], items: Sequence[Mapping[str, Any]]) -> list[str]:
    """Format dead letters or their targets, with the cause in place of the error."""
    return rows([{**row, "error": row.get("cause_line") or row["error"]} for row in items], columns)


@app.command()
def redrive(
    context: typer.Context,
    executions: Annotated[
        list[str] | None,
        typer.Argument(
            help="IDs of the runs to redrive. Alternatively, select them with the options."
        ),
    ] = None,
    target: Target = "",
    namespace: Namespace = "",
    job: JobOption = "",
    since: Since = "",
    until: Until = "",
    recovered: Recovered = None,
    per_minute: Annotated[
        int, typer.Option(help="Maximum number of runs to start per minute.")
    ] = 60,
    note: Annotated[str, typer.Option(help="Comment to store with the redrive.")] = "",
    dry_run: Annotated[
        bool,
        typer.Option(
            "--dry-run", help="Show how many runs would be sent and how long it would take."
        ),
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Run dead letters again, oldest first, using each job's current version."""
    request: types.RedriveRequest = {
        "executions": executions or None,
        "target": target,
        "namespace": namespace,
        "job": job,
        "since": since or None,
        "until": until or None,
        "recovered": recovered,
        "note": note,
        "per_minute": per_minute,
    }
    with connected(context) as client:
        data = client.redrives.start(request, dry_run=dry_run)
    if dry_run:
        runs = counted(data["total"], "run")
        show(data, output, [f"{runs}, in {data['lasts']}"])
    else:
        show(data, output, rows([data], REDRIVES))


@app.command()
@list_command(name="id")
def redrives(listing: Listing, namespace: InNamespace = None) -> None:
    """List redrives of dead letters and their progress, newest first."""
    if namespace:
        listing.keeps = lambda redrive: namespace in redrive["namespaces"]
    listing.show(listing.client.redrives.list(), "redrives", REDRIVES)


@app.command()
def cancel(
    context: typer.Context,
    identity: Annotated[str, typer.Argument(metavar="REDRIVE", help="ID of the redrive.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """Cancel a redrive. Runs that have already started continue."""
    with connected(context) as client:
        data = client.redrives.cancel(identity)
    show(data, output, rows([data], REDRIVES))
