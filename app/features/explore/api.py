"""REST routes that draw a view of runs, and compare the runs in a part of it with the others."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from functools import partial
from itertools import filterfalse
from typing import Final

import msgspec
from starlette.requests import Request

from analytics.charts.aggregation import RunSql
from analytics.charts.period import Period
from analytics.charts.spec import Rows
from analytics.charts.trends import anomaly_trends, job_trends
from analytics.charts.view_chart import view_chart
from analytics.charts.view_sql import job_conditions, recorded_since
from app.api.body import read_model
from app.api.deps import instant, services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job_id
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.explore.schemas import (
    AnomalyTrendsRequest,
    ChartRequest,
    JobTrends,
    ReportedMetrics,
    RunChart,
    SelectedRuns,
    SelectionRequest,
    Trends,
)
from app.features.explore.trend_cache import TrendCache
from app.features.sql.computed import query_context
from app.features.sql.freshness import wait_for_export
from app.features.sql.streaming import run_in_own_thread
from app.node.services import Services
from engine.core import limits
from engine.core.clock import DAY_US, MINUTE_US, rfc3339
from engine.history.retention.window import window_notice
from engine.model.run_view import RunView
from engine.timing.zones import find_zone

router = ApiRouter(prefix="/api/v1/explore", needs="execution:read", tags=["explore"])

YEARS_MAX: Final = 20
SPAN_US_MAX: Final = YEARS_MAX * 366 * DAY_US
METRICS_MAX: Final = 1_000
RECENT_RUNS: Final = 5_000
"""The names of outputs and inputs are those of this many of the latest runs that have any."""


@router.post("/chart", responses=errors(400, 404, 503), openapi_extra=json_body(ChartRequest))
async def draw_chart(request: Request) -> Reply[RunChart]:
    """Aggregate the runs of a view to the points of its chart."""
    run, view, period = await _prepare(request, await read_model(request, ChartRequest))
    drawn = await run_in_own_thread(partial(view_chart, run, view, period))
    first_us = period.previous_us if view.previous else period.since_us
    return answer(
        {
            "chart": msgspec.to_builtins(drawn.content),
            "runs": drawn.runs,
            "sql": drawn.sql,
            "since": rfc3339(period.since_us),
            "until": rfc3339(period.until_us),
            "notice": window_notice(services_of(request).history, first_us),
        }
    )


@router.post("/trends", responses=errors(400, 404, 503), openapi_extra=json_body(ChartRequest))
async def list_job_trends(request: Request) -> Reply[JobTrends]:
    """Summarize a view's measure over time for each of its `top` jobs, ranked by change."""
    run, view, period = await _prepare(request, await read_model(request, ChartRequest))
    found = await run_in_own_thread(partial(job_trends, run, view, period))
    return answer(
        {
            "trends": msgspec.to_builtins(found.trends),
            "jobs": found.jobs,
            "changed": found.changed,
            "notice": window_notice(services_of(request).history, period.since_us),
        }
    )


@router.post(
    "/anomalies", responses=errors(400, 503), openapi_extra=json_body(AnomalyTrendsRequest)
)
async def list_anomaly_trends(request: Request) -> Reply[Trends]:
    """Summarize the measure of each anomaly over time. One without a measure is left out.

    The runs of the last minute may be missing.
    """
    services, body = services_of(request), await read_model(request, AnomalyTrendsRequest)
    zone, run = find_zone(body.zone).name, partial(_run, services, None)
    await wait_for_export(request)
    compute = partial(anomaly_trends, run, now_us=services.clock.now_us() + 1, zone=zone)
    find = partial(services.context.get(TrendCache).get, services, body.ids, zone, compute)
    return answer({"trends": msgspec.to_builtins(await run_in_own_thread(find))})


@router.post("/metrics", responses=errors(400, 404, 503), openapi_extra=json_body(ChartRequest))
async def find_metrics(request: Request) -> Reply[ReportedMetrics]:
    """List up to 1,000 metrics, text outputs and inputs each of a view's jobs in its period."""
    run, view, period = await _prepare(request, await read_model(request, ChartRequest))
    rows = " AND ".join([recorded_since(period.since_us), *job_conditions(view, tags_in="jobs")])
    metrics, outputs, inputs = await run_in_own_thread(partial(_names, run, rows))
    is_metric = set(metrics).__contains__
    return answer(
        {"metrics": metrics, "outputs": [*filterfalse(is_metric, outputs)], "inputs": inputs}
    )


def _names(run: RunSql, rows: str) -> list[list[str]]:
    """Return the names of the metrics, outputs and inputs in the rows that meet a condition."""
    latest = f"ORDER BY raft_index DESC LIMIT {RECENT_RUNS}"
    sources = (
        f"run_metrics WHERE {rows}",
        "(SELECT unnest(json_keys(outputs)) AS name FROM ("  # noqa: S608  # quoted
        f"SELECT outputs FROM attempt_reports WHERE {rows} AND outputs::TEXT <> '{{}}' {latest}))",
        "(SELECT unnest(json_keys(data, '$.inputs')) AS name FROM ("  # noqa: S608  # quoted
        f"SELECT data FROM run_contexts WHERE {rows} AND contains(data, '\"inputs\"') {latest}))",
    )
    queries = (f"SELECT DISTINCT name FROM {source} ORDER BY 1" for source in sources)  # noqa: S608
    return [[name for (name,) in run(f"{query} LIMIT {METRICS_MAX}")] for query in queries]


@router.post(
    "/selection", responses=errors(400, 404, 503), openapi_extra=json_body(SelectionRequest)
)
async def compare_selection(request: Request) -> Reply[SelectedRuns]:
    """List the runs in a part of a chart, and rank how they differ from the chart's other runs."""
    body = await read_model(request, SelectionRequest)
    from app.features.explore.packages import read_packages  # these need NumPy and code archives
    from app.features.explore.selection import selected_runs

    packages = partial(read_packages, services_of(request).context, asyncio.get_running_loop())
    compare = partial(selected_runs, *await _prepare(request, body), body.selection, packages)
    return answer(await run_in_own_thread(compare))


async def _prepare(request: Request, body: ChartRequest) -> tuple[RunSql, RunView, Period]:
    """Return a function that runs SQL as the caller, the view with job IDs, and its period."""
    services, namespace = services_of(request), body.view.namespace or None
    jobs = [await find_job_id(services, ref, namespace) for ref in body.view.jobs]
    view, zone = body.view.model_copy(update={"jobs": jobs}), find_zone(body.zone).name
    await wait_for_export(request)
    until_us = instant(body.until, "until") if body.until else services.clock.now_us() + 1
    if until_us > services.clock.now_us() + SPAN_US_MAX:
        raise invalid("until", f"is more than {YEARS_MAX} years ahead", "choose another period")
    earliest_us = max(0, until_us - SPAN_US_MAX)
    if body.since:
        since_us = instant(body.since, "since")
    else:
        rows = " AND ".join(job_conditions(view)) or "true"
        sql = f"SELECT epoch_us(min(completed_at)) FROM executions WHERE {rows}"  # noqa: S608  # quoted
        ((first_us,),) = await run_in_own_thread(partial(_run, services, None, sql))
        since_us = min(first_us or until_us, until_us) - MINUTE_US
    if not earliest_us <= since_us < until_us:
        raise invalid(
            "since", f"is not within the {YEARS_MAX} years before until", "choose another period"
        )
    period = Period(since_us, until_us, zone)
    return partial(_run, services, period), view, period


def _run(services: Services, period: Period | None, sql: str) -> Rows:
    context = query_context(services, {}, period.cost_days if period else None)
    context = replace(context, is_report=True, is_trusted=True, is_parallel=True)
    return services.sandbox.query(sql, limits.SQL_ROWS.maximum, context=context).rows or []
