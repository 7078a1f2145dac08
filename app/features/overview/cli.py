"""The `chronosctl run timeline` and `heatmap` commands: the console's charts as tables."""

from __future__ import annotations

from typing import Annotated, Final

import typer

from app.cli.options import RunsInNamespace, RunsOfJob
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected
from app.cli.times import PAST_TIME, WINDOW_START

LANES: Final = ("lane", "runs", "failed", "open", "planned", "next")
DAYS: Final = ("date", "runs", "failed", "skipped", "duration_p95_ms", "lateness_p95_ms")


def timeline(
    context: typer.Context,
    since: Annotated[
        str | None,
        typer.Option(
            help="Start of the time window. Defaults to one hour before its end.", **WINDOW_START
        ),
    ] = None,
    until: Annotated[
        str | None,
        typer.Option(
            help="End of the time window. Defaults to now, and can be in the future.", **PAST_TIME
        ),
    ] = None,
    by: Annotated[
        str, typer.Option(help="How to group runs into rows: job, namespace or tag:KEY.")
    ] = "job",
    namespace: RunsInNamespace = None,
    tag: Annotated[
        list[str] | None, typer.Option(help="Only jobs with this tag, given as key:value or key.")
    ] = None,
    text: Annotated[
        str | None, typer.Option("-q", help="Only jobs whose namespace/name contains this text.")
    ] = None,
    status: Annotated[
        str | None, typer.Option(help="Only runs with these statuses, separated by commas.")
    ] = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Summarize the finished, running and planned runs in a time window, by job or group.

    The JSON output includes every bar of the timeline.
    """
    with connected(context) as client:
        board = client.timeline(
            since=since, until=until, by=by, namespace=namespace, tag=tag, q=text, status=status
        )
    table = []
    for lane in board["lanes"]:
        coming = [
            mark["fire"] for mark in lane["marks"] if mark["kind"] == "planned" and mark["fire"]
        ]
        table.append(
            {
                **lane,
                "lane": lane["label"],
                "open": sum(mark["kind"] == "open" for mark in lane["marks"]),
                "planned": f"{len(coming)}+" if lane["planned_more"] else len(coming),
                "next": min(coming, default=None),
            }
        )
    show(board, output, rows(table, LANES))


def calendar(
    context: typer.Context,
    year: Annotated[
        int | None, typer.Option(help="The year to show. Defaults to the current year.")
    ] = None,
    zone: Annotated[str, typer.Option(help="Time zone in which days start and end.")] = "UTC",
    job: RunsOfJob = None,
    namespace: RunsInNamespace = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show a year's runs by day. The JSON output also groups them by hour of the week."""
    with connected(context) as client:
        heatmap = client.read_year(year=year, zone=zone, job_id=job, namespace=namespace)
    show(heatmap, output, rows(heatmap["days"], DAYS))
