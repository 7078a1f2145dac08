"""The commands that list outstanding work and repair it."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Any, Final, cast
from zoneinfo import ZoneInfo

import typer

from app.cli.conventions import JOB
from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import confirm, connected
from engine.core.english import counted

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

app = typer.Typer(help="Follow and cancel repairs.", no_args_is_help=True)

DEFAULT_PERIOD: Final = "7d"
POLL_S: Final = 0.5
SHOWN_MAX: Final = 200
_UNFINISHED: Final = ("waiting", "running")

Jobs = Annotated[
    list[str] | None, typer.Argument(metavar=JOB, help="Jobs, by ID or as namespace/name.")
]
Tags = Annotated[list[str] | None, typer.Option("--tag", help="Also the jobs with this tag.")]
Namespace = Annotated[str, typer.Option("--namespace", "-n", help="Namespace of the jobs.")]
Since = Annotated[
    str, typer.Option(help="A duration before now, or a date or time in each job's time zone.")
]
Until = Annotated[str, typer.Option(help="End of the period (exclusive). Defaults to now.")]
Identity = Annotated[str, typer.Argument(metavar="REPAIR", help="ID of the repair.")]


def repair(
    context: typer.Context,
    jobs: Jobs = None,
    tags: Tags = None,
    namespace: Namespace = "",
    since: Since = DEFAULT_PERIOD,
    until: Until = "",
    incidents: Annotated[
        list[str] | None,
        typer.Option("--incident", help="The work that this incident cost, instead of jobs."),
    ] = None,
    downstream: Annotated[
        bool, typer.Option("--downstream", help="Include the work that depends on this work.")
    ] = False,
    which: Annotated[
        str,
        typer.Option(
            help="outstanding (failed or missed), incomplete (also skipped or never scheduled), "
            "or all (also runs successful fire times again)."
        ),
    ] = "outstanding",
    mark_done: Annotated[
        bool, typer.Option("--mark-done", help="Record the work as done instead. Needs --note.")
    ] = False,
    force: Annotated[
        bool, typer.Option("--force", help="Include work that may already have had its effect.")
    ] = False,
    parallel: Annotated[int, typer.Option(help="The most jobs that run at once.")] = 10,
    note: Annotated[str, typer.Option(help="Comment to store with the repair.")] = "",
    yes: Annotated[bool, typer.Option("--yes", "-y", help="Start without asking.")] = False,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only show what would run.")] = False,
    wait: Annotated[bool, typer.Option(help="Follow the repair until it has ended.")] = True,
    output: OutputOption = Output.TABLE,
) -> None:
    """Run failed and missed work again, each for its own date and in the order of dependencies.

    Example: chronosctl repair extract --since 7d --downstream

    The exit status is 1 if some of the work remains undone.
    """
    selection = {
        "jobs": jobs or [],
        "tags": tags or [],
        "namespace": namespace,
        "since": since,
        "until": until,
        "incidents": incidents or [],
    }
    options = {
        "downstream": downstream,
        "which": which,
        "mark_done": mark_done,
        "force": force,
        "parallel": parallel,
        "note": note,
    }
    request = cast("types.RepairRequest", {**selection, **options})  # the node validates `which`
    with connected(context) as client:
        data = client.repairs.start(request, dry_run=True)
        left_out = data["left_out"]
        if since == DEFAULT_PERIOD and not incidents:
            _mention_older_work(client, jobs, tags, namespace)
        if dry_run or not data["items"]:
            show(data, output, _plan_lines(data, parallel))
        else:
            typer.echo("\n".join(_plan_lines(data, parallel)), err=output is not Output.TABLE)
            if not yes:
                confirm("Mark this work as done?" if mark_done else "Start this repair?", yes=False)
                request["plan"] = data["plan"]
            data = client.repairs.start(request)
            typer.echo(
                f"Started. To follow it: chronosctl run repair get {data['id']} --follow", err=True
            )
            if wait and data["id"]:
                data = _follow(client, data["id"], output)
            data["left_out"] = left_out
            show(data, output, [_summary(data)])
    remains = data["state"] in ("failed", "cancelled") or any(
        work["code"] != "open" for work in left_out
    )
    if remains and not dry_run:
        raise typer.Exit(1)


def _mention_older_work(
    client: ApiClient, jobs: list[str] | None, tags: list[str] | None, namespace: str
) -> None:
    older = client.work.list(
        job=jobs, tag=tags, namespace=namespace, since="90d", until=DEFAULT_PERIOD, outstanding=True
    )["work"]
    if older:
        typer.echo(f"Older work is outstanding too; add --since {older[-1]['date']}", err=True)


def _plan_lines(plan: types.RepairDetail, parallel: int) -> list[str]:
    items, left_out = plan["items"], plan["left_out"]
    lines = ["Nothing can be started." if left_out else "Nothing is outstanding in this period."]
    if items:
        jobs = counted(len(plan["jobs"]), "job")
        heading = f"{counted(len(items), 'piece')} of work in {jobs}"
        is_serial = parallel == 1 or len(plan["jobs"]) == 1
        heading += ", in this order:" if is_serial else ":"
        lines = [
            heading,
            *_table(items[:SHOWN_MAX], "action", "inputs", "reason"),
            *_omitted(items),
        ]
        if not is_serial and any(item["action"] != "mark_done" for item in items):
            lines.append(
                "Jobs run at the same time unless one depends on the other. If only their hours "
                "put them in order, add --parallel 1."
            )
    if left_out:
        lines += ["", "Left out:", *_table(left_out[:SHOWN_MAX], "reason"), *_omitted(left_out)]
    codes = {work["code"] for work in left_out}
    if "blocked" in codes and "needs_force" not in codes:
        lines.append(
            "Repair the upstream job with --downstream. If it was paused or disabled, add "
            "--which incomplete, and give the first such day as --since."
        )
    if "needs_force" in codes:
        lines.append("Check the target. Then add --force, or use chronosctl run mark-done.")
    return lines


def _omitted(items: Sequence[object]) -> list[str]:
    return [f"... and {len(items) - SHOWN_MAX:,} more"] if len(items) > SHOWN_MAX else []


def _table(works: Sequence[Mapping[str, Any]], *columns: str) -> list[str]:
    """Format work with its local date and time, and those other columns that have any value."""
    used = [column for column in columns if any(work.get(column) for work in works)]
    lines = [
        {**work, "time": _local_time(work), "inputs": work.get("inputs") or ""} for work in works
    ]
    return rows(lines, ["date", "time", "job", *used], whole=["job", "reason"])


def _local_time(work: Mapping[str, Any]) -> str:
    moment = datetime.fromisoformat(work["scheduled_time"])
    return f"{moment.astimezone(ZoneInfo(work['timezone'])):%H:%M:%S %Z}"


def _summary(data: types.RepairDetail) -> str:
    counts = ", ".join(f"{count:,} {state}" for state, count in data["counts"].items())
    return f"Repair {data['id']} ({data['state']}): {counts}"


def _follow(client: ApiClient, identity: str, output: Output) -> types.RepairDetail:
    """Print each item when it ends or has a new reason to wait, and return the ended repair."""
    printed = set[str]()
    while True:
        data = client.repairs.read(identity)
        for item in data["items"] if output is Output.TABLE else ():
            details = "  ".join(filter(None, (item["state"], item["execution_id"], item["reason"])))
            line = f"{item['date']}  {_local_time(item)}  {item['job']}  {details}"
            is_held = item["reason"] and (item["execution_id"] or "running" not in data["counts"])
            if line not in printed and (is_held or item["state"] not in _UNFINISHED):
                printed.add(line)
                typer.echo(line)
        if data["ended_at"]:
            return data
        time.sleep(POLL_S * (1 + data["total"] / 1_000))


@list_command(limit=100, name="execution_id")
def outstanding(
    listing: Listing,
    jobs: Jobs = None,
    tags: Tags = None,
    namespace: Namespace = "",
    since: Since = "30d",
    until: Until = "",
) -> None:
    """List the failed and missed work that has not been repaired, newest first."""
    page = listing.client.work.list(
        job=jobs,
        tag=tags,
        namespace=namespace,
        since=since,
        until=until,
        outstanding=True,
        limit=listing.page_size,
    )
    listing.show(
        page, "work", lambda works: _table(works, "outcome", "fires", "execution_id", "reason")
    )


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
        data = _follow(client, identity, output) if follow else client.repairs.read(identity)
    table = [] if follow else _table(data["items"], "action", "state", "execution_id", "reason")
    show(data, output, [*table, _summary(data)])
    if follow and data["state"] != "succeeded":
        raise typer.Exit(1)


@app.command()
def cancel(context: typer.Context, identity: Identity, output: OutputOption = Output.TABLE) -> None:
    """Cancel a repair. Runs that have already started continue."""
    with connected(context) as client:
        data = client.repairs.cancel(identity)
    show(data, output, [_summary(data)])
