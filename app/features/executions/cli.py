"""The `chronosctl run` commands, which inspect, cancel and repeat runs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.changes import (
    Body,
    DryRun,
    Headers,
    Method,
    Options,
    Timeout,
    Url,
    change_of,
    difference_lines,
)
from app.cli.listing import Listing, list_command
from app.cli.options import RunArgument, RunsInNamespace, RunsOfJob
from app.cli.output import Output, OutputOption, duration_words, fields, rows, show, write
from app.cli.session import connected, for_each
from app.cli.times import PAST_TIME, local_time
from app.cli.waiting import exit_unless_successful, latest_state, wait_seconds
from app.client.code_words import code_words
from app.client.run_summary import (
    answer_words,
    date_words,
    is_call,
    progress_words,
    runs_a_command,
)
from app.features.executions.replay_requests import replay_request

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="List runs and outstanding work, read logs, and cancel runs.", no_args_is_help=True
)

COLUMNS: Final = (
    *("id", "namespace", "job_name", "status", "trigger"),
    *("scheduled_time", "for_date", "took", "attempts", "node_id", "cause"),
)
_OPTIONAL_COLUMNS: Final = ("node_id", "attempts", "trigger", "took", "for_date", "namespace")
_SHOWN_SEPARATELY: Final = frozenset(
    {"attempts_detail", "response", "warnings", "metrics"}
    | {"cause", "cause_line", "cpu_ms", "peak_memory_bytes"}
)


@app.command("list")
@list_command(limit=20, name="id")
def list_executions(
    listing: Listing,
    job: RunsOfJob = None,
    status: Annotated[
        str | None, typer.Option(help="Only runs with these statuses, separated by commas.")
    ] = None,
    namespace: RunsInNamespace = None,
    since: Annotated[
        str | None,
        typer.Option(help="Only runs that ended or were due after this time.", **PAST_TIME),
    ] = None,
    until: Annotated[
        str | None,
        typer.Option(help="Only runs that ended or were due before this time.", **PAST_TIME),
    ] = None,
) -> None:
    """List runs, newest first."""
    pages = listing.client.executions.list(
        job_id=job,
        status=[status] if status else None,
        namespace=namespace,
        since=since,
        until=until,
        limit=listing.page_size,
    )
    listing.show(pages, "executions", _list_table)


def _list_table(runs: Sequence[Mapping[str, Any]]) -> list[str]:
    has_dates = any("date" in run for run in runs)
    columns = [name for name in COLUMNS if has_dates or name != "for_date"]
    return rows([*map(_list_row, runs)], columns, optional=_OPTIONAL_COLUMNS)


def _list_row(run: Mapping[str, Any]) -> dict[str, Any]:
    warnings = run.get("warnings")
    cause = run.get("cause_line") or (warnings and f"warning: {warnings[0]}")
    took = duration_words(run["duration"])
    return {**run, "for_date": date_words(run), "took": took, "cause": cause or None}


@app.command()
def get(context: typer.Context, identity: RunArgument, output: OutputOption = Output.TABLE) -> None:
    """Show a run with its attempts and their recorded steps."""
    with connected(context) as client:
        execution = client.executions.read(identity)
    show(execution, output, _lines(execution))


def _lines(execution: types.ExecutionDetail) -> Iterator[str]:
    # The fields come first, with raw values replaced by words. The attempts and the response
    # follow.
    plain = {key: value for key, value in execution.items() if key not in _SHOWN_SEPARATELY}
    plain["duration"] = duration_words(execution["duration"])
    plain.pop("progress", None)
    if progress := execution.get("progress"):
        ends = f", ends about {local_time(progress['ends_at'])}" if progress["ends_at"] else ""
        plain["progress"] = f"{progress_words(progress)}{ends}"
    if code := execution.get("code"):
        plain["code"] = code_words(code).removeprefix("code ")
    if cause := execution.get("cause_line"):
        plain["cause"] = cause
    if (cpu_ms := execution.get("cpu_ms")) is not None:
        plain["cpu_time"] = duration_words(round(cpu_ms * 1e6))
    if memory := execution.get("peak_memory_bytes"):
        plain["peak_memory"] = f"{memory / 2**20:,.1f} MiB"
    yield from fields(plain)
    yield from _reported_lines(execution)
    for attempt in execution.get("attempts_detail") or []:
        yield ""
        status_text = answer_words(attempt, is_http=is_call(execution)).removeprefix("HTTP ")
        outcome = f"{attempt['outcome']} ({status_text or 'no status'}) {attempt['error']}"
        yield f"attempt {attempt['attempt']}: {outcome}".rstrip()
        for step in attempt["steps"]:
            moment = f"  {step['offset_ms']:>10.3f} ms  {step['kind']:<10}"
            yield f"{moment}  {step['detail'] or ''}".rstrip()
    if execution.get("response"):
        yield ""
        yield "output:" if runs_a_command(execution) else "response:"
        yield execution["response"]


def _reported_lines(execution: types.ExecutionDetail) -> Iterator[str]:
    """Yield a run's warnings, its metrics, and those of its outputs that are not metrics."""
    attempts, metrics = execution.get("attempts_detail"), execution.get("metrics", {})
    outputs = attempts[-1].get("outputs", {}) if attempts else {}
    sections = {
        "warnings": execution.get("warnings", []),
        "metrics": fields({name: f"{value:.15g}" for name, value in metrics.items()}),
        "outputs": fields({name: text for name, text in outputs.items() if name not in metrics}),
    }
    for title, lines in sections.items():
        if lines:
            yield from ("", f"{title}:", *(f"  {line}" for line in lines))


@app.command()
def wait(
    context: typer.Context,
    identity: RunArgument,
    timeout: Annotated[
        str | None,
        typer.Option(help="How long to wait, such as 2h. By default, there is no limit."),
    ] = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Wait for a run of a job or workflow. Exits with code 1 unless it succeeds in time."""
    seconds = wait_seconds(timeout)
    with connected(context) as client:
        run = latest_state(client, client.executions.read(identity), seconds)
    show(run, output, [f"{run['id']} {run['status']}"])
    exit_unless_successful(context, run)


@app.command()
def cancel(
    context: typer.Context,
    identities: Annotated[list[str], typer.Argument(metavar="RUN...", help="IDs of the runs.")],
) -> None:
    """Cancel runs that have not finished."""
    with connected(context) as client:
        for_each(identities, lambda run: f"{run} {client.executions.cancel(run)['status']}")


@app.command("mark-done")
def mark_done(
    context: typer.Context,
    identity: RunArgument,
    note: Annotated[str, typer.Option(help="Why the run is done, for the audit log.")],
) -> None:
    """Mark a failed or missed run as done, so that nothing repeats it or alerts on it."""
    with connected(context) as client:
        record = client.executions.mark_done(identity, {"note": note})
    write(f"{identity} is marked as done by {record['id']}")


@app.command()
def rerun(
    context: typer.Context,
    identity: RunArgument,
    url: Url = None,
    method: Method = None,
    headers: Headers = None,
    body: Body = None,
    timeout: Timeout = None,
    assignments: Options = None,
    dry_run: DryRun = False,
) -> None:
    """Repeat a run with its fire time and inputs, optionally with a changed request."""
    with connected(context) as client:
        change = change_of(url, method, headers, body, timeout, assignments)
        job = client.executions.read(identity)["job_id"]
        data = client.jobs.replay_execution(job, identity, replay_request(change), dry_run=dry_run)
    write(data["message"])
    if dry_run:
        for line in difference_lines(data["differences"]):
            write(line)
