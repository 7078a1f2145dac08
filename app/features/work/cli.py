"""The commands that list outstanding work and repair it."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import typer

from app.cli.conventions import JOB
from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, show
from app.cli.repairs import follow_repair, run_repair, summary, work_table
from app.cli.session import connected
from app.cli.times import WORK_DATE, WORK_TIME
from app.features.work.zone_notices import mention_job_zones
from engine.core.english import abridged_list

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

app = typer.Typer(help="Follow and cancel repairs.", no_args_is_help=True)

DEFAULT_PERIOD: Final = "7d"

Jobs = Annotated[
    list[str] | None, typer.Argument(metavar=JOB, help="Jobs, by ID or as namespace/name.")
]
Tags = Annotated[list[str] | None, typer.Option("--tag", help="Also the jobs with this tag.")]
Namespace = Annotated[str, typer.Option("--namespace", "-n", help="Namespace of the jobs.")]
Since = Annotated[
    str,
    typer.Option(
        help="A duration before now, or a time or the first work's date in each job's time zone.",
        **WORK_TIME,
    ),
]
Until = Annotated[
    str,
    typer.Option(
        help="End of the period (exclusive), in each job's time zone. Defaults to now.", **WORK_TIME
    ),
]
Identity = Annotated[str, typer.Argument(metavar="REPAIR", help="ID of the repair.")]


def repair(
    context: typer.Context,
    jobs: Jobs = None,
    tags: Tags = None,
    namespace: Namespace = "",
    since: Since = DEFAULT_PERIOD,
    until: Until = "",
    dates: Annotated[
        list[str] | None, typer.Option("--date", help="Only the work with this date.", **WORK_DATE)
    ] = None,
    incidents: Annotated[
        list[str] | None,
        typer.Option("--incident", help="The work that this incident cost, instead of jobs."),
    ] = None,
    downstream: Annotated[
        bool, typer.Option("--downstream", help="Include the work that depends on this work.")
    ] = False,
    excluded: Annotated[
        list[str] | None, typer.Option("--except", metavar=JOB, help="Leave this job out.")
    ] = None,
    from_steps: Annotated[
        list[str] | None,
        typer.Option("--from", metavar="STEP", help="Repeat workflows from this step on."),
    ] = None,
    which: Annotated[
        str,
        typer.Option(
            help="outstanding (failed, missed or out of date), incomplete (also skipped or never "
            "scheduled), or all (also runs successful fire times again)."
        ),
    ] = "outstanding",
    mark_done: Annotated[
        bool, typer.Option("--mark-done", help="Record the work as done instead. Needs --note.")
    ] = False,
    mark_wrong: Annotated[
        bool,
        typer.Option("--mark-wrong", help="Record successful work as wrong instead. Needs --note."),
    ] = False,
    force: Annotated[
        bool, typer.Option("--force", help="Include work that may already have had its effect.")
    ] = False,
    parallel: Annotated[int, typer.Option(help="The most jobs that run at once.")] = 10,
    overlap: Annotated[
        bool, typer.Option("--overlap", help="Start a day before the chain has finished the last.")
    ] = False,
    newest_first: Annotated[
        bool, typer.Option("--newest-first", help="Start with the latest day.")
    ] = False,
    per_minute: Annotated[
        int, typer.Option(help="The most runs that start in a minute. 0 means no limit.")
    ] = 0,
    note: Annotated[str, typer.Option(help="Comment to store with the repair.")] = "",
    yes: Annotated[bool, typer.Option("--yes", "-y", help="Start without asking.")] = False,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only show what would run.")] = False,
    wait: Annotated[bool, typer.Option(help="Follow the repair until it has ended.")] = True,
    output: OutputOption = Output.TABLE,
) -> None:
    """Run outstanding work again, each for its own date and in the order of dependencies.

    Example: chronosctl repair extract --since 7d --downstream

    The exit status is 1 if some of the work remains undone.
    """
    selection: dict[str, Any] = {
        "jobs": jobs or [],
        "tags": tags or [],
        "namespace": namespace,
        "since": since,
        "until": until,
        "incidents": incidents or [],
    }
    options: dict[str, Any] = {
        "downstream": downstream,
        "which": which,
        "mark_done": mark_done,
        "force": force,
        "parallel": parallel,
        "note": note,
        "exclude": excluded or [],
        "from_steps": from_steps or [],
        "mark_wrong": mark_wrong,
        "overlap": overlap,
        "newest_first": newest_first,
        "per_minute": per_minute,
    }
    if dates:
        if tags or incidents or until or since != DEFAULT_PERIOD or not jobs:
            reason = "needs the names of jobs, and replaces --since, --until, --tag and --incident"
            raise typer.BadParameter(reason, param_hint="--date")
        cells = [{"job": job, "at": day} for job in jobs for day in dates]
        selection = {"selection": cells, "namespace": namespace}
    elif mark_wrong and since == DEFAULT_PERIOD:
        raise typer.BadParameter("needs --date or --since", param_hint="--mark-wrong")
    request = cast("types.RepairRequest", {**selection, **options})  # the node validates `which`
    with connected(context) as client:
        if not (incidents or dates):
            mention_job_zones(client, since, until, jobs or [], tags or [], namespace)
        if since == DEFAULT_PERIOD and not (incidents or dates) and (jobs or tags or namespace):
            _mention_older_work(client, jobs, tags, namespace)
        run_repair(
            client, request, output, asks=not yes, wait_s=math.inf if wait else 0, dry_run=dry_run
        )


def _mention_older_work(
    client: ApiClient, jobs: list[str] | None, tags: list[str] | None, namespace: str
) -> None:
    older = client.work.list(
        job=jobs, tag=tags, namespace=namespace, since="90d", until=DEFAULT_PERIOD, outstanding=True
    )["work"]
    if older:
        typer.echo(f"Older work is outstanding too; add --since {older[-1]['date']}", err=True)


@list_command(limit=100, name="execution_id")
def outstanding(
    listing: Listing,
    jobs: Jobs = None,
    tags: Tags = None,
    namespace: Namespace = "",
    since: Since = "30d",
    until: Until = "",
) -> None:
    """List the failed, missed and out-of-date work, newest first."""
    mention_job_zones(listing.client, since, until, jobs or [], tags or [], namespace)
    page = listing.client.work.list(
        job=jobs,
        tag=tags,
        namespace=namespace,
        since=since,
        until=until,
        outstanding=True,
        limit=listing.page_size,
    )
    listing.show(page, "work", _outstanding_table)
    if unchecked := abridged_list(page.get("unchecked_jobs", []), 5):
        typer.echo(f"Too much work to check what is out of date: {unchecked}", err=True)


def _outstanding_table(works: Sequence[Mapping[str, Any]]) -> list[str]:
    shown = [
        {**work, "outcome": "out of date"} if work.get("is_out_of_date") else work for work in works
    ]
    return work_table(shown, "outcome", "fires", "execution_id", "reason")


@app.command("list")
@list_command(name="id")
def list_repairs(listing: Listing) -> None:
    """List the running and recent repairs, newest first."""
    columns = ("id", "state", "jobs", "counts", "started_at", "by", "note")
    listing.show(listing.client.repairs.list(), "repairs", columns)


@app.command()
def get(
    context: typer.Context,
    identity: Identity,
    follow: Annotated[
        bool, typer.Option("--follow", "-f", help="Wait for its end, and exit with 1 on a failure.")
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show the progress of a repair."""
    with connected(context) as client:
        data = follow_repair(client, identity, output) if follow else client.repairs.read(identity)
    table = [] if follow else work_table(data["items"], "action", "state", "execution_id", "reason")
    show(data, output, [*table, summary(data)])
    if follow and data["state"] != "succeeded":
        raise typer.Exit(1)


@app.command()
def cancel(context: typer.Context, identity: Identity, output: OutputOption = Output.TABLE) -> None:
    """Cancel a repair. Runs that have already started continue."""
    with connected(context) as client:
        data = client.repairs.cancel(identity)
    show(data, output, [summary(data)])
