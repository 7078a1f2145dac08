"""The `chronosctl insight accuracy` command."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.output import Output, OutputOption, show, table_of
from app.cli.parameter_marks import names_job
from app.cli.session import connected

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

ROWS_MAX: Final = 24


def accuracy(
    context: typer.Context,
    job: Annotated[
        str | None,
        typer.Argument(
            help="The job, by ID or as namespace/name. Defaults to the cluster's load.",
            callback=names_job,
        ),
    ] = None,
    days: Annotated[int, typer.Option(min=1, max=28, help="Number of days to compare.")] = 14,
    output: OutputOption = Output.TABLE,
) -> None:
    """Compare past forecasts of the load, or of a JOB's durations, with what happened."""
    with connected(context) as client:
        if job is None:
            result = client.forecasts.load_accuracy(days=days)
        else:
            result = client.jobs.accuracy(job, days=days)
    show(result, output, _lines(result))


def _lines(result: types.ForecastAccuracy) -> list[str]:
    if result["coverage"] is None or result["mean_error"] is None:
        return ["no past forecasts: there was not enough history before these days"]
    is_duration = result["kind"] == "duration"
    size, unit = (1000.0, "seconds per run") if is_duration else (1.0, result["unit"])
    table = [
        [
            point["at"],
            *(
                f"{value / size:.1f}"
                for value in (point["actual"], point["mean"], point["low"], point["high"])
            ),
        ]
        for point in result["points"][-ROWS_MAX:]
    ]
    return [
        f"{unit}: the 90% interval contained {result['coverage']:.0%} of {result['tested']} "
        f"values, and the mean error was {result['mean_error'] / size:.1f}",
        f"the forecasts are {result['method']}",
        "",
        *table_of([["AT", "ACTUAL", "EXPECTED", "LOW", "HIGH"], *table]),
    ]
