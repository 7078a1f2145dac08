"""Charts of what models expect: forecasts, planned workers and the ranges of detectors."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from analytics.charts.clock import chart_clock_for
from analytics.charts.colors import ACCENT, ANNOTATION_COLOR, GREY
from analytics.charts.parts import Json
from analytics.reports.document import Annotation, Band, Chart, Dots, Unit

_UNITS: Final[dict[str, Unit]] = {"ms": "ms", "s": "ms", "bytes": "bytes", "share": "share"}
"""The chart's unit for each unit of a detector. Any other is a plain number."""


def forecast_chart(title: str, unit: str, points: Sequence[Json], zone: str, **grey: str) -> Chart:
    """Chart a forecast with its 90% interval. `grey` names further series, and their fields."""
    clock = chart_clock_for((point["at"] for point in points), zone)

    def column(field: str) -> tuple[float | None, ...]:
        return tuple(point.get(field) for point in points)

    return Chart(
        title=title,
        shape="line",
        unit="ms" if unit == "ms" else "number",
        axis="time",
        x_title=clock.title,
        labels=tuple(clock.position(point["at"]) for point in points),
        series={name: column(field) for name, field in (grey | {"expected": "mean"}).items()},
        tones=(),
        colors=(*[GREY] * len(grey), ACCENT),
        bands=(Band("90% interval", GREY, column("low"), column("high")),),
    )


def load_chart(measure: Json, zone: str) -> Chart:
    """Chart the past hourly load, and its forecast from where the history ends."""
    last = max((point["at"] for point in measure["history"] if point["value"]), default="")
    past = [point for point in measure["history"] if point["at"] <= last]
    ahead = [point for point in measure["points"] if point["at"] > last]
    points = [*past, *ahead] or measure["history"]
    return forecast_chart(f"Load in {measure['unit']}", "number", points, zone, actual="value")


def calibration_chart(numbers: Mapping[str, Sequence[float]]) -> Chart:
    """Chart the observed against the predicted rate, with a dot for each group of runs."""
    predicted, observed, runs = (
        numbers[f"reliability_{name}"] for name in ("predicted", "observed", "runs")
    )
    return Chart(
        title="Observed against predicted rate",
        shape="line",
        unit="share",
        axis="number",
        x_title="predicted",
        x_unit="share",
        labels=("0", "1"),
        series={"accurate": (0, 1)},
        tones=(),
        colors=(GREY,),
        faint=("accurate",),
        dots=(Dots("observed", ACCENT, (*map(str, predicted),), (*observed,), (*map(int, runs),)),),
    )


def detector_chart(data: Json, title: str, zone: str) -> tuple[Chart, list[list[Json]]]:
    """Chart the runs that a detector has scored, and return the runs of each layer of dots too."""
    runs = [run for run in data["runs"] if run["value"] is not None]
    clock = chart_clock_for((run["scheduled_time"] for run in runs), zone)
    factor = 1000 if data["unit"] == "s" else 1
    is_level = data["detector"] == "lasting_change"  # its values are levels, not measurements

    def column(field: str) -> tuple[float | None, ...]:
        return tuple(None if run[field] is None else run[field] * factor for run in runs)

    def dots(name: str, color: str, own: Sequence[Json]) -> Dots:
        x = tuple(clock.position(run["scheduled_time"]) for run in own)
        y = tuple(factor * ((is_level and run.get("measured")) or run["value"]) for run in own)
        return Dots(name, color, x, y, (1,) * len(own))

    usual, unusual = ([run for run in runs if run["flagged"] == flag] for flag in (False, True))
    edits = {edit["version"]: clock.position(edit["scheduled_time"]) for edit in data["deploys"]}
    chart = Chart(
        title=title,
        shape="line",
        unit=_UNITS.get(data["unit"], "exact"),
        axis="time",
        x_title=clock.title,
        labels=tuple(clock.position(run["scheduled_time"]) for run in runs),
        series={"level": column("value")} if is_level else {"expected": column("expected")},
        tones=("calm",),
        bands=(Band("expected range", GREY, column("low"), column("high")),),
        dots=(dots("usual", GREY, usual), dots("unusual", ANNOTATION_COLOR["anomaly"], unusual)),
        annotations=tuple(
            Annotation("edit", data["job_id"], f"version {version}", at, at)
            for version, at in edits.items()
        ),
    )
    return chart, [usual, unusual]
