"""REST route for a job's run statistics, which are updated as runs are recorded."""

from __future__ import annotations

from functools import cache, partial
from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.charts.units import metric_unit
from analytics.models.runs import Runs
from analytics.stats.job import describe_drift, job_statistics, moments_of
from analytics.stats.moments import Moments
from analytics.stats.trend import Trend
from app.api.deps import confirm_read, instant, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.jobs.statistics_schemas import (
    Drift,
    JobStatistics,
    MetricHistories,
    MetricSummary,
    Summary,
    WeekHour,
)
from app.node.services import Services
from engine.core.clock import FOREVER_US, rfc3339
from engine.core.ids import Instant
from engine.history.queries.results import results_of
from engine.history.queries.work import read_work
from engine.history.readable import Ended
from engine.history.retention.window import window_notice
from engine.history.storage.profile import HourOfWeek, SampleMoments
from engine.model.jobs.job import Job
from engine.model.workflows.workflow import workflow_id

PERIODS_MAX: Final = 10_000
"""The summaries of metrics cover a job's latest periods, which is a year of hours."""
router = ApiRouter(
    prefix="/api/v1", needs="execution:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)

LATEST_RUNS: Final = 500
Since = Annotated[str | None, Query(description="Only runs that ended since this time (RFC 3339).")]
Until = Annotated[
    str | None, Query(description="Only runs that ended before this time (RFC 3339).")
]


@router.get("/jobs/{ref:jobref}/statistics", responses=errors(400, 404))
async def read_statistics(
    request: Request, ref: str, since: Since = None, until: Until = None
) -> Reply[JobStatistics]:
    """Show statistics of a job's runs: totals, by hour of the week, and trend."""
    services = services_of(request)
    ended = _period(since, until)
    job = find_job(services, ref)
    document = await run_in_threadpool(_statistics, services, job, ended)
    document["notice"] = window_notice(services.history, ended.ended_since or 0)
    return fetched(request, document)


@router.get("/jobs/{ref:jobref}/metrics", responses=errors(400, 404))
async def list_job_metrics(
    request: Request,
    ref: str,
    since: Since = None,
    until: Until = None,
    runs: Annotated[int, Query(ge=1, le=LATEST_RUNS, description="Values of each metric.")] = 50,
) -> Reply[MetricHistories]:
    """List a job's metrics, CPU time and peak memory, each with a summary and its latest values."""
    services = services_of(request)
    job, ended = find_job(services, ref), _period(since, until)
    metrics = await run_in_threadpool(_metrics, services, job, ended, runs)
    return fetched(request, {"metrics": metrics})


def _period(since: str | None, until: str | None) -> Ended:
    return Ended(
        instant(since, "since") if since else None, instant(until, "until") if until else None
    )


def _current_runs(services: Services, job: Job, owner: Job, ended: Ended) -> list[str]:
    """Return the runs of a job or step that belong to the results of `owner`'s periods."""
    period = {owner.id: (0, FOREVER_US)}
    works = read_work(services.history, period, whole=period, with_steps=True, most=PERIODS_MAX)
    results = results_of(services.history, owner, works)
    if job.id == owner.id:
        return [*{result.run for result in results.values()}]

    def position_of(fire_us: Instant) -> int:
        return owner.dates.position_of(fire_us, services.view.original_time(owner, fire_us))

    with_result = {position_of(work.fire_us) for work in works if work.key in results}
    latest = {
        (position_of(fire_us), item): run_id
        for run_id, fire_us, item in services.queries.measured_runs(job.id, ended.ended_since)
    }
    return [run_id for (position, _), run_id in latest.items() if position in with_result]


def _date_of(services: Services, job: Job, fire_us: Instant) -> str:
    original_us = services.view.original_time(job, fire_us) if job.spec.covers else 0
    return str(job.dates.date_of(fire_us, original_us))


def _metrics(services: Services, job: Job, ended: Ended, most: int) -> list[MetricSummary]:
    owner = services.view.job(workflow_id(job.id)) or job
    current = _current_runs(services, job, owner, ended) if owner.spec.covers else None
    rows = services.queries.metric_statistics(job.id, most, ended, current)
    date_of = cache(partial(_date_of, services, job))
    return [
        {
            "name": name,
            "unit": metric_unit(name),
            "count": count,
            "min": lowest,
            "p50": p50,
            "p95": p95,
            "max": highest,
            "latest": [
                {
                    "execution_id": run_id,
                    "scheduled_time": rfc3339(at_us),
                    "value": value,
                    "date": date_of(at_us),
                    "is_repeat": is_repeat,
                    "item": item,
                }
                for at_us, run_id, value, is_repeat, item in latest
            ],
        }
        for name, count, lowest, (p50, p95), highest, latest in rows
    ]


def _statistics(services: Services, job: Job, ended: Ended) -> JobStatistics:
    queries = services.queries
    week = queries.week_profile(job.id, ended)
    table = queries.runs_of_jobs([job.id], LATEST_RUNS, ended, scheduled_only=False)
    latest = Runs.of_table(table, job.spec.timezone).only(slice(-LATEST_RUNS, None))
    durations, latenesses = queries.job_quantiles(job.id, ended)
    stats = job_statistics(week, latest)
    return {
        "job_id": job.id,
        "timezone": job.spec.timezone,
        "runs": stats.runs,
        "failed": stats.failed,
        "failure_rate": stats.failed / stats.runs if stats.runs else None,
        "duration_ms": _summary(stats.duration, durations, [hour.duration for hour in week]),
        "lateness_ms": _summary(stats.lateness, latenesses, [hour.lateness for hour in week]),
        "metrics": _metrics(services, job, ended, 1),
        "week": [_hour(hour) for hour in week],
        "failure_rates": [
            {"scheduled_time": rfc3339(at_us), "failure_rate": rate} for at_us, rate in stats.rates
        ],
        "drift": _drift(stats.drift),
        "drift_words": describe_drift(stats.drift),
    }


def _drift(drift: Trend | None) -> Drift | None:
    if drift is None:
        return None
    return {
        "ms_per_day": drift.slope,
        "low": drift.low,
        "high": drift.high,
        "p_value": drift.p_value,
        "significant": drift.is_significant,
    }


def _summary(
    moments: Moments, quantiles: list[float] | None, parts: list[SampleMoments]
) -> Summary:
    p50, p90, p95, p99 = quantiles or (None,) * 4
    return {
        "count": moments.count,
        "mean": moments.mean if moments.count else None,
        "deviation": moments.deviation if moments.count > 1 else None,
        "p50": p50,
        "p90": p90,
        "p95": p95,
        "p99": p99,
        "max": max((part.most for part in parts if part.most is not None), default=None),
    }


def _hour(hour: HourOfWeek) -> WeekHour:
    duration = moments_of(hour.duration)
    return {
        "weekday": hour.hour // 24,
        "hour": hour.hour % 24,
        "runs": hour.runs,
        "failed": hour.failed,
        "failure_rate": hour.failed / hour.runs,
        "duration_mean_ms": hour.duration.mean,
        "duration_deviation_ms": duration.deviation if duration.count > 1 else None,
        "duration_max_ms": hour.duration.most,
        "lateness_mean_ms": hour.lateness.mean,
        "lateness_max_ms": hour.lateness.most,
    }
