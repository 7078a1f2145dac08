"""The `chronosctl insight recommend plan` command."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated

import typer

from app.cli.conventions import JOB
from app.cli.options import JobsInNamespace, Yes
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import confirm, connected, print_notice
from app.features.advice.plan_calls import (
    comparison,
    git_patch,
    outcome_lines,
    request_plan,
    reversal_warning,
)

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def plan(
    context: typer.Context,
    jobs: Annotated[
        list[str] | None,
        typer.Argument(metavar=f"[{JOB}]...", help="The jobs to plan. Defaults to all."),
    ] = None,
    tag: Annotated[str, typer.Option(help="Only jobs with this tag, such as team:data.")] = "",
    namespace: JobsInNamespace = None,
    hours: Annotated[
        str, typer.Option(help="When jobs may start, as in 01:00-05:00. Defaults to their windows.")
    ] = "",
    pin: Annotated[
        list[str] | None,
        typer.Option(metavar=JOB, help="A job that must not move. Can be repeated."),
    ] = None,
    measure: Annotated[
        str, typer.Option(help="The load to plan for: jobs, cpu or memory.")
    ] = "jobs",
    peak: Annotated[
        float | None,
        typer.Option(help="Finish earliest with at most this many jobs, cores or GiB."),
    ] = None,
    include_disabled: Annotated[
        bool, typer.Option("--include-disabled", help="Also plan disabled jobs.")
    ] = False,
    reorder: Annotated[
        bool,
        typer.Option("--reorder", help="Let the plan change the order in which the jobs run."),
    ] = False,
    apply: Annotated[bool, typer.Option("--apply", help="Move the jobs.")] = False,
    yes: Yes = False,
    result: Annotated[
        str,
        typer.Option(metavar="ID", help="Show the real and the predicted peak of an applied plan."),
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Choose start times that lower the peak load of each machine or target."""
    if apply and result:
        raise typer.BadParameter("use only one of them", param_hint="--apply or --result")
    with connected(context) as client:
        if result:
            outcome = client.night.read(result)
            show(outcome, output, [*outcome_lines(outcome)])
            return
        night = request_plan(
            client,
            jobs=jobs or [],
            tag=tag,
            namespace=namespace or "",
            hours=hours,
            pinned=pin or [],
            measure=measure,
            peak=peak,
            include_disabled=include_disabled,
            **({"reorder": True} if reorder else {}),  # an older node refuses the field
        )
        reversals = [*_reversal_lines(night)]
        if apply and night["moves"] and reversals:
            for line in reversals:
                print_notice(line)
            confirm("Move these jobs anyway?", yes=yes)
        done = client.night.apply({"moves": night["moves"]}) if apply and night["moves"] else None
    show({**night, "applied": done}, output, [*_lines(night), *(() if done else reversals)])
    if done:
        print_notice(f"undo it with: chronosctl insight recommend balance --undo {done['batch']}")
    elif night["moves"]:
        print_notice("add --apply to move these jobs")
    if not night["is_feasible"]:
        raise typer.Exit(1)


def _reversal_lines(night: types.PlannedNight) -> Iterator[str]:
    if warning := reversal_warning(night):
        yield warning
        for pair in night["reversed"]:
            yield f"  {pair['job']} would no longer start after {pair['after']} has ended"


def _lines(night: types.PlannedNight) -> Iterator[str]:
    if night["moves"]:
        yield from rows(night["moves"], ("job", "current", "schedule", "timezone", "window"))
    if night["git_moves"]:
        yield from (
            "The figures assume that you set these fields in Git:",
            *git_patch(night).splitlines(),
        )
    yield from (f"{title}: {before}, then {after}" for title, before, after in comparison(night))
    yield from (f"{reason}: {', '.join(names)}" for reason, names in night["notes"].items())
    yield night["why"]
