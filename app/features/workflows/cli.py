"""The `chronosctl workflow` commands, which run and inspect workflows."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final, cast

import typer

from app.cli.documents import read_documents
from app.cli.listing import Listing, list_command, pages_by_offset
from app.cli.options import Wait
from app.cli.output import Output, OutputOption, rows, show
from app.cli.parameter_marks import names_resource
from app.cli.run_inputs import inputs_of
from app.cli.session import connected
from app.cli.times import ANY_TIME, DEADLINE, local_time, with_local_times
from app.cli.waiting import exit_unless_successful, latest_state, wait_seconds
from app.client.actors import done_by
from app.client.errors import Unreachable
from engine.core.failure_text import failure_text

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Run and inspect workflows: jobs made of steps that depend on each other.",
    no_args_is_help=True,
)

WORKFLOWS: Final = ("namespace", "name", "schedule", "enabled", "health", "last_status", "next_run")
RUNS: Final = ("id", "status", "trigger", "scheduled_time", "ended_at", "error")
PLAN_COLUMNS: Final = ("step", "begins", "ends", "usual_ms", "spare_ms", "critical")
STEPS: Final = ("step", "status", "started_at", "ended_at", "items", "execution_id", "error")
WORKERS: Final = ("step", "worker", "status", "execution_id", "error")

Ref = Annotated[
    str,
    typer.Argument(
        metavar="WORKFLOW",
        help="The workflow, by name, namespace/name or ID.",
        callback=names_resource,
    ),
]
Run = Annotated[str, typer.Argument(metavar="RUN", help="ID of the workflow run.")]
Step = Annotated[str, typer.Argument(metavar="STEP", help="ID of the step.")]
Inputs = Annotated[
    list[str] | None,
    typer.Option(
        "--input",
        "-i",
        metavar="NAME=VALUE",
        help="Input value for the workflow run. Can be repeated.",
    ),
]
Reason = Annotated[str, typer.Option("--note", help="The reason, for the audit log.")]
Force = Annotated[bool, typer.Option("--force", help="Resume even if that may repeat work.")]
Note = Annotated[str, typer.Option(help="Comment to store with the approval or rejection.")]
From = Annotated[
    list[str] | None,
    typer.Option(
        "--from", metavar="STEP", help="Step to resume from. Defaults to the steps that failed."
    ),
]
Reuse = Annotated[
    list[str] | None,
    typer.Option(metavar="STEP", help="Step to reuse although it has changed. Can be repeated."),
]


@app.command("list")
@list_command(limit=100)
def list_workflows(
    listing: Listing,
    namespace: Annotated[
        str, typer.Option("--namespace", "-n", help="Only workflows in this namespace.")
    ] = "",
) -> None:
    """List workflows."""
    fetch = partial(listing.client.workflows.list, namespace=namespace or None)
    listing.show(pages_by_offset(fetch, listing.page_size), "workflows", WORKFLOWS)


@app.command()
def plan(
    context: typer.Context,
    ref: Annotated[
        str,
        typer.Argument(
            metavar="[WORKFLOW]",
            help="The workflow, by name, namespace/name or ID. Alternatively, give a file with -f.",
            callback=names_resource,
        ),
    ] = "",
    file: Annotated[
        Path | None, typer.Option("--file", "-f", help="File that contains the workflow to plan.")
    ] = None,
    begins: Annotated[
        str,
        typer.Option(help="Start of the run. Defaults to the next fire time, or now.", **ANY_TIME),
    ] = "",
    by: Annotated[
        str,
        typer.Option(
            help="The deadline. A time of day, such as 06:00, is in the workflow's time zone.",
            **DEADLINE,
        ),
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Predict a workflow's step times, its critical path and how to meet a deadline."""
    if bool(ref) == (file is not None):
        raise typer.BadParameter(
            "give either the name of a workflow or a file with -f, but not both"
        )
    with connected(context) as client:
        document = read_documents(file, "workflow")[0] if file else client.workflows.read(ref)
        planned = client.workflows.plan(
            cast("types.WorkflowDocument", document), begins=begins, by=by
        )
    steps = [
        {"step": name, **timing, "critical": "yes" if timing["critical"] else ""}
        for name, timing in planned["steps"].items()
    ]
    summary = [
        f"{local_time(planned['begins'])} to {local_time(planned['ends'])}",
        *map(with_local_times, done_by(planned)),
    ]
    summary += [f"warning: {warning}" for warning in planned.get("warnings", ())]
    show(planned, output, [*summary, *rows(steps, PLAN_COLUMNS)])


@app.command()
def run(
    context: typer.Context,
    ref: Ref,
    inputs: Inputs = None,
    wait: Wait = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Run a workflow now. With --wait, exits with code 1 unless the run succeeds in time."""
    seconds = wait_seconds(wait)
    with connected(context) as client:
        values = inputs_of(inputs, lambda: client.workflows.read(ref))
        started = client.workflows.trigger(ref, {"inputs": values})
        _report_start(context, client, ref, started, seconds, output)


def _report_start(
    context: typer.Context,
    client: ApiClient,
    ref: str,
    run: types.WorkflowRun,
    wait_s: float | None,
    output: Output,
) -> None:
    """Print a new workflow run, after waiting for it unless `wait_s` is None."""
    if wait_s is not None:
        state = latest_state(client, run, wait_s)
        with suppress(Unreachable):  # the wait may have ended during an outage
            run = client.workflows.read_run(ref, run["id"])
        run = cast("types.WorkflowRun", {**run, "status": state["status"]})
    show(run, output, [f"{run['id']} {run['status']}"])
    if wait_s is not None:
        exit_unless_successful(context, run)


@app.command()
@list_command(limit=20, name="id")
def runs(listing: Listing, ref: Ref) -> None:
    """List the runs of a workflow, newest first."""
    listing.show(listing.client.workflows.list_runs(ref, limit=listing.page_size), "runs", RUNS)


@app.command()
def status(
    context: typer.Context,
    ref: Ref,
    run: Annotated[
        str,
        typer.Argument(metavar="[RUN]", help="ID of the workflow run. Defaults to the latest."),
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Show the state of each step of a workflow run."""
    with connected(context) as client:
        if not run:
            latest = client.workflows.list_runs(ref, limit=1).first()["runs"]
            if not latest:
                show([], output, ["it has not run yet"])
                return
            run = latest[0]["id"]
        data = client.workflows.read_run(ref, run)
    _show(data, output)


@app.command()
def cancel(context: typer.Context, ref: Ref, run: Run, output: OutputOption = Output.TABLE) -> None:
    """Cancel a workflow run. Its cleanup steps still run if it has a cleanup_timeout."""
    with connected(context) as client:
        data = client.workflows.cancel_run(ref, run)
    _show(data, output)


@app.command()
def resume(
    context: typer.Context,
    ref: Ref,
    run: Run,
    steps: From = None,
    reuse: Reuse = None,
    inputs: Inputs = None,
    force: Force = False,
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="Only list the steps that would run or be reused.")
    ] = False,
    wait: Wait = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Resume a workflow run. Failed, undone and changed steps run again, with those after them."""
    seconds = wait_seconds(wait)
    with connected(context) as client:
        values = inputs_of(inputs, lambda: client.workflows.read(ref))
        request: types.Restart = {
            "from": steps or [],
            "inputs": values,
            "force": force,
            "reuse": reuse or [],
        }
        if dry_run:
            _show_preview(client.workflows.preview_resume(ref, run, request), output)
        else:
            started = client.workflows.restart_run(ref, run, request)
            _report_start(context, client, ref, started, seconds, output)


def _show_preview(preview: types.ResumePreview, output: Output) -> None:
    risks = [f"needs --force: {risk}" for risk in preview["risks"]]
    show(preview, output, [*rows(preview["steps"], ("step", "action", "reason")), *risks])


@app.command()
def approve(
    context: typer.Context,
    ref: Ref,
    run: Run,
    step: Step,
    note: Note = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Approve a workflow step that is waiting for approval, so that the run continues."""
    with connected(context) as client:
        data = client.workflows.approve_step(ref, run, step, {"note": note})
    _show(data, output)


@app.command()
def reject(
    context: typer.Context,
    ref: Ref,
    run: Run,
    step: Step,
    note: Note = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Reject a workflow step that is waiting for approval, which makes the step fail."""
    with connected(context) as client:
        data = client.workflows.reject_step(ref, run, step, {"note": note})
    _show(data, output)


@app.command("mark-done")
def mark_done(
    context: typer.Context,
    ref: Ref,
    run: Run,
    step: Step,
    note: Reason,
    step_output: Annotated[
        str, typer.Option(help="The output that later steps read, as JSON or text.")
    ] = "",
    steps: From = None,
    reuse: Reuse = None,
    force: Force = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Mark a workflow step as done and continue the run. A finished run is resumed."""
    from engine.model.workflows.step_output import parse_output, text_output

    value = parse_output(text_output(step_output))
    with connected(context) as client:
        request: types.StepDone = {
            "note": note,
            "output": value,
            "from": steps or [],
            "reuse": reuse or [],
            "force": force,
        }
        data = client.workflows.mark_step_done(ref, run, step, request)
    _show(data, output)


@app.command()
def skip(
    context: typer.Context,
    ref: Ref,
    run: Run,
    step: Step,
    note: Reason,
    steps: From = None,
    reuse: Reuse = None,
    force: Force = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Skip a workflow step and continue with the steps after it. A finished run is resumed."""
    with connected(context) as client:
        request: types.StepSkip = {
            "note": note,
            "from": steps or [],
            "reuse": reuse or [],
            "force": force,
        }
        data = client.workflows.skip_step(ref, run, step, request)
    _show(data, output)


def _show(run: types.WorkflowRun, output: Output) -> None:
    steps = [
        {"step": name, **state, "items": _counts(state.get("items"))}
        for name, state in run["node_states"].items()
    ]
    headline = f"{run['id']} {run['status']}" + (f": {failure_text(run)}" if run["error"] else "")
    notes = [
        f"resumed as {resume['id']}: {resume['status']}" for resume in run.get("resumed_as", ())
    ]
    notes += [f"note on {step['step']}: {step['note']}" for step in steps if step.get("note")]
    if run.get("cleaning_up"):
        notes.append(f"cleaning up: {run['cleaning_up']}")
    lines = [headline, *notes, *rows(steps, STEPS)]
    results = [
        {"step": name, **row}
        for name, state in run["node_states"].items()
        for row in state.get("workers", ())
    ]
    if results:
        lines += ["", *rows(results, WORKERS)]
    show(run, output, lines)


def _counts(items: types.ItemCounts | None) -> str:
    """Format how many entries of a fan-out step have succeeded."""
    return f"{items['succeeded']} of {items['total']}" if items else ""
