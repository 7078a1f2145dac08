"""The `chronosctl run` commands, which inspect, cancel and repeat runs."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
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
from app.cli.listing import Listing, list_command
from app.cli.options import RunArgument, RunsInNamespace, RunsOfJob
from app.cli.output import Output, OutputOption, duration_words, fields, rows, show, write
from app.cli.session import REFUSED, connected, for_each, print_notice, refuse
from app.cli.times import TIME
from app.cli.waiting import exit_unless_successful, latest_state, wait_seconds
from app.client.run_summary import answer_words, is_call, progress_words, runs_a_command
from app.features.executions.replay_requests import replay_request
from app.sdk.chronos_client.values import job_ref
from app.sdk.chronos_client.waiting import OPEN, wait_until

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="List runs, read their logs, and cancel or rerun them.", no_args_is_help=True
)
execution_app = typer.Typer(
    help="List, inspect, cancel and replay runs of jobs.", no_args_is_help=True
)
"""The former `execution` group. It cannot be an alias, because `run replay` has another meaning."""

COLUMNS: Final = (
    *("id", "namespace", "job_name", "status", "trigger"),
    *("scheduled_time", "took", "attempts", "node_id"),
)
FOLLOW_OUTAGE_S: Final = 300.0
"""How long `--follow` waits for a cluster that does not respond."""
_NOT_SKIPPED: Final = (*OPEN, "success", "failed", "cancelled", "unknown")
_SHOWN_SEPARATELY: Final = frozenset({"attempts_detail", "response"})

Follow = Annotated[
    bool, typer.Option("--follow", "-f", help="Keep printing output until the run ends.")
]


@app.command("list")
@execution_app.command("list")
@list_command(limit=20, name="id")
def list_executions(
    listing: Listing,
    job: RunsOfJob = None,
    status: Annotated[
        str | None, typer.Option(help="Only runs with these statuses, separated by commas.")
    ] = None,
    namespace: RunsInNamespace = None,
    since: Annotated[
        str | None, typer.Option(help="Only runs that ended or were due after this time.", **TIME)
    ] = None,
    until: Annotated[
        str | None,
        typer.Option(help="Only runs that ended or were due before this time.", **TIME),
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
    listing.show(
        pages,
        "executions",
        lambda runs: rows(
            [run | {"took": duration_words(run["duration"])} for run in runs], COLUMNS
        ),
    )


@app.command()
@execution_app.command()
def get(context: typer.Context, identity: RunArgument, output: OutputOption = Output.TABLE) -> None:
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
def logs(
    context: typer.Context,
    run: Annotated[
        str,
        typer.Argument(
            help=(
                "ID of the run, or a job as name or namespace/name, for its latest run that was "
                "not skipped."
            )
        ),
    ],
    follow: Follow = False,
) -> None:
    """Print the output of a run's command, or the response of its target.

    With --follow, exits with code 1 if the run does not succeed.
    """
    with connected(context) as client:
        identity = run if run.startswith("exe_") else _latest_run(client, run)
        chunk = client.executions.read_output(identity)
        attempt = 0  # the last one with live output
        while True:
            if chunk["text"]:
                if attempt not in (0, chunk["attempt"]):
                    print_notice(f"attempt {chunk['attempt']}:")
                if chunk["missed"]:
                    print_notice("some earlier output is no longer available")
                typer.echo(chunk["text"], nl=False)
                attempt = chunk["attempt"]
            if not follow or chunk["status"] not in OPEN:
                break
            chunk = _next_output(client, identity, chunk["next"])
        if chunk["status"] in OPEN:
            if not attempt:
                print_notice("no output yet; to wait for it, add --follow")
            return
        ended = client.executions.read(identity)
    # Only the node that runs a command has its live output, but every node has the stored part.
    if ended["response"] and (not attempt or attempt < ended["attempts"]):
        if attempt:
            print_notice(f"attempt {ended['attempts']}:")
        write(ended["response"].removesuffix("\n"))
    if ended["status"] != "success":
        cause = ended["error"] or ended["reason"]
        print_notice(f"{identity} {ended['status']}" + (f": {cause}" if cause else ""))
        if follow:
            raise typer.Exit(REFUSED)


def _next_output(client: ApiClient, identity: str, after: str) -> types.Output:
    read = partial(client.executions.read_output, identity, after=after, wait="20s")
    return wait_until(read, outage_s=FOLLOW_OUTAGE_S)


def _latest_run(client: ApiClient, ref: str) -> str:
    """Return the ID of a job's latest run that was not skipped, or exit if there is none."""
    ref = job_ref(ref)
    job = client.jobs.read(ref)
    page = client.executions.list(job_id=job["id"], status=list(_NOT_SKIPPED), limit=1).first()
    if not page["executions"]:
        refuse(f"{ref} has not run yet; to run it now: chronosctl job run {ref}")
    return page["executions"][0]["id"]


@execution_app.command()
def output(context: typer.Context, identity: RunArgument, follow: Follow = False) -> None:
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
            written = _next_output(client, identity, written["next"])
    if written["status"] in OPEN and not written["text"]:
        print_notice(
            "no output yet; live output is only available from the node that runs it: "
            f"{written['node_id'] or 'none so far'}"
        )
    if follow and written["status"] != "success":
        raise typer.Exit(REFUSED)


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
@execution_app.command()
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


@app.command("rerun")
@execution_app.command()
def replay(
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
