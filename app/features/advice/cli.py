"""The `chronosctl insight recommend` commands."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import typer

from analytics.charts.units import describe_gain
from app.cli.conventions import JOB
from app.cli.listing import Listing, list_command
from app.cli.options import JobArgument, JobsInNamespace
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.schedules import SCHEDULE, schedule_of_job
from app.cli.session import connected, print_notice
from app.client.recommendations import group_equal

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

SLOTS: Final = ("hour", "score", "success_rate", "duration_ms", "lateness_ms", "runs", "load")
MOVES: Final = ("job", "minutes", "schedule", "new_schedule", "window", "new_window")
DONE: Final = ("job", "version", "schedule", "reason")

_SLOTS_SHOWN: Final = 5


def advice(
    context: typer.Context,
    job: JobArgument,
    preview: Annotated[
        bool,
        typer.Option("--preview", help="Simulate the last 30 days with the recommended schedule."),
    ] = False,
    apply: Annotated[
        bool,
        typer.Option("--apply", help="Apply the recommendation as a new version of the job."),
    ] = False,
    part: Annotated[
        str,
        typer.Option(
            help="With --apply, the part to apply: schedule, retry, all for both, or timeout."
        ),
    ] = "all",
    dismiss: Annotated[
        str, typer.Option(metavar="PART", help="Hide the recommendation for this part of the job.")
    ] = "",
    restore: Annotated[
        str, typer.Option(metavar="PART", help="Show a dismissed recommendation again.")
    ] = "",
    note: Annotated[
        str, typer.Option(help="With --apply, a comment to store with the new job version.")
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Recommend a schedule, retry policy and timeout for a job, based on past runs."""
    if sum(map(bool, (preview, apply, dismiss, restore))) > 1:
        raise typer.BadParameter(
            "these options cannot be combined; use only one",
            param_hint="--preview or --apply"
            + (" or --dismiss or --restore" if dismiss or restore else ""),
        )
    with connected(context) as client:
        if apply:
            selected = cast(Any, part)  # the node validates it
            done = client.jobs.apply_recommendations(job, part=selected, note=note)
            summary = f"version {done['new_version']}: {done['job']['schedule']}"
            undo = f"chronosctl job rollback {done['job']['id']} {done['previous_version']}"
            show(done, output, [summary, f"undo it with: {undo}"])
        elif dismiss or restore:
            row = client.jobs.dismiss_recommendation(
                job, part=cast(Any, dismiss or restore), undo=bool(restore)
            )
            show(row, output, [f"{'dismissed' if dismiss else 'restored'}: {row['title']}"])
        elif preview:
            comparison = client.jobs.preview_recommendations(job)
            show(comparison, output, _preview_lines(comparison))
        else:
            result = client.jobs.recommendations(job)
            show(result, output, _advice_lines(result))


def _advice_lines(result: types.Recommendations) -> list[str]:
    suggested = result["suggested_schedule"] or "none"
    lines = [
        f"schedule:   {result['schedule']} ({result['timezone']}), {result['runs']} runs",
        f"suggested:  {suggested}: {result['why']}",
        f"confidence: {result['confidence']:.2f}"
        + ("" if result["backtest"] and result["backtest"]["judged"] else " in the best hour"),
        f"retries:    {result['retry']['why']}",
    ]
    if (test := result["backtest"]) and test["judged"]:
        held = "held" if test["holds"] else "did not hold"
        lines.append(
            f"back-test:  {held} on {test['judged']} later runs: time {test['time_saved']:+.1%}, "
            f"failures {test['failures_saved']:+.1%} saved"
        )
    for row in result.get("recommendations", ()):
        lines += _recommendation_lines(row)
    if done := result.get("applied"):
        lines += _applied_lines(done)
    elif ending := result.get("last_trial"):
        lines.append(f"last trial: {ending}")
    lines += [f"* {text}" for text in result["insights"]]
    return lines + rows(_rounded(result["optimal_time_slots"][:_SLOTS_SHOWN]), SLOTS)


def _recommendation_lines(row: types.RankedRecommendation) -> Iterator[str]:
    job = f"{row['namespace']}/{row['job_name']}"
    yield f"{job}, {row['part']}: {row['title']}" + (" (dismissed)" if row["dismissed"] else "")
    yield f"  {row['reason']}"
    if any(row["gain"].values()):
        yield f"  predicted: {describe_gain(row)}"
    if row["managed_in_git"] and row["change"]:
        yield f"  patch for its file in Git: {json.dumps(row['change'])}"
    elif row["schedule"] and row["schedule"]["needs_trial"]:
        yield f"  try it with: chronosctl insight recommend try {job}"
    elif row["part"] == "timeout" and row["change"]:
        yield f"  apply it with: chronosctl insight recommend job {job} --apply --part timeout"


def _entry_lines(entry: list[types.RankedRecommendation]) -> list[str]:
    if len(entry) == 1:
        return list(_recommendation_lines(entry[0]))
    jobs = ", ".join(f"{row['namespace']}/{row['job_name']}" for row in entry)
    return [f"{len(entry)} jobs, {entry[0]['part']}: {entry[0]['group']}", f"  {jobs}"]


def _applied_lines(row: types.AppliedRecommendation) -> Iterator[str]:
    yield f"{row['namespace']}/{row['job_name']}, applied: {row['reason']}"
    if row["predicted_gain"]:
        yield f"  predicted: {describe_gain(row, 'predicted_gain')}"
    measured = row["measured_gain"] and describe_gain(row, "measured_gain")
    yield f"  measured:  {measured or 'not enough runs yet'}"


@list_command(name="{namespace}/{job_name}")
def list_all(listing: Listing, namespace: JobsInNamespace = None) -> None:
    """List the recommendations for all jobs, and the results of those that were applied."""
    ranking = listing.client.list_recommendations(namespace=namespace, all_parts=True)

    def table(recommendations: list[Any]) -> list[str]:
        lines = [line for entry in group_equal(recommendations) for line in _entry_lines(entry)]
        lines += [line for row in ranking["applied"] for line in _applied_lines(row)]
        return lines or [f"no recommendations for {ranking['analyzed']} analyzed jobs"]

    listing.show(ranking, "recommendations", table, as_object=True)
    if ranking["truncated"]:
        print_notice("the list is incomplete; choose a namespace, or try again in a minute")
    if failed := ranking.get("failed"):
        print_notice(f"the analysis of {', '.join(failed)} failed; see the node's log")


def trial(
    context: typer.Context,
    job: JobArgument,
    schedule: Annotated[
        str, typer.Option(help="The schedule to try. By default, the recommended one.", **SCHEDULE)
    ] = "",
    hours: Annotated[
        str, typer.Option(help="The hours in which the moved runs may start, such as 01:00-06:00.")
    ] = "",
    runs: Annotated[int, typer.Option(help="Judge after this many runs at each time.")] = 7,
    output: OutputOption = Output.TABLE,
) -> None:
    """Try another time for half of a job's runs, then keep it if it is better or undo it."""
    with connected(context) as client:
        if schedule:
            schedule = schedule_of_job(schedule, client.jobs.read(job))
        changed = client.jobs.start_trial(job, {"schedule": schedule, "hours": hours, "runs": runs})
    follow = f"follow it with: chronosctl job canary get {job}"
    show(changed, output, [f"half of the runs now try {changed['schedule']}", follow])


def _rounded(slots: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    return [
        {
            name: round(value, 3) if isinstance(value, float) else value
            for name, value in slot.items()
        }
        for slot in slots
    ]


def _preview_lines(result: types.WhatIf) -> list[str]:
    sides = [result["today"], *([result["suggested"]] if result["suggested"] else [])]
    lines = rows(_rounded(sides), ("schedule", "fires", "failing", "turnaround_ms"))
    lines.append(
        f"{len(result['gone'])} fire times removed, {len(result['added'])} added: {result['why']}"
    )
    return lines


def balance(
    context: typer.Context,
    apply: Annotated[
        bool, typer.Option("--apply", help="Apply the proposed changes to the jobs' start times.")
    ] = False,
    job: Annotated[
        list[str] | None,
        typer.Option(
            "--job", metavar=JOB, help="With --apply, move only this job. Can be repeated."
        ),
    ] = None,
    undo: Annotated[
        str | None,
        typer.Option(help="Undo the batch of start time changes with this ID, such as bal_..."),
    ] = None,
    namespace: JobsInNamespace = None,
    switched_off: Annotated[
        bool, typer.Option("--switched-off", help="Include disabled jobs in the calculation.")
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show the busiest minutes of the coming week, and which jobs to move to spread load."""
    if apply and undo:
        raise typer.BadParameter(
            "these options cannot be combined; use only one", param_hint="--apply or --undo"
        )
    with connected(context) as client:
        if undo:
            _show_result(client.balance.undo({"batch": undo}), output)
        elif apply:
            chosen: list[types.JobToBalance] | None = [{"id": ref} for ref in job] if job else None
            done = client.balance.apply(
                {"jobs": chosen, "switched_off": switched_off, "namespace": namespace}
            )
            _show_result(done, output)
            if done["changed"]:
                print_notice(
                    f"undo it with: chronosctl insight recommend balance --undo {done['batch']}"
                )
        else:
            plan = client.balance.read(switched_off=switched_off, namespace=namespace)
            moves = [
                {**move, "job": f"{move['namespace']}/{move['job_name']}"} for move in plan["moves"]
            ]
            before, after = plan["before"], plan["after"]
            head = (
                f"busiest minute: {before['starts']} starts, {after['starts']} after "
                f"{len(moves)} moves; peak concurrent runs: {before['load']}, then "
                f"{after['load']}"
            )
            show(plan, output, [head, *(rows(moves, MOVES) if moves else [plan["why"]])])


def _show_result(done: types.BalanceDone, output: Output) -> None:
    show(done, output, rows([*done["changed"], *done["skipped"]], DONE))
    if output is Output.TABLE:
        write(f"{done['batch']}: {len(done['changed'])} changed, {len(done['skipped'])} skipped")
