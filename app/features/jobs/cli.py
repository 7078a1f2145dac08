"""The `chronosctl job` commands, which manage jobs and their schedules."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from itertools import compress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import typer

from app.cli.documents import read_jobs, reference
from app.cli.listing import Listing, list_command
from app.cli.options import (
    Compact,
    DocumentNamespace,
    JobArgument,
    JobsInNamespace,
    JobsOnHost,
)
from app.cli.output import Output, OutputOption, fields, rows, show, write
from app.cli.parameter_marks import names_job
from app.cli.schedules import schedule_fields
from app.cli.session import REFUSED, connected, for_each
from app.cli.times import (
    Direction,
    as_rfc3339,
    local_time,
    with_local_times,
)
from app.client.job_targets import action_summary, host_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(help="Create, change, run, pause and troubleshoot jobs.", no_args_is_help=True)

COLUMNS: Final = (
    *("namespace", "name", "enabled", "schedule", "timezone"),
    *("health", "next_run", "last_run", "last_status", "id"),
)
OPTIONAL_COLUMNS: Final = (
    *("id", "last_status", "timezone", "last_run", "host", "command", "next_run"),
)
"""The columns that a narrow terminal leaves out, the least important first."""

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
    shown = [job | {"host": host_of(job) or None, "command": action_summary(job)} for job in jobs]
    return rows(shown, (*columns, "command"), optional=OPTIONAL_COLUMNS)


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
            from app.client.compact_jobs import shortest_document  # slow to import

            found = client.jobs.list(q=job["id"], compact=True)
            listed = next((each for each in found if each["id"] == job["id"]), None)
            job = shortest_document(client, listed) if listed else job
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

    For example: timeout=2m tags.team=data calendar=null schedule="daily at 3am"
    """
    from app.cli.assignments import patch_of
    from app.cli.differences import difference

    with connected(context) as client:
        before = client.jobs.read(ref)
        patch = cast("types.JobDocumentPatch", _with_typed_timing(patch_of(assignments), before))
        after = client.jobs.patch(ref, patch, comment=comment or None, dry_run=dry_run)
    if after["version"] == before["version"]:
        write(f"{reference(after)} unchanged")
        return
    if_equal = "no visible field changed; the comment was saved" if comment else "a secret differs"
    for line in difference(reference(after), before, after, ("before", "after"), if_equal):
        write(line)
    if effect := after.get("effect"):
        write(with_local_times(f"{effect['words']}."))


def _with_typed_timing(patch: dict[str, Any], job: Mapping[str, Any]) -> dict[str, Any]:
    """Return a patch in which a schedule and its bounds are converted to their stored form."""
    bounds: dict[str, Direction] = {"starts_at": "start", "ends_at": "end"}
    for name, direction in bounds.items():
        if isinstance(patch.get(name), str):
            patch = patch | {name: as_rfc3339(patch[name], direction=direction)}
    if not isinstance(text := patch.get("schedule"), str):
        return patch
    timing = schedule_fields(
        text,
        str(patch.get("timezone") or job["timezone"]),
        job["schedule"],
        is_zone_given=bool(patch.get("timezone")),
        dialect=str(patch.get("dialect") or ""),
    )
    needs_default_dialect = timing["schedule"] != text and job.get("dialect", "debian") != "debian"
    return patch | timing | ({"dialect": None} if needs_default_dialect else {})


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
                write(with_local_times(f"{impact['words']}."))
    exit_if_changed(context, results, REFUSED)


@app.command()
def delete(context: typer.Context, refs: Jobs) -> None:
    """Delete jobs and cancel their unfinished runs. `job restore` brings them back."""

    def delete_job(ref: str) -> str:
        name = reference(client.jobs.delete(ref))
        return f"{name} deleted; to undo it, run chronosctl job restore {name}"

    with connected(context) as client:
        for_each(refs, delete_job)


@app.command()
def restore(context: typer.Context, refs: Jobs) -> None:
    """Restore deleted jobs. For 30 days, they return with their results and working folders."""
    with connected(context) as client:
        for_each(refs, lambda ref: f"{reference(client.jobs.restore(ref))} restored")


@app.command()
def enable(context: typer.Context, refs: Jobs) -> None:
    """Enable jobs, so that they run on their schedules."""

    def enable_job(ref: str) -> str:
        job = client.jobs.enable(ref)
        return f"{reference(job)} enabled, next run {local_time(job['next_run'] or 'never')}"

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
        f"a copy of version {version}{' except for its credentials' if data['kept'] else ''}"
    )
    if kept := ", ".join(data["kept"]):
        write(f"The credentials in {kept} keep their current values: earlier ones are not stored.")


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
