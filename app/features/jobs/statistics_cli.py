"""The `chronosctl job statistics` and `job anomalies` commands, which describe past runs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.options import (
    JobArgument,
)
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected
from engine.core.english import SHORT_WEEKDAYS

if TYPE_CHECKING:
    pass


WEEKDAYS: Final = tuple(day.title() for day in SHORT_WEEKDAYS)
WEEK_COLUMNS: Final = (
    *("at", "runs", "failed", "duration_mean_ms", "duration_deviation_ms", "duration_max_ms"),
    *("lateness_mean_ms", "lateness_max_ms"),
)

ANOMALY_COLUMNS: Final = ("scheduled_time", "value", "expected", "low", "high", "execution_id")


def statistics(
    context: typer.Context, ref: JobArgument, output: OutputOption = Output.TABLE
) -> None:
    """Show statistics of a job's runs: totals, by hour of the week, and trend."""
    with connected(context) as client:
        data = client.jobs.read_statistics(ref)
    quantiles = [
        {"of": "duration, ms", **data["duration_ms"]},
        {"of": "lateness, ms", **data["lateness_ms"]},
    ]
    metrics = [_metric_row(metric) for metric in data.get("metrics", ())]
    columns = ("metric", "count", "latest", "min", "p50", "p95", "max")
    week = [
        {"at": f"{WEEKDAYS[hour['weekday']]} {hour['hour']:02}", **hour} for hour in data["week"]
    ]
    show(
        data,
        output,
        [
            f"{data['runs']:,} runs, {data['failed']:,} failed. {data['drift_words']}",
            "",
            *rows(quantiles, ("of", "count", "mean", "deviation", "p50", "p95", "p99", "max")),
            "",
            *([*rows(metrics, columns), ""] if metrics else ()),
            f"By hour of the week, {data['timezone']}:",
            *rows(week, WEEK_COLUMNS),
        ],
    )


def _metric_row(metric: Mapping[str, Any]) -> dict[str, Any]:
    values = {name: metric[name] for name in ("min", "p50", "p95", "max")}
    values["latest"] = metric["latest"][0]["value"]
    shown = {name: round(value) if abs(value) >= 1e5 else value for name, value in values.items()}
    return {"metric": metric["name"], "count": metric["count"], **shown}


def anomalies(
    context: typer.Context,
    ref: JobArgument,
    detector: Annotated[
        str | None,
        typer.Option(help="Anomaly detector to use. Defaults to duration_outlier."),
    ] = None,
    runs: Annotated[
        int | None, typer.Option(min=1, max=2000, help="Number of recent runs to check.")
    ] = None,
    metric: Annotated[
        str | None, typer.Option(help="Check this metric, cpu_ms or peak_memory_bytes.")
    ] = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Check a job's latest runs for anomalies, and list those outside the expected range."""
    with connected(context) as client:
        data = client.jobs.anomalies(ref, detector=detector, runs=runs, metric=metric)
    title = next(
        candidate["title"]
        for candidate in data["detectors"]
        if candidate["name"] == data["detector"]
    )
    judged = f"Detector: {data['detector']} ({title.lower()}), in {metric or data['unit']}."
    available = len(data["runs"])
    if metric and not data["enough"] and available >= data["least"]:
        reasons = "always grows, is often zero, or has too few runs (a frequent job needs 21)"
        lines = [judged, f"No range is expected: the metric {reasons}."]
    elif not data["enough"]:
        lines = [judged, f"Not enough data: {available} of {data['least']} required runs."]
    else:
        flagged = [_rounded(run) for run in data["runs"] if run["flagged"]]
        lines = [f"{data['verdict']['words']}.", judged, "", *rows(flagged, ANOMALY_COLUMNS)]
    show(data, output, lines)


def _rounded(run: Mapping[str, Any]) -> dict[str, Any]:
    return {
        key: round(value, 1) if isinstance(value, float) else value for key, value in run.items()
    }
