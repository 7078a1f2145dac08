"""Charts of the real runs behind a recommendation."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from typing import Final

import numpy as np
from msgspec import structs
from numpy.typing import NDArray

from analytics.advice.claims import Cause, Claim, Selection
from analytics.advice.job_history import DAY_S, JobHistory
from analytics.charts.colors import ANNOTATION_COLOR, GREY, STATUS_COLOR
from analytics.charts.units import milliseconds
from analytics.reports.document import Annotation, Chart, Dots
from engine.core.clock import SECOND_US
from engine.timing.zones import find_zone

_CYCLES: Final = {
    60: ("Second of the minute", ":%S"),
    3_600: ("Minute of the hour", "%M:%S"),
    DAY_S: ("Time of day", "%H:%M"),
    0: ("Date", ""),
}
"""The title and format of the x axis, by the seconds after which it repeats."""
_TOP_FACTOR: Final = 4
"""The axis ends at this multiple of a slow run, so that one outlier does not flatten the rest."""
_CELLS: Final = (100, 30)
"""The runs in each cell of a grid of this width and height are drawn as one dot."""


def claim_chart(claim: Claim) -> Chart:
    """Chart what a claim's sentence begins with: the durations of runs, or their failure rate."""
    is_about_failures = claim.effects and claim.effects[0].measure == "failures"
    return _failure_chart(claim) if is_about_failures else _duration_chart(claim)


def _failure_chart(claim: Claim) -> Chart:
    """Chart the failure rate of the affected runs and the others, by hour if that is the cause."""
    condition, (affected, rest) = claim.evidence.condition, claim.evidence.groups
    labels: tuple[str, ...] = (condition, "other runs")
    rates: list[tuple[float | None, ...]] = [
        (affected.failed / affected.runs, None),
        (None, rest.failed / rest.runs),
    ]
    x_title = "Failure rate"
    if claim.cause is Cause.HOUR:
        ((history, compared, is_affected),) = claim.evidence.selections
        hours, failed = history.times_s // 3_600, history.runs.failed
        seen = np.unique(hours[compared])
        labels = tuple(f"{hour:02.0f}:00" for hour in seen)
        rates = [
            tuple(_share(failed[compared & group & (hours == hour)]) for hour in seen)
            for group in (is_affected, ~is_affected)
        ]
        x_title = f"Failure rate by hour of the day, {history.runs.timezone}"
    return Chart(
        title="Failure rate",
        shape="bars",
        unit="share",
        labels=labels,
        series=dict(zip((condition, "other runs"), rates, strict=True)),
        tones=("bad", "calm"),
        x_title=x_title,
    )


def _share(is_counted: NDArray[np.bool_]) -> float | None:
    return float(is_counted.mean()) if len(is_counted) else None


def _duration_chart(claim: Claim) -> Chart:
    """Chart a claim's runs by time of day with the competing job, or by date for an edit."""
    history, evidence = claim.history, claim.evidence
    cycle_s = 0 if claim.cause is Cause.EDIT else _cycle_s(history)
    chart = _runs_chart(history, evidence.selections, cycle_s, evidence.condition, "other runs")
    if claim.chance_of("failures") < 1:  # the dots of runs at one time cover each other
        affected, rest = (f"{group.failed / group.runs:.0%}" for group in evidence.groups)
        note = f"{affected} failed {evidence.condition}, and {rest} otherwise. {chart.note}"
        chart = structs.replace(chart, note=note.strip())
    if claim.neighbour is None:
        return chart
    spans_us = claim.neighbour.latest_spans(history.starts_us[claim.affected] + history.usual_us)
    span_s = np.median(spans_us - history.runs.at_us[claim.affected], axis=1) / SECOND_US
    times = {time % cycle_s: time for time in history.schedule_times_s}
    seen = np.unique(history.times_s[claim.affected] % cycle_s)
    nearest = {min(times, key=lambda time: abs(time - at)) for at in seen}
    name = claim.neighbour.job.name
    marks = (
        Annotation("competing job", "", name, _label(at + span_s[0]), _label(at + span_s[1]))
        for at in sorted(nearest)
    )
    return structs.replace(chart, annotations=tuple(marks))


def move_marks(history: JobHistory, times_s: Iterable[int], shift_s: int) -> Iterator[Annotation]:
    """Yield the marks of a move for its claim's chart, each as long as a usual run."""
    cycle_s, length_s = _cycle_s(history), history.usual_us / SECOND_US
    for old in sorted({time % cycle_s for time in times_s}):
        new = old + shift_s
        yield Annotation("current time", "", "current time", _label(old), _label(old + length_s))
        yield Annotation("proposed time", "", "proposed time", _label(new), _label(new + length_s))


def limit_chart(history: JobHistory, limit_us: int) -> Chart:
    """Chart a job's runs by date, below the limit that they approach."""
    runs = history.all_runs
    every = JobHistory.of_scheduled_runs(history.job, runs)
    chart = _runs_chart(history, [Selection(every, every.is_scheduled, runs.failed)], 0, "", "runs")
    times = [at for dots in chart.dots for at in dots.x]
    series = {"limit": (limit_us / 1000,) * 2}
    return structs.replace(chart, labels=(min(times), max(times)), series=series, tones=("bad",))


def _cycle_s(history: JobHistory) -> int:
    return next((cycle for cycle in _CYCLES if history.gap_s < cycle), DAY_S)


def _runs_chart(
    history: JobHistory, selections: Iterable[Selection], cycle_s: int, *names: str
) -> Chart:
    """Draw the affected runs and the others, which have `names`, and the failed ones of both."""
    columns = [
        np.array([own.runs.at_us, own.runs.duration_ms, np.where(own.runs.failed, 2, ~hit)])[
            :, mask
        ]
        for own, mask, hit in selections
    ]
    at_us, y, layers = np.hstack(columns)
    top_ms = _TOP_FACTOR * max(np.quantile(y, 0.95), np.median(y[layers == layers.min()]))
    note = f"Runs over {milliseconds(top_ms)} are drawn at that height." if y.max() > top_ms else ""
    zone = find_zone(history.runs.timezone)
    x = np.array([at + zone.offset_at(int(at)) for at in at_us // SECOND_US])
    points = np.column_stack([x % cycle_s if cycle_s else x, np.minimum(y, top_ms)])
    cells = np.rint(points * _CELLS / np.maximum(1, np.ptp(points, axis=0)))
    colors, dots = (ANNOTATION_COLOR["competing job"], GREY, STATUS_COLOR["failed"]), []
    for layer in map(int, np.unique(layers)):
        rows = layers == layer
        _, first, counts = np.unique(cells[rows], axis=0, return_index=True, return_counts=True)
        xs, ys = points[rows][first].T.tolist()
        name = (*names, "failed")[layer]
        dots.append(Dots(name, colors[layer], (*map(_label, xs),), (*ys,), (*counts.tolist(),)))
    return Chart(
        title="Duration of runs",
        shape="line",
        unit="ms",
        axis="time",
        labels=(),
        series={},
        tones=(),
        dots=tuple(dots),
        note=note,
        x_title=f"{_CYCLES[cycle_s][0]}, {history.runs.timezone}",
        x_format=_CYCLES[cycle_s][1],
    )


def _label(local_s: float) -> str:
    return datetime.fromtimestamp(local_s, UTC).replace(tzinfo=None).isoformat()
