"""Chooses the view of runs that shows an anomaly, and marks the anomaly in it."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime, timedelta
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from analytics.charts.clock import chart_clock_for
from analytics.reports.document import Annotation
from app.console.widgets.time_range import TimeRange
from app.console.widgets.view_chart import PeriodView
from engine.model.run_view import RunView, measure_named

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RUNS_AROUND: Final = 30
MARGIN_MIN, MARGIN_MAX = timedelta(hours=1), timedelta(days=730)
JOBS_MAX: Final = 100
"""The most jobs that a view can name. A larger group is shown with its whole namespace."""


def anomaly_view(
    anomaly: types.Finding, run_times: Sequence[str], now: datetime, zone: str, ended_at: str | None
) -> tuple[PeriodView, Annotation]:
    """Return the view of an anomaly and the time around it, and the anomaly's mark in that view.

    `run_times` are those of any consecutive runs of the job, which show how often it runs.
    `ended_at` is when the anomaly's own run ended, which is long after it was due in a backfill.
    """
    view, (first, last) = _view(anomaly), _extent(anomaly)
    last = max(last, datetime.fromisoformat(ended_at or anomaly["last_at"]))
    gaps = sorted(b - a for a, b in pairwise(map(datetime.fromisoformat, run_times)))
    around = RUNS_AROUND * gaps[len(gaps) // 2] if gaps else MARGIN_MIN
    margin = min(max((last - first) / 2, around, MARGIN_MIN), MARGIN_MAX)
    if view.by == "hour":  # other days would dilute the rate, and the evidence has the job's zone
        margin, zone = timedelta(hours=12), anomaly.get("timezone") or "UTC"
    start, end = first - margin, min(last + margin, max(last + timedelta(seconds=1), now))
    clock = chart_clock_for((start.isoformat(), end.isoformat()), zone)
    mark = Annotation(
        "anomaly",
        anomaly["id"],
        anomaly["evidence"],
        clock.position(first.isoformat()),
        clock.position(last.isoformat()),
        *_expected(anomaly, view),
    )
    return PeriodView(view, TimeRange(start, end, is_live=end == now, zone=zone)), mark


def failures_by_hour(job_id: str) -> RunView:
    """Return the view of a job's failure rate by hour of the day."""
    return RunView(kind="bars", jobs=[job_id], measure="failure_rate", by="hour")


def _view(anomaly: types.Finding) -> RunView:
    jobs = sorted({anomaly["job_id"], *(member["job_id"] for member in anomaly.get("members", ()))})
    # A scheduler gap, like an outage that an earlier release recorded, does not list its jobs.
    is_unlisted = anomaly["unit"] == "jobs" and len(jobs) == 1 and not anomaly.get("group_id")
    by = "job" if is_unlisted or len(jobs) > 1 else ""
    if anomaly["detector"] == "failing_hour" and not by:
        return failures_by_hour(anomaly["job_id"])
    tallies = {"failures": "failures" if by else "failure_rate", "cadence": "runs"}
    measure = tallies.get(anomaly["signal"]) or measure_named(anomaly.get("metric", ""))
    if is_unlisted or len(jobs) > JOBS_MAX:
        return RunView(namespace=anomaly["namespace"], measure=measure, by=by)
    return RunView(jobs=jobs, measure=measure, by=by)


def _extent(anomaly: types.Finding) -> tuple[datetime, datetime]:
    """Return when an anomaly began and ended. Its own times are those at which runs were due."""
    first, last = map(datetime.fromisoformat, (anomaly["first_at"], anomaly["last_at"]))
    if anomaly["detector"] == "cadence":  # a gap is dated by the run after it
        first -= timedelta(seconds=anomaly["value"])
    elif (anomaly["signal"], anomaly["unit"]) == ("duration", "ms"):  # a run is drawn at its end
        last += timedelta(milliseconds=max(0, anomaly["value"]))
    return first, last


def _expected(anomaly: types.Finding, view: RunView) -> tuple[float | None, float | None]:
    """Return the expected range in the view's unit, unless the detector measures something else."""
    measured = anomaly["signal"], anomaly["unit"]
    is_drawn = anomaly.get("metric") or measured in (("duration", "ms"), ("failures", "share"))
    factor = 1000 if anomaly["unit"] == "s" else 1
    return (
        (anomaly["low"] * factor, anomaly["high"] * factor)
        if is_drawn and not view.by
        else (None, None)
    )
