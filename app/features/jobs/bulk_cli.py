"""The `chronosctl job bulk` commands, which apply one action to many jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import typer

from app.cli.assignments import patch_of
from app.cli.conventions import is_id, qualified
from app.cli.listing import Listing, list_command
from app.cli.options import DryRun
from app.cli.output import Output, OutputOption, rows, show
from app.cli.parameter_marks import names_job
from app.cli.session import WRONG_USAGE, connected, refuse
from app.cli.times import DURATION
from engine.core import limits
from engine.core.errors import InvalidDocument

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Apply one action to many jobs, or undo such an action.", no_args_is_help=True
)

COLUMNS: Final = ("job", "field", "before", "after")

Refs = Annotated[
    list[str] | None,
    typer.Argument(
        metavar="[JOB]...", help="The jobs, each by ID or as namespace/name.", callback=names_job
    ),
]
Namespace = Annotated[
    str | None,
    typer.Option(
        "--namespace",
        "-n",
        help="The namespace of the named jobs. Without names, select all of its jobs.",
    ),
]
Tags = Annotated[
    list[str] | None,
    typer.Option("--tag", help="Select all jobs with this tag, given as key:value."),
]
Words = Annotated[
    str | None, typer.Option("-q", help="Select all jobs that match this search text.")
]
Note = Annotated[str, typer.Option(help="Comment to store with each new job version.")]


@app.command()
def change(
    context: typer.Context,
    fields: Annotated[
        list[str],
        typer.Option(
            "--set",
            help=(
                "Field to set, as FIELD=VALUE, such as timezone=Europe/Berlin or tags.team=data."
            ),
        ),
    ],
    jobs: Refs = None,
    namespace: Namespace = None,
    tag: Tags = None,
    q: Words = None,
    note: Note = "",
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Change fields of many jobs. The value null resets a field."""
    try:
        request: types.BulkRequest = {"do": "change", "change": patch_of(fields), "note": note}
    except InvalidDocument as error:
        refuse(f"--set {error.problems[0]}", WRONG_USAGE)
    _act(context, request, jobs, {"namespace": namespace, "tag": tag, "q": q}, dry_run, output)


@app.command()
def replace(
    context: typer.Context,
    find: Annotated[str, typer.Option(help="Text to look for in targets and descriptions.")],
    replacement: Annotated[str, typer.Option("--with", help="Text to put in its place.")],
    jobs: Refs = None,
    namespace: Namespace = None,
    tag: Tags = None,
    q: Words = None,
    note: Note = "",
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Replace text, such as a host name, in many jobs."""
    request: types.BulkRequest = {"do": "replace", "find": find, "replacement": replacement}
    request["note"] = note
    _act(context, request, jobs, {"namespace": namespace, "tag": tag, "q": q}, dry_run, output)


@app.command("do")
def act(
    context: typer.Context,
    what: Annotated[
        str, typer.Argument(help="The action: run, enable, disable, pause, resume or delete.")
    ],
    jobs: Refs = None,
    namespace: Namespace = None,
    tag: Tags = None,
    q: Words = None,
    length: Annotated[
        str, typer.Option("--for", help="Duration of the pause, such as 2h.", **DURATION)
    ] = "",
    note: Note = "",
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Run, enable, disable, pause, resume or delete many jobs."""
    request = cast("types.BulkRequest", {"do": what})  # the node validates the action
    if what == "pause":
        request["pause"] = {name: text for name, text in (("for", length), ("note", note)) if text}
    _act(context, request, jobs, {"namespace": namespace, "tag": tag, "q": q}, dry_run, output)


@app.command("list")
@list_command(name="batch")
def list_batches(listing: Listing) -> None:
    """List the bulk changes that can be undone, newest first."""
    columns = ("batch", "at", "by", "note", "changed", "undoable")
    listing.show(listing.client.bulk.list_batches(), "batches", columns)


@app.command()
def undo(
    context: typer.Context,
    batch: Annotated[str, typer.Argument(help="ID of the batch, as shown by `job bulk list`.")],
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Undo a bulk change. Jobs that have been edited since are skipped."""
    with connected(context) as client:
        done = client.bulk.apply({"do": "undo", "batch": batch}, dry_run=dry_run)
    show(done, output, _result_lines(done, "would be reverted" if dry_run else "reverted"))


def _act(
    context: typer.Context,
    request: types.BulkRequest,
    jobs: list[str] | None,
    filters: dict[str, Any],
    dry_run: bool,
    output: Output,
) -> None:
    if not jobs and not any(filters.values()):
        refuse("name the jobs, or select them with --tag, --namespace or -q", 2)
    chosen, namespace = list(jobs or []), filters["namespace"]
    selects = any(filters.values())
    if namespace and any(
        not is_id(ref) and ref.rpartition("/")[0] in ("", namespace) for ref in chosen
    ):
        # With the name of one of its jobs, -n does not stand for the whole namespace.
        chosen = [qualified(ref, namespace) for ref in chosen]
        selects = bool(filters["tag"] or filters["q"])
    elif not namespace:
        chosen = [qualified(ref, None) for ref in chosen]
    with connected(context) as client:
        if selects:
            page = client.jobs.list(limit=limits.BULK_JOBS.maximum, **filters).first()
            if page["next_cursor"]:
                refuse(
                    f"{page['total']:,} jobs match, "
                    f"but at most {limits.BULK_JOBS.maximum:,} can be changed at once"
                )
            chosen += [job["id"] for job in page["jobs"]]
        if not chosen:
            refuse("no job matches")
        done = client.bulk.apply({**request, "jobs": chosen}, dry_run=dry_run)
    show(done, output, _result_lines(done, f"would {request['do']}" if dry_run else request["do"]))


def _result_lines(done: types.BulkDone, action: str) -> list[str]:
    apart = [{"job": job["job"], **row} for job in done["changed"] for row in job["differences"]]
    lines = list(rows(apart, COLUMNS)) if apart else [job["job"] for job in done["changed"]]
    lines += [f"{job['job']} skipped: {job['reason']}" for job in done["skipped"]]
    lines.append(f"{action}: {len(done['changed'])} jobs, {len(done['skipped'])} skipped")
    if batch := (done["undo"] or {}).get("batch"):
        lines.append(f"undo it with: chronosctl job bulk undo {batch}")
    return lines
