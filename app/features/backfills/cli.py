"""Commands that backfill past fire times and list missed ones."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final, cast

import typer

from app.cli.conventions import JOB
from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected
from app.cli.times import PAST_TIME

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(help="Run a job for past fire times.", no_args_is_help=True)

COLUMNS: Final = (
    *("id", "job_name", "state", "from", "until", "total", "begun", "succeeded", "failed"),
    *("parallel", "by", "note", "reason"),
)
WHICH: Final = (
    "Which fire times to run: undone (skipped, or failed without a later success), "
    "skipped, failed, or all (every fire time of the current schedule)."
)
MISSED: Final = ("namespace", "job_name", "fires", "first", "last", "reason", "repaired")
Identity = Annotated[str, typer.Argument(metavar="BACKFILL", help="ID of the backfill.")]


@app.command()
def start(
    context: typer.Context,
    ref: Annotated[str, typer.Argument(metavar="JOB", help="The job, by ID or as namespace/name.")],
    since: Annotated[
        str, typer.Option("--from", help="Start of the period to backfill.", **PAST_TIME)
    ],
    until: Annotated[
        str, typer.Option(help="End of the period (exclusive). Defaults to now.", **PAST_TIME)
    ] = "",
    which: Annotated[str, typer.Option(help=WHICH)] = "undone",
    parallel: Annotated[int, typer.Option(help="Number of runs to execute at the same time.")] = 1,
    note: Annotated[str, typer.Option(help="Comment to store with the backfill.")] = "",
    dry_run: Annotated[
        bool,
        typer.Option("--dry-run", help="Show what would run, without starting the backfill."),
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Run a job for past fire times, a few at a time, within its concurrency limits."""
    document = {"from": since, "which": which, "parallel": parallel, "note": note}
    document |= {"until": until} if until else {}
    request = cast("types.BackfillRequest", document)  # the node validates `which`
    with connected(context) as client:
        data = client.jobs.start_backfill(ref, request, dry_run=dry_run)
    if not dry_run:
        show(data, output, rows([data], COLUMNS))
        return
    preview = cast("types.BackfillPreview", data)
    lasts = f"about {preview['lasts']}" if preview["lasts"] else "an unknown time"
    summary = f"{data['total']:,} fire times in {data['stretches']} ranges, taking {lasts}"
    columns = preview["first"], preview.get("dates", ()), preview.get("inputs", ())
    lines = [
        "  ".join(
            [time, f"run.date={date}", *(f"{name}={value}" for name, value in inputs.items())]
        )
        for time, date, inputs in zip(*columns, strict=False)
    ]
    show(
        data,
        output,
        [summary, *(lines or preview["first"]), *(["..."] if data["total"] > 20 else [])],
    )


@app.command("list")
@list_command(name="id", namespace_field="job_name")
def list_backfills(
    listing: Listing,
    job: Annotated[str, typer.Option(metavar=JOB, help="Only backfills of this job.")] = "",
) -> None:
    """List backfills, newest first."""
    listing.show(listing.client.backfills.list(job=job), "backfills", COLUMNS, as_object=True)


@app.command()
def get(context: typer.Context, identity: Identity, output: OutputOption = Output.TABLE) -> None:
    """Show the progress of a backfill."""
    with connected(context) as client:
        data = client.backfills.read(identity)
    show(data, output, rows([data], COLUMNS))


@app.command()
def cancel(context: typer.Context, identity: Identity, output: OutputOption = Output.TABLE) -> None:
    """Cancel a backfill. Runs that have already started continue."""
    with connected(context) as client:
        data = client.backfills.cancel(identity)
    show(data, output, rows([data], COLUMNS))


@list_command(name="execution_id", namespace_field="namespace")
def missed(
    listing: Listing,
    since: Annotated[
        str, typer.Option(help="Start of the period. Defaults to one week ago.", **PAST_TIME)
    ] = "",
    job: Annotated[str, typer.Option(metavar=JOB, help="Only missed fire times of this job.")] = "",
) -> None:
    """List the fire times that the cluster missed, and how many of them were repaired."""
    listing.show(listing.client.list_missed(since=since, job=job), "missed", MISSED, as_object=True)
