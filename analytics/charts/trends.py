"""The values of small charts: one for each job of a view, or one for each of some anomalies."""

# ruff: noqa: S608  # users' text is quoted
from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime
from math import inf
from statistics import median, quantiles
from typing import Final, NamedTuple

from analytics.charts.aggregation import STATISTICS, RunSql
from analytics.charts.bins import time_step
from analytics.charts.period import Period
from analytics.charts.view_chart import chosen_step
from analytics.charts.view_sql import job_conditions, literals, points_sql, view_measure
from engine.core.clock import DAY_US, SECOND_US
from engine.core.ids import Instant
from engine.model.parameter import quote_literal
from engine.model.run_view import RunView, measure_named

TOP_DEFAULT: Final = 16
VALUES_MAX: Final = 100
RUNS_BEFORE: Final = 50
"""An anomaly's chart begins this many runs before it, or earlier if it has lasted longer."""
LOOKBACK_US_MAX: Final = 60 * DAY_US
USUAL_VALUES_MIN: Final = 5
LATEST_VALUES: Final = 5
"""A gradual change is described by where it has arrived, which these show."""
_TALLIES: Final = {"failures": "failure_rate", "irregular": "runs"}
"""The measure that shows each type of anomaly that has no metric."""
_ANOMALIES: Final = """
SELECT id, job_id, job, type, coalesce(metric, ''), epoch_us(first_at), epoch_us(last_at), runs,
  state = 'resolved'
FROM anomalies WHERE type <> 'table' AND {rows}
  AND id NOT IN (SELECT id FROM findings WHERE detector = 'failing_hour')
ORDER BY state = 'resolved', type = 'speedup',
  list_position(['high', 'medium'], harm), score DESC, id
"""


@dataclass(slots=True, kw_only=True)
class Trend:
    """A job's measure over time. Times are local, and each is the start of an interval.

    Attributes:
        value: the median of the values, or of the anomaly's latest ones.
        since, until: the intervals in which the anomaly began and, if it is over, ended.
        before: the median of the values before the anomaly.
        usual: the range that holds 90% of those values, if there are enough.
    """

    job_id: str
    job: str
    measure: str
    title: str
    unit: str
    times: list[str] = field(default_factory=list)
    values: list[float] = field(default_factory=list)
    value: float | None = None
    anomaly_id: str = ""
    since: str | None = None
    until: str | None = None
    before: float | None = None
    usual: list[float] | None = None


class JobTrends(NamedTuple):
    """The first trends of a view, and how many of all its jobs have runs and have an anomaly."""

    trends: list[Trend]
    jobs: int
    changed: int


class _Anomaly(NamedTuple):
    id: str
    job_id: str
    job: str
    type: str
    metric: str
    first_us: Instant
    last_us: Instant
    runs: int
    is_over: bool

    @property
    def measure(self) -> str:
        return _TALLIES.get(self.type) or measure_named(self.metric)


class _Subject(NamedTuple):
    """The job and the intervals of one small chart."""

    job_id: str
    job: str
    view: RunView
    since_us: Instant
    step_s: int
    anomaly: _Anomaly | None


def job_trends(run: RunSql, view: RunView, period: Period) -> JobTrends:
    """Return the jobs whose measure has an anomaly, by harm, and then the highest others."""
    top = view.top or TOP_DEFAULT
    conditions = (
        f"harm <> 'low' AND epoch_us(last_at) >= {period.since_us}",
        f"epoch_us(first_at) < {period.until_us}",
        *job_conditions(view, tags_in="jobs"),
    )
    changed: dict[str, _Anomaly] = {}
    for anomaly in _anomalies(run, " AND ".join(conditions)):
        if anomaly.measure == view.measure:
            changed.setdefault(anomaly.job_id, anomaly)
    highest = run(
        "SELECT job_id, any_value(job), count(*) OVER () "
        f"FROM ({_points(view, period)}) WHERE job_id NOT IN {literals([*changed, ''])} "
        f"GROUP BY 1 ORDER BY {_statistic(view)} DESC, 2 LIMIT {top}"
    )
    jobs = [(anomaly.job_id, anomaly.job) for anomaly in changed.values()]
    jobs += ((job_id, name) for job_id, name, _ in highest)
    step_s = chosen_step(view, period) or _step_for(period.since_us, period)
    subjects = [
        _Subject(job_id, name, view, period.since_us, step_s, changed.get(job_id))
        for job_id, name in jobs[:top]
    ]
    others = highest[0][2] if highest else 0
    trends = _trends(run, subjects, period)
    trends.sort(key=lambda trend: -inf if trend.anomaly_id else -(trend.value or 0))
    return JobTrends(trends, len(changed) + others, len(changed))


def anomaly_trends(run: RunSql, ids: Sequence[str], now_us: Instant, zone: str) -> list[Trend]:
    """Return the trend of each anomaly that has a measure, from some time before it until now."""
    anomalies = sorted(_anomalies(run, f"id IN {literals(ids)}"), key=lambda a: ids.index(a.id))
    starts = [_start_before(anomaly) for anomaly in anomalies]
    period = Period(min([*starts, now_us - 1]), now_us, zone)
    views = [RunView.model_construct(measure=anomaly.measure) for anomaly in anomalies]
    subjects = [
        _Subject(anomaly.job_id, anomaly.job, view, start, _step_for(start, period), anomaly)
        for anomaly, view, start in zip(anomalies, views, starts, strict=True)
    ]
    return _trends(run, subjects, period)


def _anomalies(run: RunSql, rows: str) -> list[_Anomaly]:
    return [_Anomaly(*row) for row in run(_ANOMALIES.format(rows=rows))]


def _start_before(anomaly: _Anomaly) -> Instant:
    length_us = anomaly.last_us - anomaly.first_us
    gap_us = length_us // (anomaly.runs - 1) if anomaly.runs > 1 and length_us else DAY_US
    return max(0, anomaly.first_us - min(max(RUNS_BEFORE * gap_us, length_us), LOOKBACK_US_MAX))


def _step_for(since_us: Instant, period: Period) -> int:
    span_s = max(1, (period.until_us - since_us) / SECOND_US)
    # A weekly value would hide when a change began, so days are used for longer.
    return time_step(span_s, VALUES_MAX if span_s < VALUES_MAX * 86_400 else 2 * VALUES_MAX)


def _statistic(view: RunView) -> str:
    return STATISTICS[view_measure(view).statistic]


def _points(view: RunView, period: Period) -> str:
    """Return the query for a view's runs. A failed run's duration only shows how fast it failed."""
    points = points_sql(view.model_copy(update={"by": "job", "previous": False}), period)
    measure = view_measure(view)
    has_failures = measure.is_tally or view.measure in ("attempts", "cost", "lateness")
    return points if has_failures else f"{points} AND NOT is_failure"


def _trends(run: RunSql, subjects: Sequence[_Subject], period: Period) -> list[Trend]:
    """Read the values of all subjects in one query. Those without values are left out."""
    by_measure: defaultdict[str, list[int]] = defaultdict(list)
    for index, subject in enumerate(subjects):
        by_measure[subject.view.measure].append(index)
    queries = [
        _values_sql({index: subjects[index] for index in indexes}, period)
        for indexes in by_measure.values()
    ]
    rows = run(f"FROM ({' UNION ALL '.join(queries)}) ORDER BY 1") if queries else ()
    return [_trend(subjects[index], times, values, period) for index, times, values in rows]


def _values_sql(subjects: dict[int, _Subject], period: Period) -> str:
    """Return the query for the times and values of subjects that have the same measure."""
    jobs = [subject.job_id for subject in subjects.values()]
    view = next(iter(subjects.values())).view.model_copy(update={"jobs": jobs})
    since_us = min(subject.since_us for subject in subjects.values())
    windows = ", ".join(
        f"({index}, {quote_literal(subject.job_id)}, "
        f"TIMESTAMP '{period.position(subject.since_us)}', {subject.step_s})"
        for index, subject in subjects.items()
    )
    points = _points(view, period) + f" AND epoch_us(completed_at) >= {since_us}"
    return (
        "SELECT subject, list(start::VARCHAR ORDER BY start), list(middle ORDER BY start) FROM ("
        "SELECT subject, time_bucket(to_seconds(step), time) AS start,"
        f" {_statistic(view)} AS middle"
        f" FROM ({points}) JOIN (VALUES {windows}) windows(subject, job_id, since, step)"
        " USING (job_id) WHERE time >= since GROUP BY 1, 2 HAVING isfinite(middle)) GROUP BY 1"
    )


def _trend(subject: _Subject, times: list[str], values: list[float], period: Period) -> Trend:
    measure = view_measure(subject.view)
    trend = Trend(
        job_id=subject.job_id,
        job=subject.job,
        measure=subject.view.measure,
        title=measure.title,
        unit=measure.unit,
        times=[time.replace(" ", "T") for time in times],
        values=values,
        value=median(values),
    )
    if anomaly := subject.anomaly:
        first, last = (
            _interval_of(trend, period.position(instant), subject.step_s)
            for instant in (anomaly.first_us, anomaly.last_us)
        )
        trend.anomaly_id, trend.since = anomaly.id, trend.times[first]
        trend.until = trend.times[last] if anomaly.is_over else None
        during = values[first : last + 1 if anomaly.is_over else None]
        trend.value = median(during[-LATEST_VALUES:])
        trend.before = median(values[:first]) if first else None
        if first >= USUAL_VALUES_MIN:
            low, *_, high = quantiles(values[:first], n=20, method="inclusive")
            trend.usual = [low, high]
    return trend


def _interval_of(trend: Trend, due: datetime, step_s: int) -> int:
    """Return the index of the first value that can include the run that was due at a time."""
    ages_s = ((due - datetime.fromisoformat(start)).total_seconds() for start in trend.times)
    return min(sum(age_s >= step_s for age_s in ages_s), len(trend.times) - 1)
