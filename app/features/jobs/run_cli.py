"""The `chronosctl job run` command, which starts a run now or for a date."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from app.cli.options import (
    JobArgument,
    Wait,
)
from app.cli.output import Output, OutputOption, show
from app.cli.session import connected
from app.cli.times import (
    WORK_DATE,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def trigger(
    context: typer.Context,
    ref: JobArgument,
    wait: Wait = None,
    inputs: Annotated[
        list[str] | None,
        typer.Option(
            "--input", "-i", metavar="NAME=VALUE", help="Input value for the job's request."
        ),
    ] = None,
    date: Annotated[
        str,
        typer.Option(
            help="Run this day's work, with the upstream results of that day.", **WORK_DATE
        ),
    ] = "",
    version: Annotated[
        int, typer.Option(help="The job version to run, if the job has a canary in progress.")
    ] = 0,
    output: OutputOption = Output.TABLE,
) -> None:
    """Run a job now or for a date. With --wait, exits with code 1 unless it succeeds in time."""
    from app.cli.waiting import can_poll, exit_unless_successful, latest_state, wait_seconds

    seconds = wait_seconds(wait)
    if date:
        if inputs or version:
            reason = "runs a day as it was scheduled, so it takes no --input or --version"
            raise typer.BadParameter(reason, param_hint="--date")
        _run_date(context, ref, date, output, wait_s=seconds or 0)
        return
    with connected(context) as client:
        body: types.RunInputs | None = None
        if inputs:
            from app.cli.run_inputs import inputs_of  # few runs have inputs

            body = {"inputs": inputs_of(inputs, lambda: client.jobs.read(ref))}
        polls = bool(seconds) and can_poll(client, ref)
        node_wait = None if polls else wait or None
        run = client.jobs.trigger(ref, body, wait=node_wait, version=version or None)
        if polls:
            run = latest_state(client, run, seconds)
    show(run, output, [f"{run['id']} {run['status']}"])
    if wait is not None:
        exit_unless_successful(context, run)


def _run_date(
    context: typer.Context, ref: str, date: str, output: Output, *, wait_s: float
) -> None:
    from app.cli.repairs import run_repair  # few runs have a date

    request: types.RepairRequest = {
        "selection": [{"job": ref, "at": date}],
        "which": "all",
        "needs_work": True,
    }
    with connected(context) as client:
        run_repair(client, request, output, asks=False, wait_s=wait_s)
