"""`chronosctl workflow`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Any, Final

import typer

from app.cli.assignments import patch_of
from app.cli.documents import job_ref, read_documents
from app.cli.moments import TIME
from app.cli.output import Form, Output, rows, show
from app.cli.session import connected
from app.client.done_by import done_by

app = typer.Typer(help="Steps that follow each other, and their runs.", no_args_is_help=True)

WORKFLOWS: Final = ("namespace", "name", "schedule", "enabled", "last_status", "next_run")
RUNS: Final = ("id", "status", "trigger", "scheduled_time", "ended_at", "error")
PLANNED: Final = ("step", "begins", "ends", "usual_ms", "spare_ms", "critical")
STEPS: Final = ("step", "status", "started_at", "ended_at", "items", "execution_id", "error")
WORKERS: Final = ("step", "worker", "status", "execution_id", "error")

Ref = Annotated[str, typer.Argument(metavar="WORKFLOW", help="Its name, namespace/name or id.")]
Run = Annotated[str, typer.Argument(metavar="RUN", help="The id of a run.")]
Step = Annotated[str, typer.Argument(metavar="STEP")]
Inputs = Annotated[
    list[str] | None,
    typer.Option("--input", "-i", metavar="NAME=VALUE", help="What it is given; may be repeated."),
]
Note = Annotated[str, typer.Option(help="Kept with the answer.")]


@app.command("list")
def list_workflows(
    context: typer.Context,
    namespace: Annotated[str, typer.Option("--namespace", "-n")] = "",
    limit: Annotated[int, typer.Option(min=1, max=1000)] = 100,
    output: Form = Output.TABLE,
) -> None:
    """List workflows."""
    with connected(context) as client:
        found = client.workflows(namespace=namespace or None, limit=limit)["workflows"]
    show(found, output, rows(found, WORKFLOWS))


@app.command()
def plan(
    context: typer.Context,
    ref: Annotated[str, typer.Argument(metavar="[WORKFLOW]", help="Or a file, by -f.")] = "",
    file: Annotated[Path | None, typer.Option("--file", "-f", help="Its document.")] = None,
    begins: Annotated[str, typer.Option(help="Else its next fire time, or now.", **TIME)] = "",
    by: Annotated[
        str, typer.Option(metavar="TIME", help="A deadline: 06:00 on its clock, or RFC 3339.")
    ] = "",
    output: Form = Output.TABLE,
) -> None:
    """Tell when each step will run, which path decides, and how to be done in time."""
    if bool(ref) == (file is not None):
        raise typer.BadParameter("name a workflow, or a file with -f")
    with connected(context) as client:
        document = read_documents(file, "workflow")[0] if file else client.workflow(job_ref(ref))
        found = client.plan_workflow(document, begins=begins, by=by)
    steps = [
        {"step": name, **one, "critical": "yes" if one["critical"] else ""}
        for name, one in found["steps"].items()
    ]
    told = [f"{found['begins']} to {found['ends']}", *done_by(found)]
    show(found, output, [*told, *rows(steps, PLANNED)])


@app.command()
def run(
    context: typer.Context, ref: Ref, inputs: Inputs = None, output: Form = Output.TABLE
) -> None:
    """Run a workflow now."""
    with connected(context) as client:
        data = client.run_workflow(job_ref(ref), patch_of(inputs or ()))
    show(data, output, [f"{data['id']} {data['status']}"])


@app.command()
def runs(
    context: typer.Context,
    ref: Ref,
    limit: Annotated[int, typer.Option(min=1, max=1000)] = 20,
    output: Form = Output.TABLE,
) -> None:
    """List the runs of a workflow, newest first."""
    with connected(context) as client:
        found = client.workflow_runs(job_ref(ref), limit=limit)["runs"]
    show(found, output, rows(found, RUNS))


@app.command()
def status(
    context: typer.Context,
    ref: Ref,
    run: Annotated[str, typer.Argument(metavar="[RUN]", help="By default the latest.")] = "",
    output: Form = Output.TABLE,
) -> None:
    """Show where each step of a run stands."""
    with connected(context) as client:
        if not run:
            found = client.workflow_runs(job_ref(ref), limit=1)["runs"]
            if not found:
                show([], output, ["it has not run yet"])
                return
            run = found[0]["id"]
        data = client.workflow_run(job_ref(ref), run)
    _show(data, output)


@app.command()
def cancel(context: typer.Context, ref: Ref, run: Run, output: Form = Output.TABLE) -> None:
    """Cancel a run. Its cleanup steps still run if the workflow has a cleanup_timeout."""
    with connected(context) as client:
        data = client.cancel_workflow_run(job_ref(ref), run)
    _show(data, output)


@app.command()
def restart(
    context: typer.Context,
    ref: Ref,
    run: Run,
    steps: Annotated[
        list[str] | None,
        typer.Option("--from", metavar="STEP", help="By default those that failed."),
    ] = None,
    inputs: Inputs = None,
    force: Annotated[
        bool, typer.Option("--force", help="Resume even if that may repeat work.")
    ] = False,
    output: Form = Output.TABLE,
) -> None:
    """Resume a run. Only what failed or was compensated runs again."""
    with connected(context) as client:
        given = patch_of(inputs or ())
        data = client.restart_workflow_run(job_ref(ref), run, steps, given, force=force)
    show(data, output, [f"{data['id']} {data['status']}"])


@app.command()
def approve(
    context: typer.Context,
    ref: Ref,
    run: Run,
    step: Step,
    note: Note = "",
    output: Form = Output.TABLE,
) -> None:
    """Have a run go on that waits for somebody."""
    with connected(context) as client:
        data = client.answer_step(job_ref(ref), run, step, is_approved=True, note=note)
    _show(data, output)


@app.command()
def reject(
    context: typer.Context,
    ref: Ref,
    run: Run,
    step: Step,
    note: Note = "",
    output: Form = Output.TABLE,
) -> None:
    """Have a step fail that waits for somebody."""
    with connected(context) as client:
        data = client.answer_step(job_ref(ref), run, step, is_approved=False, note=note)
    _show(data, output)


def _show(run: dict[str, Any], output: Output) -> None:
    steps = [
        {"step": name, **state, "items": _counts(state.get("items"))}
        for name, state in run["node_states"].items()
    ]
    said = f"{run['id']} {run['status']}" + (f": {run['error']}" if run["error"] else "")
    notes = [f"resumed as {other['id']}: {other['status']}" for other in run.get("resumed_as", ())]
    if run.get("cleaning_up"):
        notes.append(f"cleaning up: {run['cleaning_up']}")
    lines = [said, *notes, *rows(steps, STEPS)]
    results = [{"step": step["step"], **row} for step in steps for row in step.get("workers", ())]
    if results:
        lines += ["", *rows(results, WORKERS)]
    show(run, output, lines)


def _counts(items: dict[str, int] | None) -> str:
    """How many entries of a list are done."""
    return f"{items['succeeded']} of {items['total']}" if items else ""
