"""The `chronosctl job canary` commands, which try a new job version on some of its runs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.apply import pack_code
from app.cli.assignments import patch_of
from app.cli.documents import FileDocument, reference
from app.cli.files import read_objects
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.session import connected
from app.cli.times import local_time
from app.client.api import ApiClient

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Try a new version of a job or workflow on a percentage of its runs.", no_args_is_help=True
)
Ref = Annotated[str, typer.Argument(metavar="JOB", help="The job, by ID or as namespace/name.")]
_EXAMPLE: Final = "timeout: 2m"
Reason = Annotated[str, typer.Option(help="Reason for the change, visible to other users.")]


@app.command()
def start(
    context: typer.Context,
    ref: Ref,
    changes: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="FIELD=VALUE...",
            help="The fields that the new version changes, as in `job set`.",
        ),
    ] = None,
    file: Annotated[
        Path | None,
        typer.Option("--file", "-f", help="A file with the fields that the new version changes."),
    ] = None,
    steps: Annotated[
        str,
        typer.Option(
            metavar="PERCENT,...",
            help="Percentage of runs that use the new version at each step, before all runs do.",
        ),
    ] = "10",
    after_runs: Annotated[
        int,
        typer.Option(
            help=(
                "Advance a step after this many successful runs. With 0, advance manually or by "
                "--after."
            )
        ),
    ] = 0,
    after: Annotated[
        str, typer.Option(help="Also advance a step after this much time, such as 24h.")
    ] = "",
    roll_back: Annotated[
        bool, typer.Option(help="Roll back automatically once the new version is clearly worse.")
    ] = True,
    max_slowdown: Annotated[
        float,
        typer.Option(
            help=(
                "The new version counts as worse if it takes this many times as long. 0 disables "
                "this check."
            ),
        ),
    ] = 1.2,
    comment: Annotated[str, typer.Option(help="Comment to store with the new job version.")] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Start a canary: a new job version handles a percentage of the runs.

    The current version handles the rest.
    """
    new: dict[str, Any] = {}
    for document in read_objects(file, _EXAMPLE) if file else ():
        new |= document
    # The node reports steps that are not numbers.
    percents: list[Any] = [
        int(step) if step.strip().isdecimal() else step for step in steps.split(",")
    ]
    request: types.CanaryRequest = {
        "changes": new | patch_of(changes or ()),
        "steps": percents,
        "after_runs": after_runs,
        "roll_back": roll_back,
        "may_take": max_slowdown,
        "comment": comment,
    }
    if after:
        request["after"] = after
    with connected(context) as client:
        if isinstance(request["changes"].get("code"), str):
            source = file if file and request["changes"]["code"] == new.get("code") else None
            request["changes"]["code"] = _packed_code(client, ref, request["changes"], source)
        job = client.jobs.start_canary(ref, request)
    show(job, output, [_canary_summary(job)])


def _packed_code(client: ApiClient, ref: str, changes: Mapping[str, Any], file: Path | None) -> Any:
    """Upload the folder that a canary's changes name, with the lock for the job's commands."""
    job = client.jobs.read(ref)
    document = {name: job.get(name) for name in ("name", "namespace", "dispatch")}
    document |= {"changes": changes, "code": changes["code"]}
    pack_code(client, [FileDocument(document, ref, file)], dry_run=False)
    return document["code"]


def _canary_summary(job: types.Job) -> str:
    trial = job["canary"]
    assert trial is not None
    return f"{reference(job)}: version {trial['version']} takes {trial['percent']} % of the runs"


@app.command()
def get(context: typer.Context, ref: Ref, output: OutputOption = Output.TABLE) -> None:
    """Compare the old and new versions of a job by their runs since the canary started."""
    with connected(context) as client:
        data = client.jobs.read_canary(ref)
    show(data, output, _comparison_lines(data))


def _comparison_lines(data: types.Canary) -> Iterator[str]:
    if trial := data.get("trial"):
        yield f"trying {trial['new_schedule']} instead of {trial['old_schedule']}"
        yield data["summary"]
        return
    yield (
        f"version {data['new']['version']} takes {data['percent']} %, "
        f"step {data['step']} of {len(data['steps'])}, tried since {local_time(data['started_at'])}"
    )
    sides = [
        {
            "version": side["version"],
            "runs": side["runs"],
            "failed": side["failed"],
            "success": _interval(side["success_rate"], 100, "%"),
            "median": _interval(side["median_ms"], 1, "ms"),
        }
        for side in (data["before"], data["new"])
    ]
    yield from rows(sides, ("version", "runs", "failed", "success", "median"))
    yield data["summary"]


def _interval(interval: types.Interval | None, times: int, unit: str) -> str:
    if interval is None:
        return "not known"
    value, low, high = interval["value"], interval["low"], interval["high"]
    return f"{value * times:.0f} {unit} ({low * times:.0f} to {high * times:.0f})"


@app.command("next")
def go_on(context: typer.Context, ref: Ref, reason: Reason = "") -> None:
    """Advance a canary to its next percentage without waiting for its conditions."""
    with connected(context) as client:
        job = client.jobs.raise_canary(ref, {"reason": reason})
    write(_canary_summary(job))


@app.command()
def promote(context: typer.Context, ref: Ref, reason: Reason = "") -> None:
    """End a canary by using the new job version for all runs."""
    with connected(context) as client:
        job = client.jobs.promote_canary(ref, {"reason": reason})
    write(f"{reference(job)}: version {job['version']} takes all runs")


@app.command()
def rollback(context: typer.Context, ref: Ref, reason: Reason = "") -> None:
    """End a canary by restoring the previous job version as the newest one."""
    with connected(context) as client:
        job = client.jobs.roll_back_canary(ref, {"reason": reason})
    write(f"{reference(job)}: rolled back, as version {job['version']}")
