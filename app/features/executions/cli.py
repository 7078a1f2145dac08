"""The `chronosctl execution` commands, which inspect, cancel and replay runs."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated, Final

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
from app.cli.output import Output, OutputOption, duration_words, fields, rows, show, write
from app.cli.session import REFUSED, connected, print_notice
from app.cli.times import TIME
from app.client.run_summary import answer_words, is_call, progress_words, runs_a_command
from app.features.executions.replay_requests import replay_request

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(help="List, inspect, cancel and replay runs of jobs.", no_args_is_help=True)

COLUMNS: Final = (
    *("id", "namespace", "job_name", "status", "trigger"),
    *("scheduled_time", "took", "attempts", "node_id"),
)
OPEN: Final = ("pending", "running")
_SHOWN_SEPARATELY: Final = frozenset({"attempts_detail", "response"})

Id = Annotated[str, typer.Argument(help="ID of the run.")]


@app.command("list")
def list_executions(
    context: typer.Context,
    job: Annotated[
        str | None,
        typer.Option("--job", help="Only runs of this job, given by ID or as namespace/name."),
    ] = None,
    status: Annotated[
        str | None, typer.Option(help="Only runs with these statuses, separated by commas.")
    ] = None,
    namespace: Annotated[
        str | None, typer.Option("--namespace", "-n", help="Only runs in this namespace.")
    ] = None,
    since: Annotated[
        str | None, typer.Option(help="Only runs that ended or were due after this time.", **TIME)
    ] = None,
    until: Annotated[
        str | None,
        typer.Option(help="Only runs that ended or were due before this time.", **TIME),
    ] = None,
    limit: Annotated[
        int, typer.Option(min=1, max=1000, help="Maximum number of runs to list.")
    ] = 20,
    output: OutputOption = Output.TABLE,
) -> None:
    """List runs, newest first."""
    with connected(context) as client:
        page = client.executions.list(
            job_id=job,
            status=[status] if status else None,
            namespace=namespace,
            since=since,
            until=until,
            limit=limit,
        ).first()
    executions = page["executions"]
    table = [{**row, "took": duration_words(row["duration"])} for row in executions]
    show(executions, output, rows(table, COLUMNS))


@app.command()
def get(context: typer.Context, identity: Id, output: OutputOption = Output.TABLE) -> None:
    """Show a run with its attempts and their recorded steps."""
    with connected(context) as client:
        execution = client.executions.read(identity)
    show(execution, output, _lines(execution))


def _lines(execution: types.ExecutionDetail) -> Iterator[str]:
    plain = {key: value for key, value in execution.items() if key not in _SHOWN_SEPARATELY}
    plain["duration"] = duration_words(execution["duration"])
    plain.pop("progress", None)
    if progress := execution.get("progress"):
        ends = f", ends about {progress['ends_at']}" if progress["ends_at"] else ""
        plain["progress"] = f"{progress_words(progress)}{ends}"
    yield from fields(plain)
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


@app.command()
def output(
    context: typer.Context,
    identity: Id,
    follow: Annotated[
        bool, typer.Option("--follow", "-f", help="Keep printing output until the run ends.")
    ] = False,
) -> None:
    """Print the output of a command, even while it is still running.

    With --follow, exits with code 1 if the run does not succeed.
    """
    with connected(context) as client:
        written = client.executions.read_output(identity)
        if written["status"] not in OPEN and not written["text"]:
            typer.echo(client.executions.read(identity)["response"], nl=False)
        while True:
            typer.echo(written["text"], nl=False)
            if not follow or written["status"] not in OPEN:
                break
            written = client.executions.read_output(identity, after=written["next"], wait="20s")
    if written["status"] in OPEN and not written["text"]:
        print_notice(
            "no output yet; live output is only available from the node that runs it: "
            f"{written['node_id'] or 'none so far'}"
        )
    if follow and written["status"] != "success":
        raise typer.Exit(REFUSED)


@app.command()
def cancel(context: typer.Context, identity: Id) -> None:
    """Cancel a run that has not finished."""
    with connected(context) as client:
        execution = client.executions.cancel(identity)
    write(f"{execution['id']} {execution['status']}")


@app.command()
def replay(
    context: typer.Context,
    identity: Id,
    url: Url = None,
    method: Method = None,
    headers: Headers = None,
    body: Body = None,
    timeout: Timeout = None,
    assignments: Options = None,
    dry_run: DryRun = False,
) -> None:
    """Run the job of a finished run again, optionally with changes for this run only."""
    with connected(context) as client:
        change = change_of(url, method, headers, body, timeout, assignments)
        job = client.executions.read(identity)["job_id"]
        data = client.jobs.replay_execution(job, identity, replay_request(change), dry_run=dry_run)
    write(data["message"])
    if dry_run:
        for line in difference_lines(data["differences"]):
            write(line)
