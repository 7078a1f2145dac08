"""API models for charts of runs."""

from __future__ import annotations

from typing import Annotated, Any, NotRequired

from pydantic import Field, FiniteFloat

from app.api.envelope import ApiModel, ResponseModel
from engine.model.run_view import RunView, Text

_Range = Annotated[list[FiniteFloat], Field(min_length=2, max_length=2)]
_Texts = Annotated[list[Text], Field(max_length=1_000)]


class ChartRequest(ApiModel):
    """A view of the runs that ended from `since` up to `until`, both in RFC 3339.

    The period defaults to all time. `zone` is the time zone of the chart's days and hours.
    """

    view: RunView = Field(default_factory=RunView)
    since: str | None = None
    until: str | None = None
    zone: str = "UTC"


class RunSelection(ApiModel):
    """A part of a chart. A run must meet all given conditions, and ranges include both ends.

    `time` is a range on the time axis, without a zone. `value` and `against` are ranges of the two
    measures. `hours` (as in 09:00) and `weeks` (as the date of a Monday) refer to a run's start.
    """

    time: Annotated[list[Text], Field(min_length=2, max_length=2)] | None = None
    value: _Range | None = None
    against: _Range | None = None
    groups: _Texts | None = None
    except_groups: _Texts | None = None
    hours: _Texts | None = None
    weeks: _Texts | None = None


class SelectionRequest(ChartRequest):
    """A view, its period, and the part of its chart that is selected."""

    selection: RunSelection


class AnomalyTrendsRequest(ApiModel):
    """Anomalies by their IDs, and the time zone of their charts."""

    ids: Annotated[list[Text], Field(max_length=100)]
    zone: str = "UTC"


class Trend(ResponseModel):
    """A job's measure over time. Times are local, and each is the start of an interval."""

    job_id: str
    job: str
    measure: str
    title: str
    unit: str
    times: list[str]
    values: list[float]
    value: float
    """The median of the values, or of the anomaly's latest ones."""
    anomaly_id: str
    """Empty if the measure has no anomaly."""
    since: str | None
    """The interval in which the anomaly began."""
    until: str | None
    """The interval in which it ended, if it is over."""
    before: float | None
    """The median of the values before it."""
    usual: list[float] | None
    """The range that holds 90% of those values."""


class Trends(ResponseModel):
    """The values of small charts."""

    trends: list[Trend]


class JobTrends(Trends):
    """The first of a view's jobs: those with an anomaly in the measure, and then the highest."""

    jobs: int
    """The number of jobs that have the measure, including those that are not listed."""
    changed: int
    """The number of those that have an anomaly in it."""
    notice: str
    """A warning if runs that the charts should cover are only in cold storage."""


class RunChart(ResponseModel):
    """The aggregated points of a view."""

    chart: dict[str, Any]
    """A chart as in a report. Its times are local, and it has no labels if there are no runs."""
    runs: int
    sql: str
    """The query for the chart's values."""
    since: str
    until: str
    notice: str
    """A warning if runs that the chart should cover are only in cold storage."""


class ReportedMetrics(ResponseModel):
    """The names of the metrics, text outputs and inputs of a view's runs, in alphabetical order."""

    metrics: list[str]
    outputs: NotRequired[list[str]]
    inputs: NotRequired[list[str]]


class SelectedRun(ResponseModel):
    """A run with its value in a chart."""

    id: str
    job: str
    status: str
    completed_at: str
    value: float
    cause: str | None


class SelectionDifference(ResponseModel):
    """A statement, and the shares of the selected and of the other runs for which it is true.

    Unless it says which jobs were selected, the others are the runs of the same jobs.
    """

    name: str
    text: str
    selected: float
    others: float
    same_runs: NotRequired[list[str]]
    """Further statements that are true for nearly the same runs."""


class SelectedRuns(ResponseModel):
    """The selected runs of a chart, and what distinguishes them from its other runs."""

    total: int
    others: int
    runs: list[SelectedRun]
    """Up to 100 of them, with the highest values first."""
    differences: list[SelectionDifference]
    """The largest first. Empty if nothing stands out."""
    sql: str
    """The query for all selected runs."""
