"""The command `chronosctl run logs`, which prints, follows and searches logs."""

from __future__ import annotations

import sys
from base64 import b64decode
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Annotated, Final, NamedTuple

import typer

from app.cli.parameter_marks import names_job
from app.cli.session import REFUSED, connected, print_notice, refuse
from app.cli.times import PAST_TIME, local_time
from app.features.logs.workflow_steps import WorkflowSteps
from app.sdk.chronos_client.errors import Forbidden, NotFound
from app.sdk.chronos_client.values import job_ref
from app.sdk.chronos_client.waiting import OPEN, wait_until
from engine.core.failure_text import failure_text

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

FOLLOW_OUTAGE_S: Final = 300.0
"""How long `--follow` waits for a cluster that does not respond."""
WAIT: Final = "20s"
PAGE_LINES: Final = 10_000
PAGE_RUNS: Final = 1_000
WORKFLOW_METHOD: Final = "STEPS"
_NOT_SKIPPED: Final = (*OPEN, "success", "failed", "cancelled", "unknown")


def logs(
    context: typer.Context,
    run: Annotated[
        str,
        typer.Argument(
            help=(
                "ID of the run, or a job as name or namespace/name, for its latest run that was "
                "not skipped."
            ),
            callback=names_job,
        ),
    ],
    follow: Annotated[
        bool, typer.Option("--follow", "-f", help="Keep printing output until the run ends.")
    ] = False,
    attempt: Annotated[
        int | None, typer.Option(min=1, help="The attempt. By default, the latest.")
    ] = None,
    tail: Annotated[
        int | None, typer.Option(min=1, help="Begin this many lines from the end.")
    ] = None,
    grep: Annotated[
        str, typer.Option(help="Only lines that match a regular expression, with their numbers.")
    ] = "",
    timestamps: Annotated[
        bool, typer.Option("--timestamps", "-t", help="Show each line's time and stream.")
    ] = False,
    since: Annotated[
        str | None,
        typer.Option(help="Take all of the job's runs since this time.", **PAST_TIME),
    ] = None,
    until: Annotated[
        str | None,
        typer.Option(help="Take all of the job's runs up to this time.", **PAST_TIME),
    ] = None,
) -> None:
    """Print the whole log of a run's command, or the response of its target.

    For a workflow, prints the logs of its steps. With --follow, exits with code 1 if the run
    does not succeed.
    """
    is_run = run.startswith("exe_")
    options = _Options(follow, attempt, tail, grep, timestamps)
    is_period = bool(since or until)
    if is_period and is_run:
        raise typer.BadParameter("needs a job, not the ID of a run", param_hint="--since")
    if is_period and (follow or attempt):
        reason = "cannot be combined with --follow or --attempt"
        raise typer.BadParameter(reason, param_hint="--since")
    if is_period and grep and tail:
        reason = "cannot be combined with --grep when searching a period"
        raise typer.BadParameter(reason, param_hint="--tail")
    with connected(context) as client:
        if is_period:
            if grep:
                _search_job(client, run, grep, since, until)
            else:
                _print_period(client, run, since, until, options)
            return
        ended, has_output = _print_run(client, run if is_run else _latest_run(client, run), options)
    if ended["status"] in OPEN:
        if not (has_output or follow):
            print_notice("no output yet; to wait for it, add --follow")
    elif ended["status"] != "success" and follow:
        raise typer.Exit(REFUSED)


class _Options(NamedTuple):
    follow: bool
    attempt: int | None
    tail: int | None
    grep: str
    timestamps: bool
    ends_line: bool = False


def _print_run(
    client: ApiClient, run_id: str, options: _Options, step: str = ""
) -> tuple[types.ExecutionDetail, bool]:
    """Print a run's logs and why it failed. Return the run, and whether anything was printed.

    `step` is the name of the workflow step that the run belongs to, if that is being printed.
    """
    printer = _Printer(client, run_id, options.follow, ends_line=options.ends_line or bool(step))
    read = partial(client.executions.read, run_id)
    run = printer.call(read)
    if run["request"] and run["request"]["method"] == WORKFLOW_METHOD:
        if options.attempt:
            print_notice("--attempt is ignored for a workflow; use it with the ID of a step's run")
        has_output = _print_steps(client, run, options._replace(attempt=None), step)
    else:
        has_output = _print_log(printer, options)
    if run["status"] in OPEN:
        run = printer.call(read)
    if run["status"] not in (*OPEN, "success"):
        cause = failure_text(run)
        print_notice(f"{step or run_id} {run['status']}" + (f": {cause}" if cause else ""))
    return run, has_output


def _print_steps(
    client: ApiClient, run: types.ExecutionDetail, options: _Options, parent: str
) -> bool:
    """Print the log of each step of a workflow run under a heading. Return whether it has any."""
    steps, has_steps = WorkflowSteps(client, run["job_id"]), False
    try:
        follows = options.follow
        for log in steps.follow(run["id"], FOLLOW_OUTAGE_S) if follows else steps.so_far(run["id"]):
            name, has_steps = f"{parent}/{log.name}" if parent else log.name, True
            typer.echo(f"==> {name}: {log.note or log.run} <==")
            try:
                if log.run:
                    _print_run(client, log.run, options, name)
            except (Forbidden, NotFound) as error:  # such as a job of another namespace
                print_notice(f"the log of {name} cannot be read: {error}")
    except NotFound as error:  # the workflow was deleted
        print_notice(f"the steps of {run['id']} cannot be listed: {error}")
    return has_steps


def _print_log(printer: _Printer, options: _Options) -> bool:
    """Print the log of a run that is not a workflow's, and return whether it had output."""
    follow, attempt, tail, grep, timestamps, _ = options
    print_log = printer.print_bytes
    if grep or timestamps:
        print_log = partial(printer.print_lines, pattern=grep, timestamps=timestamps)
    first = printer.lines(attempt=attempt, start=-(tail or 1), limit=1)
    start = first["lines"][0] if tail and first["lines"] else None
    if number := first["attempt"]:
        print_log(number, start)
    # Following a run continues with each of its retries.
    while follow and not attempt and printer.wait_for_attempt(number + 1):
        number += 1
        if number > 1:
            print_notice(f"attempt {number}:")
        print_log(number, None)
    return bool(first["size_bytes"])


class _Printer:
    """Prints the logs of one run. While it follows the run, it outlasts outages of the cluster."""

    def __init__(self, client: ApiClient, run: str, follows: bool, *, ends_line: bool):
        self._executions = client.executions
        self.run = run
        self._follows = follows
        self._ends_line = ends_line

    def call[T](self, read: Callable[[], T]) -> T:
        return wait_until(read, outage_s=FOLLOW_OUTAGE_S) if self._follows else read()

    def lines(
        self, *, attempt: int | None, start: int, limit: int, pattern: str = ""
    ) -> types.LogLines:
        read = partial(self._executions.read_log_lines, self.run, attempt=attempt)
        return self.call(partial(read, start=start, limit=limit, pattern=pattern))

    def _bytes(self, attempt: int, offset: int, *, waits: bool) -> types.LogBytes:
        read = partial(self._executions.read_log_bytes, self.run, attempt=attempt, offset=offset)
        return self.call(partial(read, wait=WAIT if waits else "0s"))

    def _may_grow(self, state: str) -> bool:
        return state == "copying" or (self._follows and state == "running")

    def wait_for_attempt(self, number: int) -> bool:
        """Wait until an attempt has begun, and return False if the run has ended without it."""
        read = partial(self._executions.read, self.run)
        run = wait_until(
            read,
            lambda run: run["status"] not in OPEN or _attempts_begun(run) >= number,
            outage_s=FOLLOW_OUTAGE_S,
        )
        return _attempts_begun(run) >= number

    def print_bytes(self, attempt: int, start: types.LogLine | None) -> None:
        """Print a log exactly as it was written."""
        offset, started_us, waits, last = start["offset"] if start else 0, 0, False, b"\n"
        while True:
            part = self._bytes(attempt, offset, waits=waits)
            if started_us and part["started_us"] not in (0, started_us):
                print_notice("the log was replaced, and is printed again from its start")
                offset, started_us = 0, 0
                continue
            if data := b64decode(part["data"]):
                sys.stdout.buffer.write(data)
                sys.stdout.buffer.flush()
                offset, started_us, last = offset + len(data), part["started_us"], data[-1:]
            waits = self._may_grow(part["state"])
            if offset >= part["size_bytes"] and not waits:
                break
        # A pipe gets the exact bytes. A terminal's prompt, or more output, needs a line of its own.
        if last != b"\n" and (part["state"] == "excerpt" or self._ends_line or sys.stdout.isatty()):
            typer.echo()
        if part["notice"]:
            print_notice(part["notice"])

    def print_lines(
        self, attempt: int, start: types.LogLine | None, *, pattern: str, timestamps: bool
    ) -> None:
        """Print a log's lines, or those that match a pattern."""
        number = start["number"] if start else 1
        while True:
            page = self.lines(attempt=attempt, start=number, limit=PAGE_LINES, pattern=pattern)
            waits = self._may_grow(page["state"]) and not page["next_start"]
            size, count = page["size_bytes"], page["line_count"]
            if waits and size and self._bytes(attempt, size - 1, waits=False)["data"][:2] != "Cg":
                count -= 1  # the last line has no newline yet
            for line in page["lines"]:
                if line["number"] <= count:
                    prefix = f"{line['at']} {line['stream']} " if timestamps else ""
                    typer.echo(f"{line['number']}:" * bool(pattern) + prefix + _text(line))
            number = page["next_start"] or max(number, count + 1)
            if waits:
                self._bytes(attempt, size, waits=True)
            elif not page["next_start"]:
                break
        if page["notice"]:
            print_notice(page["notice"])


def _attempts_begun(run: types.ExecutionDetail) -> int:
    return run["attempts"] - (run["status"] == "pending")


def _text(line: types.LogLine | types.LogMatch) -> str:
    return line["text"] + (" [the line continues]" if line["is_truncated"] else "")


def _latest_run(client: ApiClient, ref: str) -> str:
    """Return the ID of a job's latest run that was not skipped, or exit if there is none."""
    ref = job_ref(ref)
    job = client.jobs.read(ref)
    page = client.executions.list(job_id=job["id"], status=list(_NOT_SKIPPED), limit=1).first()
    if not page["executions"]:
        refuse(f"{ref} has not run yet; to run it now: chronosctl job run {ref}")
    return page["executions"][0]["id"]


def _print_period(
    client: ApiClient, ref: str, since: str | None, until: str | None, options: _Options
) -> None:
    """Print the logs of a job's runs in a period, oldest first, each under a heading."""
    job = client.jobs.read(job_ref(ref))
    newest_first = client.executions.list(
        job_id=job["id"], status=list(_NOT_SKIPPED), since=since, until=until, limit=PAGE_RUNS
    )
    runs = [(run["id"], run["scheduled_time"], run["status"]) for run in newest_first]
    for run_id, time, status in reversed(runs):
        typer.echo(f"==> {local_time(time)} {run_id} {status} <==")
        _print_run(client, run_id, options._replace(ends_line=True))
    if not runs:
        print_notice(f"{ref} did not run in that period")


def _search_job(
    client: ApiClient, job: str, pattern: str, since: str | None, until: str | None
) -> None:
    query = {"pattern": pattern, "since": since, "until": until}
    runs = found = 0
    while True:
        page: types.LogMatches = client.request(
            "GET", f"/api/v1/jobs/{job_ref(job)}/logs", params=query
        )
        for match in page["matches"]:
            time = local_time(match["scheduled_time"])
            run = f"{time} {match['execution_id']} attempt {match['attempt']}"
            typer.echo(f"{run} line {match['number']}: {_text(match)}")
        for notice in page["notices"]:
            print_notice(notice)
        runs, found = runs + page["runs_searched"], found + len(page["matches"])
        if not page["next_cursor"]:
            break
        query["cursor"] = page["next_cursor"]
    if not found:
        print_notice(f"no line matches; runs searched: {runs}")
