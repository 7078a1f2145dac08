"""The `chronosctl status` command: what needs attention, or how one job is doing."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.conventions import qualified
from app.cli.options import JobsInNamespace, JobsOnHost
from app.cli.output import Output, OutputOption, duration_words, fields, rows, show
from app.cli.session import connected
from app.client.job_targets import host_of, target_options
from app.features.jobs.copies import describe_copy, read_copies, unverified_warning
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

SHOWN_MAX: Final = 100
RUNS_SHOWN: Final = 5


def status(
    context: typer.Context,
    ref: Annotated[
        str, typer.Argument(metavar="JOB", help="The job, by ID or as namespace/name.")
    ] = "",
    namespace: JobsInNamespace = None,
    host: JobsOnHost = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show the jobs with the failing ones first, or one job with its latest runs."""
    if ref and host:
        raise typer.BadParameter("give either a job or a host")
    with connected(context) as client:
        if ref:
            job = client.jobs.read(qualified(ref, namespace))
            runs = client.executions.list(job_id=job["id"], limit=RUNS_SHOWN).first()["executions"]
            copies = read_copies(client, job["id"])
            lines = [*_job_lines(job, runs), *(_copy_lines(copies) if copies else ())]
            show(
                {"job": job, "runs": runs, **({"copies": copies} if copies else {})}, output, lines
            )
            return
        failing, others = (
            client.jobs.list(
                namespace=namespace, host=host, failing=is_failing, limit=SHOWN_MAX
            ).first()
            for is_failing in (True, False)
        )
        table = [_row(job) for job in (*failing["jobs"], *others["jobs"])]
        for row in table[: len(failing["jobs"])]:
            recent = client.executions.list(job_id=row["job"], limit=RUNS_SHOWN).first()
            row["cause"] = next(filter(None, map(_cause, recent["executions"])), None)
    total = failing["total"] + others["total"]
    summary = f"{counted(total, 'job')}, {failing['total']} failing or missed"
    if not total:
        summary = "There are no jobs here. Add one with: chronosctl job add"
    elif total > len(table):
        summary += "; for all, run: chronosctl job list"
    columns = [
        name
        for name in ("job", "host", "health", "last_run", "next_run", "cause")
        if any(row.get(name) for row in table)
    ]
    data = {"jobs": table, "total": total, "failing": failing["total"]}
    show(data, output, [*rows(table, columns, whole=["job"]), "", summary] if table else [summary])


def _row(job: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "job": f"{job['namespace']}/{job['name']}",
        "host": host_of(job) or None,
        "health": job.get("health"),
        "last_run": _local(job["last_run"]),
        "next_run": _local(job["next_run"]),
    }


def _local(time: str | None) -> str | None:
    return time and datetime.fromisoformat(time).astimezone().isoformat(" ", "seconds")


def _cause(run: Mapping[str, Any]) -> str | None:
    return run.get("cause_line") or run["error"] or run["reason"] or None


def _job_lines(job: Mapping[str, Any], runs: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    options = target_options(job)
    facts = _row(job) | {
        "schedule": f"{job['schedule']} ({job['timezone']})",
        "command": options.get("run"),
        "url": options.get("url"),
        "user": options.get("user"),
        "suspended": job.get("suspended_reason"),
    }
    yield from fields({name: value for name, value in facts.items() if value})
    table = [
        {
            **run,
            "time": _local(run["scheduled_time"]),
            "took": duration_words(run["duration"]),
            "cause": _cause(run),
        }
        for run in runs
    ]
    yield ""
    yield from (
        rows(table, ("time", "status", "took", "id", "cause"), whole=["cause"])
        if runs
        else ["It has not run yet."]
    )


def _copy_lines(copies: types.BackupCopies) -> Iterator[str]:
    yield ""
    if copy := copies["verified"]:
        yield f"Last verified copy: {copy['location']}"
        yield f"  {describe_copy(copy, _local(copy['reported_at']))}"
        if copy["restore_command"]:
            yield from ("To restore it, run on that machine:", f"  {copy['restore_command']}")
    if warning := unverified_warning(copies):
        yield f"Warning: {warning}"
