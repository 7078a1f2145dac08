"""The `chronosctl insight recommend plan` command."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated

import typer

from app.cli.conventions import JOB
from app.cli.options import JobsInNamespace, Yes
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import confirm, connected, print_notice
from app.cli.times import TIME_OF_DAY
from app.features.advice.plan_calls import (
    DEPENDENCY_EFFECT,
    add_dependencies,
    comparison,
    git_patch,
    midnight_notice,
    outcome_lines,
    request_plan,
    reversal_warning,
    undo_plan,
)
from engine.core.english import counted

if TYPE_CHECKING:
    from app.client.api import ApiClient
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
    finish_by: Annotated[
        str, typer.Option(help="When jobs must have ended, as in 06:00.", **TIME_OF_DAY)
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
    declare: Annotated[
        bool,
        typer.Option("--add-dependencies", help="Declare the orders that the plan offers."),
    ] = False,
    undo: Annotated[str, typer.Option(metavar="ID", help="Undo an applied plan.")] = "",
    yes: Yes = False,
    result: Annotated[
        str,
        typer.Option(metavar="ID", help="Show the real and the predicted peak of an applied plan."),
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Choose start times that lower the peak load of each machine or target."""
    actions = {"--apply": apply, "--add-dependencies": declare, "--result": result, "--undo": undo}
    if len(given := [flag for flag, value in actions.items() if value]) > 1:
        raise typer.BadParameter("use only one of them", param_hint=" or ".join(given))
    with connected(context) as client:
        if undo:
            undone = undo_plan(client, undo)
            skipped = [f"skipped {job['job']}: {job['reason']}" for job in undone["skipped"]]
            show(undone, output, [f"moved {counted(len(undone['changed']), 'job')} back", *skipped])
            return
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
            reorder=reorder,
            finish_by=finish_by,
        )
        if declare:
            _declare(client, night, output, yes=yes)
            return
        reversals = [*_reversal_lines(night)]
        if apply and night["moves"] and reversals:
            for line in reversals:
                print_notice(line)
            confirm("Move these jobs anyway?", yes=yes)
        done = client.night.apply({"moves": night["moves"]}) if apply and night["moves"] else None
    show({**night, "applied": done}, output, [*_lines(night), *(() if done else reversals)])
    if done:
        print_notice(f"undo it with: chronosctl insight recommend plan --undo {done['batch']}")
    elif night["moves"]:
        print_notice("add --apply to move these jobs")
    if night.get("dependencies") and not done:
        print_notice("add --add-dependencies to declare these orders, before you apply the plan")
    if not night["is_feasible"]:
        raise typer.Exit(1)


def _declare(client: ApiClient, night: types.PlannedNight, output: Output, *, yes: bool) -> None:
    if offers := night.get("dependencies", []):
        for line in _offer_lines(night):
            print_notice(line)
        confirm(f"{DEPENDENCY_EFFECT} Continue?", yes=yes)
    summary = f"added a dependency to {counted(add_dependencies(client, offers), 'job')}"
    if not offers:
        summary += "; none is offered for jobs that a plan has moved, so set their dependencies"
    show({"dependencies": offers}, output, [summary])


def _offer_lines(night: types.PlannedNight) -> Iterator[str]:
    if offers := night.get("dependencies"):
        yield "Only their start times keep these jobs in order:"
        yield from (f"  {offer['job']} starts after {offer['after']}" for offer in offers)


def _reversal_lines(night: types.PlannedNight) -> Iterator[str]:
    if warning := reversal_warning(night):
        yield warning
        for pair in night["reversed"]:
            yield f"  {pair['job']} would no longer start after {pair['after']} has ended"


def _lines(night: types.PlannedNight) -> Iterator[str]:
    if night["moves"]:
        yield from rows(night["moves"], ("job", "current", "schedule", "timezone", "window"))
    if notice := midnight_notice(night):
        yield notice
    if night["git_moves"]:
        yield from (
            "The figures assume that you set these fields in Git:",
            *git_patch(night).splitlines(),
        )
    yield from (f"{title}: {before}, then {after}" for title, before, after in comparison(night))
    yield from (f"{reason}: {', '.join(names)}" for reason, names in night["notes"].items())
    yield from _offer_lines(night)
    yield night["why"]
