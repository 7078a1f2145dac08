"""The `chronosctl job` commands, which manage jobs and their schedules."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence
from itertools import compress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import typer

from app.cli.conventions import JOB
from app.cli.documents import read_jobs, reference
from app.cli.listing import Listing, list_command
from app.cli.options import (
    Compact,
    DocumentNamespace,
    JobArgument,
    JobsInNamespace,
    JobsOnHost,
    Wait,
)
from app.cli.output import Output, OutputOption, fields, rows, show, write
from app.cli.parameter_marks import names_job
from app.cli.session import REFUSED, connected, for_each, print_notice
from app.cli.times import END_TIME, START_TIME, WORK_DATE
from app.client.job_targets import host_of
from engine.core.english import SHORT_WEEKDAYS

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(help="Create, change, run, pause and troubleshoot jobs.", no_args_is_help=True)

COLUMNS: Final = (
    *("namespace", "name", "enabled", "schedule", "timezone"),
    *("health", "next_run", "last_run", "last_status", "id"),
)
WEEKDAYS: Final = tuple(day.title() for day in SHORT_WEEKDAYS)
WEEK_COLUMNS: Final = (
    *("at", "runs", "failed", "duration_mean_ms", "duration_deviation_ms", "duration_max_ms"),
    *("lateness_mean_ms", "lateness_max_ms"),
)

ANOMALY_COLUMNS: Final = ("scheduled_time", "value", "expected", "low", "high", "execution_id")

File = Annotated[
    Path,
    typer.Option("-f", "--file", help="YAML or JSON file with the jobs. Use - for standard input."),
]
Jobs = Annotated[
    list[str], typer.Argument(help="The jobs, by ID or as namespace/name.", callback=names_job)
]
DryRun = Annotated[
    bool, typer.Option("--dry-run", help="Validate the request without changing anything.")
]


@app.command("list")
@list_command()
def list_jobs(
    listing: Listing,
    namespace: JobsInNamespace = None,
    enabled: Annotated[
        bool | None,
        typer.Option("--enabled/--disabled", help="Only enabled jobs, or only disabled ones."),
    ] = None,
    health: Annotated[
        str | None,
        typer.Option(
            help=(
                "Only jobs in this state: healthy, failing, missed, waiting_for_approval, paused "
                "or disabled."
            )
        ),
    ] = None,
    failing: Annotated[
        bool, typer.Option("--failing", help="Only jobs whose health is failing or missed.")
    ] = False,
    tag: Annotated[
        list[str] | None,
        typer.Option(
            help="Only jobs with this tag, given as key:value. If repeated, all tags must match."
        ),
    ] = None,
    q: Annotated[
        str | None, typer.Option("-q", help="Only jobs that match this search text.")
    ] = None,
    sort: Annotated[
        str,
        typer.Option(
            help=("Sort by name, next_run, last_run or created_at. A leading - reverses the order.")
        ),
    ] = "name",
    host: JobsOnHost = None,
) -> None:
    """List jobs."""
    filters: dict[str, Any] = {
        "namespace": namespace,
        "enabled": enabled,
        "health": health,
        "failing": failing or None,
        "tag": tag,
        "q": q,
        "sort": sort,
        "host": host,
    }
    listing.show(listing.client.jobs.list(limit=listing.page_size, **filters), "jobs", _table)


def _table(jobs: list[Any]) -> list[str]:
    columns = (*COLUMNS, "host") if any(map(host_of, jobs)) else COLUMNS
    return rows([job | {"host": host_of(job) or None} for job in jobs], columns)


@app.command()
def groups(context: typer.Context, output: OutputOption = Output.TABLE) -> None:
    """List the namespaces and tags in use by jobs, largest group first."""
    with connected(context) as client:
        by_kind = client.list_groups()
    table = [{"kind": "namespace", **group} for group in by_kind["namespaces"]]
    table += [{"kind": "tag", **group} for group in by_kind["tags"]]
    show(by_kind, output, rows(table, ("kind", "name", "jobs")))


@app.command()
def get(
    context: typer.Context,
    ref: JobArgument,
    output: OutputOption = Output.YAML,
    compact: Compact = False,
) -> None:
    """Show a job as a document that you can edit and apply."""
    with connected(context) as client:
        job: Mapping[str, Any] = client.jobs.read(ref)
        if compact:
            found = client.jobs.list(q=job["id"], compact=True)
            job = next((each["compact"] for each in found if each["id"] == job["id"]), job)
    show(job, output, fields(job))


@app.command()
def create(
    context: typer.Context,
    file: File,
    namespace: DocumentNamespace = None,
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Create the jobs defined in a file. Either all are created or none."""
    from app.cli.apply import check_new, jobs_of, pack_code

    with connected(context) as client:
        entries = read_jobs(file, namespace)
        pack_code(client, entries, dry_run=dry_run)
        if dry_run:
            checked = check_new(client, entries)
            show(checked, output, (f"{reference(job)} would be created" for job in checked))
            return
        new_jobs = cast("list[types.JobDocument]", [entry.document for entry in entries])
        jobs: Sequence[Mapping[str, Any]]
        if len(new_jobs) == 1:
            jobs = [client.jobs.create(new_jobs[0])]
        else:
            ids = client.jobs.create_batch({"jobs": new_jobs})["ids"]
            jobs = jobs_of(client, ids)
    show(jobs, output, (f"{reference(job)} created ({job['id']})" for job in jobs))
    if any(
        not job["enabled"] and "enabled" not in new
        for job, new in zip(jobs, new_jobs, strict=False)
    ):
        print_notice("a job is disabled unless it has enabled: true; run chronosctl job enable JOB")


@app.command()
def apply(
    context: typer.Context,
    file: File,
    namespace: DocumentNamespace = None,
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Create or update the jobs defined in a file. Jobs that already match are not touched."""
    from app.cli.apply import APPLY_TIMEOUT_S, apply_all, exit_if_changed, outcome

    with connected(context, patience_s=APPLY_TIMEOUT_S) as client:
        results = apply_all(client, read_jobs(file, namespace), dry_run=dry_run)
    lines = [{"job": row["name"], "result": outcome(row, dry_run=dry_run)} for row in results]
    show(lines, output, (f"{line['job']} {line['result']}" for line in lines))
    if dry_run:
        exit_if_changed(context, results)


@app.command("set")
def set_fields(
    context: typer.Context,
    ref: JobArgument,
    assignments: Annotated[
        list[str],
        typer.Argument(
            metavar="FIELD=VALUE...",
            help=("The fields to change. Use dots for nested fields, and null to reset a field."),
        ),
    ],
    comment: Annotated[str, typer.Option(help="Comment to store with the new job version.")] = "",
    dry_run: DryRun = False,
) -> None:
    """Change some fields of a job and leave the others unchanged.

    For example: timeout=2m tags.team=data calendar=null
    """
    from app.cli.assignments import patch_of
    from app.cli.differences import difference

    with connected(context) as client:
        before = client.jobs.read(ref)
        patch = cast("types.JobDocumentPatch", patch_of(assignments))
        after = client.jobs.patch(ref, patch, comment=comment or None, dry_run=dry_run)
    if after["version"] == before["version"]:
        write(f"{reference(after)} unchanged")
        return
    if_equal = "no visible field changed; the comment was saved" if comment else "a secret differs"
    for line in difference(reference(after), before, after, ("before", "after"), if_equal):
        write(line)
    if effect := after.get("effect"):
        write(f"{effect['words']}.")


@app.command()
def diff(context: typer.Context, file: File, namespace: DocumentNamespace = None) -> None:
    """Show what `apply` would change. Exits with code 1 if there are differences."""
    from app.cli.apply import APPLY_TIMEOUT_S, apply_all, exit_if_changed, preview_jobs
    from app.cli.differences import difference

    with connected(context, patience_s=APPLY_TIMEOUT_S) as client:
        entries = read_jobs(file, namespace)
        results = apply_all(client, entries, dry_run=True)
        changed = compress(entries, (result["result"] != "unchanged" for result in results))
        for planned in preview_jobs(client, [*changed]):
            write("\n".join(difference(planned["job"], planned["before"], planned["after"] or {})))
            for impact in filter(None, (planned["effect"], planned.get("cost"))):
                write(f"{impact['words']}.")
    exit_if_changed(context, results, REFUSED)


@app.command()
def delete(context: typer.Context, refs: Jobs) -> None:
    """Delete jobs and cancel their unfinished runs. Their history is retained."""
    with connected(context) as client:
        for_each(refs, lambda ref: f"{reference(client.jobs.delete(ref))} deleted")


@app.command()
def enable(context: typer.Context, refs: Jobs) -> None:
    """Enable jobs, so that they run on their schedules."""

    def enable_job(ref: str) -> str:
        job = client.jobs.enable(ref)
        return f"{reference(job)} enabled, next run {job['next_run'] or 'never'}"

    with connected(context) as client:
        for_each(refs, enable_job)


@app.command()
def approve(
    context: typer.Context,
    ref: JobArgument,
    version: Annotated[
        int | None, typer.Option(help="The version that you reviewed. Fails if it is outdated.")
    ] = None,
) -> None:
    """Approve another user's changes to a job, without enabling it."""
    with connected(context) as client:
        job = client.jobs.approve(ref, if_match=version)
    write(f"{reference(job)} version {job['version']} approved")


@app.command()
def disable(context: typer.Context, refs: Jobs) -> None:
    """Disable jobs. Running attempts finish, and pending retries are cancelled."""
    with connected(context) as client:
        for_each(refs, lambda ref: f"{reference(client.jobs.disable(ref))} disabled")


@app.command("run")
@app.command(hidden=True)
def trigger(
    context: typer.Context,
    ref: JobArgument,
    wait: Wait = None,
    inputs: Annotated[
        list[str] | None,
        typer.Option(
            "--input", "-i", metavar="NAME=VALUE", help="Input value for the job's request."
        ),
    ] = None,
    date: Annotated[
        str,
        typer.Option(
            help="Run this day's work, with the upstream results of that day.", **WORK_DATE
        ),
    ] = "",
    version: Annotated[
        int, typer.Option(help="The job version to run, if the job has a canary in progress.")
    ] = 0,
    output: OutputOption = Output.TABLE,
) -> None:
    """Run a job now or for a date. With --wait, exits with code 1 unless it succeeds in time."""
    from app.cli.waiting import can_poll, exit_unless_successful, latest_state, wait_seconds

    seconds = wait_seconds(wait)
    if date:
        if inputs or version:
            reason = "runs a day as it was scheduled, so it takes no --input or --version"
            raise typer.BadParameter(reason, param_hint="--date")
        _run_date(context, ref, date, output, wait_s=seconds or 0)
        return
    with connected(context) as client:
        body: types.RunInputs | None = None
        if inputs:
            from app.cli.run_inputs import inputs_of  # few runs have inputs

            body = {"inputs": inputs_of(inputs, lambda: client.jobs.read(ref))}
        polls = bool(seconds) and can_poll(client, ref)
        node_wait = None if polls else wait or None
        run = client.jobs.trigger(ref, body, wait=node_wait, version=version or None)
        if polls:
            run = latest_state(client, run, seconds)
    show(run, output, [f"{run['id']} {run['status']}"])
    if wait is not None:
        exit_unless_successful(context, run)


def _run_date(
    context: typer.Context, ref: str, date: str, output: Output, *, wait_s: float
) -> None:
    from app.cli.repairs import run_repair  # few runs have a date

    request: types.RepairRequest = {
        "selection": [{"job": ref, "at": date}],
        "which": "all",
        "needs_work": True,
    }
    with connected(context) as client:
        run_repair(client, request, output, asks=False, wait_s=wait_s)


@app.command("next")
def next_runs(
    context: typer.Context,
    ref: JobArgument,
    count: Annotated[int, typer.Option(help="Number of upcoming fire times to show.")] = 10,
    past: Annotated[int, typer.Option(help="Number of past fire times to show as well.")] = 0,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show a job's upcoming fire times, in UTC and in the job's time zone."""
    with connected(context) as client:
        data = client.jobs.next_fires(ref, count=count, past=past or None)
    show(data, output, [*_timing(data), *(f"passed: {fire}" for fire in data.get("past", []))])


@app.command()
def explain(
    context: typer.Context,
    schedule: Annotated[
        str,
        typer.Argument(help='The schedule to explain, such as "25 2 * * 1-5" or "@every 90s".'),
    ],
    timezone: Annotated[
        str, typer.Option(help="Time zone in which the schedule is evaluated.")
    ] = "UTC",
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
        str, typer.Option(help="The schedule does not fire before this time.", **START_TIME)
    ] = "",
    ends_at: Annotated[
        str, typer.Option(help="The schedule does not fire at or after this time.", **END_TIME)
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
        data = client.preview_schedule(
            schedule=schedule,
            timezone=timezone or None,
            dialect=dialect or None,
            dst=dst or None,
            starts_at=starts_at or None,
            ends_at=ends_at or None,
            calendar=calendar or None,
            on_closed=on_closed or None,
            window=window or None,
            window_start=window_start or None,
            job=job or None,
            count=count,
        )
    lines = list(_timing(data))
    if effect := data.get("effect"):
        lines.append(f"{effect['words']}.")
    show(data, output, lines)


def _timing(data: types.NextFires | types.Preview) -> Iterator[str]:
    yield data["words"]
    columns = ["utc", "local"]
    columns += ["start"] * any(fire["start"] not in (None, fire["utc"]) for fire in data["next"])
    columns += ["held"] * any(fire.get("held") for fire in data["next"])
    yield from rows(data["next"], columns)
    if change := data["clock_change"]:
        yield change["words"]


@app.command()
def statistics(
    context: typer.Context, ref: JobArgument, output: OutputOption = Output.TABLE
) -> None:
    """Show statistics of a job's runs: totals, by hour of the week, and trend."""
    with connected(context) as client:
        data = client.jobs.read_statistics(ref)
    quantiles = [
        {"of": "duration, ms", **data["duration_ms"]},
        {"of": "lateness, ms", **data["lateness_ms"]},
    ]
    metrics = [_metric_row(metric) for metric in data.get("metrics", ())]
    columns = ("metric", "count", "latest", "min", "p50", "p95", "max")
    week = [
        {"at": f"{WEEKDAYS[hour['weekday']]} {hour['hour']:02}", **hour} for hour in data["week"]
    ]
    show(
        data,
        output,
        [
            f"{data['runs']:,} runs, {data['failed']:,} failed. {data['drift_words']}",
            "",
            *rows(quantiles, ("of", "count", "mean", "deviation", "p50", "p95", "p99", "max")),
            "",
            *([*rows(metrics, columns), ""] if metrics else ()),
            f"By hour of the week, {data['timezone']}:",
            *rows(week, WEEK_COLUMNS),
        ],
    )


def _metric_row(metric: Mapping[str, Any]) -> dict[str, Any]:
    values = {name: metric[name] for name in ("min", "p50", "p95", "max")}
    values["latest"] = metric["latest"][0]["value"]
    shown = {name: round(value) if abs(value) >= 1e5 else value for name, value in values.items()}
    return {"metric": metric["name"], "count": metric["count"], **shown}


@app.command()
def anomalies(
    context: typer.Context,
    ref: JobArgument,
    detector: Annotated[
        str | None,
        typer.Option(help="Anomaly detector to use. Defaults to duration_outlier."),
    ] = None,
    runs: Annotated[
        int | None, typer.Option(min=1, max=2000, help="Number of recent runs to check.")
    ] = None,
    metric: Annotated[
        str | None, typer.Option(help="Check this metric, cpu_ms or peak_memory_bytes.")
    ] = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Check a job's latest runs for anomalies, and list those outside the expected range."""
    with connected(context) as client:
        data = client.jobs.anomalies(ref, detector=detector, runs=runs, metric=metric)
    title = next(
        candidate["title"]
        for candidate in data["detectors"]
        if candidate["name"] == data["detector"]
    )
    judged = f"Detector: {data['detector']} ({title.lower()}), in {metric or data['unit']}."
    available = len(data["runs"])
    if metric and not data["enough"] and available >= data["least"]:
        lines = [judged, "No range is expected: the metric always grows, is often zero or is new."]
    elif not data["enough"]:
        lines = [judged, f"Not enough data: {available} of {data['least']} required runs."]
    else:
        flagged = [_rounded(run) for run in data["runs"] if run["flagged"]]
        lines = [f"{data['verdict']['words']}.", judged, "", *rows(flagged, ANOMALY_COLUMNS)]
    show(data, output, lines)


def _rounded(run: Mapping[str, Any]) -> dict[str, Any]:
    return {
        key: round(value, 1) if isinstance(value, float) else value for key, value in run.items()
    }


@app.command()
@list_command(name="version")
def history(listing: Listing, ref: JobArgument) -> None:
    """List the versions of a job. To list its runs, use `run list --job`."""
    columns = ("version", "created_at", "created_by", "comment")
    listing.show(listing.client.jobs.list_versions(ref), "versions", columns)


@app.command()
def rollback(
    context: typer.Context,
    ref: JobArgument,
    version: Annotated[
        int, typer.Argument(help="The version to restore, as listed by `job history`.")
    ],
) -> None:
    """Restore an earlier version of a job as its newest version."""
    with connected(context) as client:
        data = client.jobs.roll_back(ref, version)
    write(
        f"{reference(data['job'])} is now version {data['new_version']}, "
        f"a copy of version {version}"
    )


@app.command()
def export(
    context: typer.Context,
    form: Annotated[str, typer.Argument(help="Export format: crontab or kubernetes.")],
    namespace: JobsInNamespace = None,
    tag: Annotated[
        list[str] | None, typer.Option(help="Only jobs with this tag, given as key:value or key.")
    ] = None,
) -> None:
    """Export jobs in another scheduler's format. Unsupported features become comments."""
    with connected(context) as client:
        filters = {"tag": tag, "namespace": namespace or None}
        response = client.send("GET", f"/api/v1/exports/{form}", filters)
    sys.stdout.write(response.content.decode())
