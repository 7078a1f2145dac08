"""The `chronosctl status` command: what needs attention, or how one job is doing."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.conventions import qualified
from app.cli.options import JobsInNamespace, JobsOnHost
from app.cli.output import Output, OutputOption, duration_words, fields, rows, show
from app.cli.safeguards import safeguard_lines
from app.cli.session import connected
from app.cli.times import local_time, with_local_times
from app.client.errors import ApiError
from app.client.job_targets import host_of, target_options
from app.client.run_summary import date_words
from app.features.jobs.copies import (
    created_at,
    describe_copy,
    read_copies,
    restore_commands,
    shown_copy,
    unverified_warning,
)
from app.features.jobs.crontab_status import crontab_lines
from engine.core.english import counted
from engine.model.jobs.job import TEMPLATE_TAG, VERSION_TAG

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

SHOWN_MAX: Final = 100
RUNS_SHOWN: Final = 5
LOG_LINES_SHOWN: Final = 10
LOG_LINE_WIDTH: Final = 300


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
            lines: list[str] = []
            if output is Output.TABLE:
                lines += _job_lines(job, runs, _results(client, runs))
                lines += crontab_lines(client, [job])
                lines += _log_lines(client, runs)
                lines += _copy_lines(copies) if copies else ()
            show(
                {"job": job, "runs": runs, **({"copies": copies} if copies else {})}, output, lines
            )
            return
        # The failing jobs are requested separately, so that the limit never hides them.
        failing, others = (
            client.jobs.list(
                namespace=namespace, host=host, failing=is_failing, limit=SHOWN_MAX
            ).first()
            for is_failing in (True, False)
        )
        jobs = {_name(job): job for job in (*failing["jobs"], *others["jobs"])}
        lost_runs = {name: _lost_run(client, name) for name in map(_name, failing["jobs"])}
        alarms = [*crontab_lines(client, jobs.values())] if output is Output.TABLE else []
        has_chains = any(job.get("dependencies") or job.get("covers") for job in jobs.values())
        if has_chains and output is Output.TABLE:
            alarms += _out_of_date_lines(client, namespace)
        if output is Output.TABLE:
            alarms += safeguard_lines(client)
        dated_runs = {
            name: lost_runs.get(name) or _last_run(client, job)
            for name, job in jobs.items()
            if job.get("covers")
        }
    table = [_row(job) for job in jobs.values()]
    for row in table:
        if (name := row["job"]) in lost_runs:
            run = lost_runs[name]
            row["cause"] = _cause(run) if run else None
            row["blocked_by"] = _blocker(jobs[name], run, lost_runs)
        if run := dated_runs.get(name):
            row["for_date"] = date_words(run)
    total = failing["total"] + others["total"]
    summary = f"{counted(total, 'job')}, {failing['total']} failing or missed"
    if not total:
        summary = "There are no jobs here. Add one with: chronosctl job add"
    elif total > len(table):
        summary += "; for all, run: chronosctl job list"
    # A column that is empty in every row is left out.
    columns = [
        name
        for name in ("job", "host", "health", "last_run", "for_date", "next_run", "cause")
        if any(row.get(name) for row in table)
    ]
    data = {"jobs": table, "total": total, "failing": failing["total"]}
    lines = [*_table_lines(table, columns, jobs, lost_runs), ""] if table else []
    show(data, output, [*lines, summary, *alarms])


def _name(job: Mapping[str, Any]) -> str:
    return f"{job['namespace']}/{job['name']}"


def _out_of_date_lines(client: ApiClient, namespace: str | None) -> list[str]:
    """Point to work that is out of date, which leaves its jobs healthy."""
    try:
        outstanding = client.work.list(namespace=namespace, since="7d", outstanding=True)["work"]
    except ApiError:  # the node is older, or the caller may not read runs
        return []
    if any(work.get("is_out_of_date") for work in outstanding):
        return ["Some work is out of date; to list it, run: chronosctl run outstanding"]
    return []


def _lost_run(client: ApiClient, job: str) -> types.Execution | None:
    """Return the latest of a failing job's recent runs that has a cause."""
    recent = client.executions.list(job_id=job, limit=RUNS_SHOWN).first()["executions"]
    return next(filter(_cause, recent), None)


def _last_run(client: ApiClient, job: Mapping[str, Any]) -> types.Execution | None:
    """Return the run that a job's `last_run` refers to, if it is among its recent runs."""
    if not (time := job["last_run"]):
        return None
    recent = client.executions.list(job_id=job["id"], limit=RUNS_SHOWN).first()["executions"]
    names = ("scheduled_time", "scheduled_until")
    return next((run for run in recent if time in map(run.get, names)), None)


def _blocker(
    job: Mapping[str, Any], run: types.Execution | None, failing: Collection[str]
) -> str | None:
    """Return the first failing job that a job depends on, if its run was skipped for that."""
    if run is None or run.get("reason_code") != "dependency":
        return None
    names = (job.get("dependencies") or {}).get("depends_on", ())
    upstream = (name if "/" in name else f"{job['namespace']}/{name}" for name in names)
    return next((name for name in upstream if name in failing), None)


def _table_lines(
    table: Sequence[Mapping[str, Any]],
    columns: Sequence[str],
    jobs: Mapping[str, Mapping[str, Any]],
    lost_runs: Mapping[str, types.Execution | None],
) -> list[str]:
    """Format the jobs for people: in local time, with blocked jobs under their blocker."""
    shown = []
    for depth, row in _under_blockers(table):
        job, run = jobs[row["job"]], lost_runs.get(row["job"])
        cause = _shown_cause(run) if run else None
        if depth:
            cause = f"blocked by {row['blocked_by']}"
        name = f"{'>' * depth} {row['job']}" if depth else row["job"]
        shown.append({**row, **_times(job), "job": name, "cause": cause})
    return rows(shown, columns, optional=("for_date", "host", "last_run", "next_run"))


def _under_blockers(
    table: Sequence[Mapping[str, Any]], blocker: str | None = None, depth: int = 0
) -> Iterator[tuple[int, Mapping[str, Any]]]:
    """Yield each row with its depth, followed by those that it blocks. There are no cycles."""
    for row in table:
        if row.get("blocked_by") == blocker:
            yield depth, row
            yield from _under_blockers(table, row["job"], depth + 1)


def _row(job: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "job": _name(job),
        "host": host_of(job) or None,
        "health": job.get("health"),
        "last_run": _with_offset(job["last_run"]),
        "next_run": _with_offset(job["next_run"]),
    }


def _with_offset(time: str | None) -> str | None:
    """Format a time as the JSON and YAML of `status` have it."""
    return time and datetime.fromisoformat(time).astimezone().isoformat(" ", "seconds")


def _times(job: Mapping[str, Any]) -> dict[str, str | None]:
    return {name: job[name] for name in ("last_run", "next_run")}


def _shown_cause(run: Mapping[str, Any]) -> str | None:
    """Return a run's cause, with local times unless it quotes the job's own output."""
    cause = _cause(run)
    if not cause or run["error"]:
        return cause
    return with_local_times(cause)


def _cause(run: Mapping[str, Any]) -> str | None:
    return run.get("cause_line") or run["error"] or run["reason"] or None


def _results(client: ApiClient, runs: Sequence[types.Execution]) -> dict[str, str]:
    """Return the metrics and the warnings of the latest of some runs that has ended."""
    ended = (run for run in runs if run["status"] in ("success", "failed"))
    if (latest := next(ended, None)) is None:
        return {}
    run = client.executions.read(latest["id"])
    metrics = (f"{name}={value:.15g}" for name, value in run.get("metrics", {}).items())
    return {"metrics": ", ".join(metrics), "warnings": "; ".join(run.get("warnings", ()))}


def _job_lines(
    job: Mapping[str, Any], runs: Sequence[Mapping[str, Any]], results: Mapping[str, str]
) -> Iterator[str]:
    options = target_options(job)
    lines = options.get("run", "").splitlines()
    facts = {
        **_row(job),
        **_times(job),
        "schedule": f"{job['schedule']} ({job['timezone']})",
        "template": " ".join(filter(None, map(job["tags"].get, (TEMPLATE_TAG, VERSION_TAG)))),
        "command": f"a script of {len(lines)} lines" if len(lines) > 3 else options.get("run"),
        "url": options.get("url"),
        "user": options.get("user"),
        "paused": _pause_words(job["paused"]) if job.get("paused") else None,
        "suspended": job.get("suspended_reason"),
        **results,
    }
    yield from fields({name: value for name, value in facts.items() if value})
    table = [
        {
            **run,
            "time": run["scheduled_time"],
            "for_date": date_words(run),
            "took": duration_words(run["duration"]),
            "cause": _shown_cause(run),
        }
        for run in runs
    ]
    times = ("time", "for_date") if any("date" in run for run in runs) else ("time",)
    yield ""
    yield from (
        rows(
            table,
            (*times, "status", "took", "id", "cause"),
            whole=["cause"],
            optional=("for_date", "took", "id"),
        )
        if runs
        else ["It has not run yet."]
    )


def _pause_words(pause: Mapping[str, Any]) -> str:
    end = f"until {local_time(pause['until'])}" if pause["until"] else "until it is resumed"
    others = "" if pause["job_name"] else f" with other jobs ({pause['scope']})"
    note = f": {pause['note']}" if pause["note"] else ""
    return f"{end}{others}, by {pause['by']}{note}"


def _log_lines(client: ApiClient, runs: Sequence[types.Execution]) -> Iterator[str]:
    """Yield the end of the log of the latest run that has started."""
    started = (run for run in runs if run["status"] not in ("skipped", "pending"))
    if (run := next(started, None)) is None:
        return
    try:
        log = client.executions.read_log_lines(
            run["id"], start=-LOG_LINES_SHOWN, limit=LOG_LINES_SHOWN
        )
    except ApiError:  # the user may not read logs, or the node's release keeps none
        return
    if log["lines"]:
        yield from ("", f"End of the log (for all of it: chronosctl logs {run['id']}):")
    for line in log["lines"]:
        is_long = len(line["text"]) > LOG_LINE_WIDTH
        yield f"  {line['text'][:LOG_LINE_WIDTH]}{'…' if is_long else ''}"


def _copy_lines(copies: types.BackupCopies) -> Iterator[str]:
    yield ""
    heading, copy = shown_copy(copies)
    if copy:
        yield f"{heading}: {copy['location']}"
        yield f"  {describe_copy(copy, local_time(created_at(copy)))}"
        for sentence, command in restore_commands(copy):
            yield from (sentence, f"  {command}")
    if warning := unverified_warning(copies):
        yield f"Warning: {warning}"
