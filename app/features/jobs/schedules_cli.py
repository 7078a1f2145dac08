"""The `chronosctl job next` and `job explain` commands, which show fire times."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from typing import TYPE_CHECKING, Annotated

import typer

from app.cli.conventions import JOB
from app.cli.options import (
    JobArgument,
)
from app.cli.output import Output, OutputOption, rows, show
from app.cli.schedules import SCHEDULE, schedule_fields
from app.cli.session import connected
from app.cli.times import (
    ANY_TIME,
    format_time,
    local_time,
    with_local_times,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def next_runs(
    context: typer.Context,
    ref: JobArgument,
    count: Annotated[int, typer.Option(help="Number of upcoming fire times to show.")] = 10,
    past: Annotated[int, typer.Option(help="Number of past fire times to show as well.")] = 0,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show a job's upcoming fire times, in this machine's time zone and in the job's."""
    with connected(context) as client:
        data = client.jobs.next_fires(ref, count=count, past=past or None)
    past_lines = [f"passed: {local_time(fire)}" for fire in data.get("past", [])]
    show(data, output, [*_timing(data), *past_lines])


def explain(
    context: typer.Context,
    schedule: Annotated[
        str,
        typer.Argument(help='The schedule, such as "25 2 * * 1-5" or "daily at 3am".', **SCHEDULE),
    ],
    timezone: Annotated[
        str,
        typer.Option(help="The schedule's time zone. Defaults to UTC, or the local one for words."),
    ] = "",
    dialect: Annotated[
        str, typer.Option(help="Cron dialect: debian, quartz, robfig, kubernetes or aws.")
    ] = "debian",
    dst: Annotated[
        str,
        typer.Option(
            help="How to handle daylight saving time changes: debian, skip, shift or both."
        ),
    ] = "debian",
    starts_at: Annotated[
        str, typer.Option(help="The schedule does not fire before this time.", **ANY_TIME)
    ] = "",
    ends_at: Annotated[
        str, typer.Option(help="The schedule does not fire at or after this time.", **ANY_TIME)
    ] = "",
    calendar: Annotated[
        str, typer.Option(help="Business calendar that the schedule follows.")
    ] = "",
    on_closed: Annotated[
        str,
        typer.Option(
            help="Action if the business calendar is closed at a fire time: skip, next or previous."
        ),
    ] = "skip",
    window: Annotated[
        str, typer.Option(help="Start window: runs start up to this long after their fire time.")
    ] = "0s",
    window_start: Annotated[
        str,
        typer.Option(help="When a run starts within its start window: drawn (at random) or fixed."),
    ] = "drawn",
    job: Annotated[
        str,
        typer.Option(
            "--for", metavar=JOB, help="Show what the schedule would change for this job."
        ),
    ] = "",
    count: Annotated[int, typer.Option(help="Number of upcoming fire times to show.")] = 5,
    output: OutputOption = Output.TABLE,
) -> None:
    """Describe a schedule in words and list its upcoming fire times.

    Also shows how the next daylight saving time change affects it.
    """
    with connected(context) as client:
        zone = timezone or _default_zone(schedule)
        timing = schedule_fields(schedule, zone, is_zone_given=bool(timezone), dialect=dialect)
        data = client.preview_schedule(
            schedule=timing["schedule"],
            timezone=timing.get("timezone", zone),
            dialect=dialect or None,
            dst=dst or None,
            starts_at=starts_at or timing.get("starts_at"),
            ends_at=ends_at or timing.get("ends_at"),
            calendar=calendar or None,
            on_closed=on_closed or None,
            window=window or None,
            window_start=window_start or None,
            job=job or None,
            count=count,
        )
    lines = list(_timing(data))
    if timing["schedule"] != schedule:
        lines.insert(1, f"schedule: {timing['schedule']}")
    if effect := data.get("effect"):
        lines.append(with_local_times(f"{effect['words']}."))
    show(data, output, lines)


def _default_zone(schedule: str) -> str:
    """Return the local zone for a schedule in words. An expression is in UTC."""
    from app.config.environment import timezone_variable
    from app.config.machine import machine_timezone
    from engine.timing.schedule_words import is_in_words

    local_zone = timezone_variable() or machine_timezone()
    return local_zone if local_zone and is_in_words(schedule) else "UTC"


def _timing(data: types.NextFires | types.Preview) -> Iterator[str]:
    yield data["words"]
    fires = [
        {**fire, "time": fire["utc"], "in_job_zone": _in_own_zone(fire["local"])}
        for fire in data["next"]
    ]
    columns = ["time"]
    columns += ["in_job_zone"] * any(_is_in_other_zone(fire["local"]) for fire in data["next"])
    columns += ["start"] * any(fire["start"] not in (None, fire["utc"]) for fire in data["next"])
    columns += ["held"] * any(fire.get("held") for fire in data["next"])
    yield from rows(fires, columns, whole=["held"])
    if change := data["clock_change"]:
        yield change["words"]


def _in_own_zone(time: str) -> str:
    moment = datetime.fromisoformat(time)
    return format_time(moment, moment.tzinfo)


def _is_in_other_zone(time: str) -> bool:
    moment = datetime.fromisoformat(time)
    return moment.utcoffset() != moment.astimezone().utcoffset()
