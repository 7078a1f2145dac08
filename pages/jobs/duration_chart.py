"""Charts a job's latest runs. Unlike a view of the history, it includes unfinished ones."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from analytics.charts.clock import chart_clock_for
from analytics.charts.colors import GREY, STATUS_COLOR
from analytics.reports.document import Chart, Dots
from pages.executions.run_table import duration_ns, status_label

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def duration_chart(
    runs: Sequence[types.Execution], zone: str
) -> tuple[Chart, list[list[types.Execution]]]:
    """Return a chart with a layer of dots for each status, and the runs of each layer."""
    times = sorted(datetime.fromisoformat(_time_of(run)) for run in runs)
    margin = max((times[-1] - times[0]) / 50, timedelta(seconds=5))
    ends = (times[0] - margin).isoformat(), (times[-1] + margin).isoformat()
    clock = chart_clock_for(ends, zone)
    layers = {
        status: [run for run in runs if status_label(run) == status]
        for status in sorted({*map(status_label, runs)}, reverse=True)  # failures over successes
    }
    chart = Chart(
        title="Duration",
        shape="points",
        unit="ms",
        axis="time",
        x_title=clock.title,
        x_range=(*map(clock.position, ends),),
        labels=(),
        series={},
        tones=(),
        dots=tuple(
            Dots(
                status,
                STATUS_COLOR.get(status, GREY),
                tuple(clock.position(_time_of(run)) for run in own),
                tuple((duration_ns(run) or 0) / 1e6 for run in own),
                (1,) * len(own),
            )
            for status, own in layers.items()
        ),
    )
    return chart, [*layers.values()]


def _time_of(run: types.Execution) -> str:
    return run["started_at"] or run["scheduled_time"]
