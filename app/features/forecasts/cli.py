"""The `chronosctl insight forecast`, `risk`, `batch` and `model` commands."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.conventions import JOB
from app.cli.listing import Listing, list_command
from app.cli.options import JobsInNamespace
from app.cli.output import Output, OutputOption, fields, rows, show, table_of, write
from app.cli.parameter_marks import names_job
from app.cli.session import connected
from app.cli.times import FUTURE_TIME, WINDOW_START, local_time, with_local_times
from engine.core.english import abridged_list

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

models = typer.Typer(
    help="Inspect and train the models that produce forecasts and risk predictions.",
    no_args_is_help=True,
)

COLUMNS: Final = ("id", "kind", "namespace", "job_name", "version", "verdict", "why")
NAMED_MAX: Final = 5
Job = Annotated[
    str | None,
    typer.Argument(
        help="The job, by ID or as namespace/name. Defaults to all jobs.", callback=names_job
    ),
]


def forecast(
    context: typer.Context,
    job: Job = None,
    horizon: Annotated[
        str, typer.Option(help="How far ahead to forecast, such as 24h or 7d.")
    ] = "24h",
    output: OutputOption = Output.TABLE,
) -> None:
    """Forecast the load of the coming hours and, for a JOB, the duration of its next runs."""
    result: types.LoadForecast | types.JobForecast
    with connected(context) as client:
        if job is None:
            result = client.forecasts.load(horizon=horizon)
            lines = [line for measure in result["measures"] for line in _load_lines(measure)]
        else:
            result = client.jobs.forecast(job, horizon=horizon)
            lines = _load_lines(result["load"]) + _duration_lines(result)
    show(result, output, lines)


def _load_lines(measure: types.Load) -> list[str]:
    card = measure["card"]
    reason = card["why"] if card else "no model was trained yet"
    last_hour = measure["history"][-1]["at"] if measure["history"] else ""
    upcoming = [point for point in measure["points"] if point["at"] > last_hour]
    return [f"{measure['unit']}: {reason}", *_points(upcoming, 1.0), ""]


def _duration_lines(result: types.JobForecast) -> list[str]:
    card = result["duration_card"]
    reason = card["why"] if card else "no model was trained yet"
    return [f"seconds per run: {reason}", *_points(result["runs"], 1000.0)]


def _points(points: Sequence[types.ForecastPoint], unit: float) -> list[str]:
    if not points:
        return []
    lines = [
        [
            point["at"],
            *(f"{value / unit:.1f}" for value in (point["mean"], point["low"], point["high"])),
        ]
        for point in points
    ]
    return table_of([["AT", "EXPECTED", "LOW", "HIGH"], *lines])


def risk(context: typer.Context, job: Job = None, output: OutputOption = Output.TABLE) -> None:
    """Rank upcoming runs by risk, or explain a JOB's risks of failing and of being slow."""
    with connected(context) as client:
        if job is not None:
            of_job = client.jobs.risk(job)
            show(of_job, output, _risk_lines(of_job["risks"]))
            return
        page = client.list_risks().first()
    none = f"(none: no model beats its base rate; {page['silent']} make no prediction)"
    show(page, output, _risk_lines(page["risks"]) if page["risks"] else [none])


def _risk_lines(risks: Sequence[types.JobRisk]) -> list[str]:
    return table_of([["RISK", "BASE", "OF", "JOB", "NEXT RUN", "WHY"], *map(_risk_row, risks)])


def _risk_row(prediction: types.JobRisk) -> list[str]:
    has_prediction = prediction["probability"] is not None
    explanation = (
        "; ".join(reason["text"] for reason in prediction["reasons"])
        if has_prediction
        else prediction["why"]
    )
    shares = [
        f"{share:.1%}" if has_prediction else "-"
        for share in (prediction["probability"], prediction["base_rate"])
    ]
    name = f"{prediction['namespace']}/{prediction['job_name']}" + (
        "" if prediction["enabled"] else " (off)"
    )
    return [*shares, prediction["outcome"], name, prediction["next_run"] or "-", explanation]


def batch(
    context: typer.Context,
    tag: Annotated[
        list[str] | None,
        typer.Option(
            help="Only jobs with this tag, given as key:value. If repeated, all tags must match."
        ),
    ] = None,
    namespace: JobsInNamespace = None,
    job: Annotated[
        list[str] | None, typer.Option(metavar=JOB, help="Only this job. Can be repeated.")
    ] = None,
    hours: Annotated[
        str | None,
        typer.Option(
            help=(
                "Hours of the batch, such as 20:00-06:00. The current or next such period is used."
            )
        ),
    ] = None,
    timezone: Annotated[
        str | None, typer.Option(help="Time zone of --hours. Defaults to UTC.")
    ] = None,
    since: Annotated[
        str | None, typer.Option(help="Start of the period. Defaults to now.", **WINDOW_START)
    ] = None,
    until: Annotated[
        str | None,
        typer.Option(
            help="End of the period. Defaults to 12 hours after its start.", **FUTURE_TIME
        ),
    ] = None,
    by: Annotated[
        str | None,
        typer.Option(help="Show the chance of finishing by this deadline.", **FUTURE_TIME),
    ] = None,
    disabled: Annotated[
        bool, typer.Option("--disabled", help="Include disabled jobs as if they were enabled.")
    ] = False,
    all_day: Annotated[
        bool, typer.Option("--all-day", help="Include jobs that run throughout the day.")
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Forecast when the jobs that fire in a period will finish, and which finishes last."""
    with connected(context) as client:
        result = client.forecasts.batch(
            tag=tag,
            namespace=namespace,
            job=job,
            hours=hours,
            timezone=timezone,
            since=since,
            until=until,
            by=by,
            disabled=disabled,
            all_day=all_day,
        )
    lines = [f"{result['jobs']} jobs, {result['fires']} fires: {result['why']}"]
    # A batch that is over is reported with what happened, instead of with chances.
    has_finished = result.get("finished", False)
    if has_finished:
        lines += [f"finished at {local_time(result['p50'])}"]
    elif result["p50"]:
        p50, p90 = local_time(result["p50"]), local_time(result["p90"])
        lines += [f"done by {p50} in 50% of simulations, and by {p90} in 90%"]
        if earliest := result.get("p5"):
            lines += [with_local_times(f"90% interval: {earliest} to {result.get('p95')}")]
    warnings = [
        *(f"{_full_name(job)} has too few runs for a forecast" for job in result["unknown"]),
        *(f"{_full_name(job)} {job['summary']}" for job in result.get("warnings", ())),
    ]
    caveat = ", but see the warnings" if warnings else ""
    if has_finished and result["by_share"] is not None:
        deadline = f"the deadline of {local_time(result['by'])}"
        lines += [f"met {deadline}{caveat}" if result["by_share"] else f"missed {deadline}"]
    elif result["by_share"] is not None:
        lines += [f"done by {local_time(result['by'])} in {result['by_share']:.0%} of them{caveat}"]
    lines += [f"warning: {warning}" for warning in warnings]
    lines += [
        f"{entry['job_name']} ended last"
        if has_finished
        else f"{entry['job_name']} ends last in {entry['share']:.0%}"
        for entry in result["deciders"]
    ]
    lines += [
        f"{shift['job_name']}: {shift['summary']}; the forecast uses the new level"
        for shift in result.get("level_shifts", ())
    ]
    if left_out := result.get("all_day"):
        lines += [f"left out, as they run all day long: {_names(left_out)} (--all-day)"]
    if ends := result.get("ends"):
        table = [["JOB", "BEGINS", "OVER (HALF)", "OVER (9 OF 10)", "STAGE"], *map(_end_row, ends)]
        lines += ["", *table_of(table)]
    show(result, output, lines)


def _names(jobs: Sequence[types.ForecastJob]) -> str:
    return abridged_list([job["job_name"] for job in jobs], NAMED_MAX)


def _end_row(job: types.BatchJobEnd) -> list[str]:
    return [_full_name(job), job["begins"], job["p50"], job["p90"], job.get("stage", "-")]


def _full_name(job: types.ForecastJob) -> str:
    return f"{job['namespace']}/{job['job_name']}"


@models.command("list")
@list_command(limit=200, name="id", namespace_field="namespace")
def list_models(
    listing: Listing,
    kind: Annotated[
        str | None,
        typer.Option(
            help=(
                "Only models of these kinds, separated by commas: load_runs, load_busy, "
                "duration, fails, slow."
            )
        ),
    ] = None,
    verdict: Annotated[
        str | None,
        typer.Option(
            help=(
                "Only models with this backtest verdict: shown (its forecasts are used), "
                "baseline (a simple forecast is used instead), not_shown or not_enough_data."
            )
        ),
    ] = None,
    job: Annotated[
        str | None,
        typer.Option(
            "--job", metavar=JOB, help="Only models of this job, given by ID or as namespace/name."
        ),
    ] = None,
) -> None:
    """List the latest forecast model of each kind and job."""
    pages = listing.client.models.list(kind=kind, verdict=verdict, job=job, limit=listing.page_size)
    listing.show(pages, "models", COLUMNS)


@models.command("show")
def show_model(
    context: typer.Context,
    identity: Annotated[str, typer.Argument(help="ID of the forecast model.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """Show a forecast model's card: how it was tested, and its earlier versions."""
    with connected(context) as client:
        card = client.models.read(identity)
    short = {name: value for name, value in card.items() if name not in ("numbers", "versions")}
    lines = [*fields(short), "", *rows(card["versions"], ("version", "trained_at", "why"))]
    show(card, output, lines)


@models.command()
def train(context: typer.Context, job: Job = None) -> None:
    """Ask the leader to train the forecast models of a JOB, or all models, now."""
    with connected(context) as client:
        request = client.models.train({"job": job})
    requested_at = local_time(request["requested_at"])
    write(f"training requested at {requested_at}; see chronosctl insight model list")
