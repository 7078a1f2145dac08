"""The REST route that exports the result of an SQL query as a report."""

from __future__ import annotations

from functools import partial
from typing import Final

from msgspec import structs
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from analytics.charts.query_chart import query_charts
from analytics.reports.query import QueryResult, query_report
from app.api.body import read_model
from app.api.deps import services_of
from app.api.envelope import documents, json_body
from app.api.problems import invalid
from app.api.routing import ApiRouter
from app.features.reports.api import report_file
from app.features.reports.wiring import reporter
from app.features.sql.chart_api import run_for_chart
from app.features.sql.computed import query_context
from app.features.sql.freshness import wait_for_export
from app.features.sql.report_limits import REPORT_ROWS_MAX
from app.features.sql.schemas import SqlReportRequest
from app.features.sql.sql_query import notice_of, parse_sql_query
from app.features.sql.streaming import run_in_own_thread
from engine.core.clock import rfc3339
from engine.model.saved_query import distinct_columns

router = ApiRouter(prefix="/api/v1/sql", needs="execution:read", tags=["sql"])

MEDIA_TYPES: Final = (
    "application/pdf",
    "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
    "text/html",
)


@router.post(
    "/report",
    responses={
        **documents(200, None, 400, 503),
        200: {"content": {media: {} for media in MEDIA_TYPES}, "description": "The report."},
    },
    openapi_extra=json_body(SqlReportRequest),
)
async def export_sql_report(request: Request) -> Response:
    """Run one read-only SQL statement, and return its chart and rows as PDF, XLSX or HTML.

    If the result has more than `limit` rows, the report's title and summary say that it is
    truncated, and the `X-Chronos-Truncated` header is `true`. Without a `limit`, a result that does
    not fit is refused.
    """
    body, services = await read_model(request, SqlReportRequest), services_of(request)
    rows_max = REPORT_ROWS_MAX[body.format]
    limit = rows_max if body.limit is None else body.limit
    if limit > rows_max:
        reason = f"a report in the format {body.format} holds at most {rows_max:,} rows"
        raise invalid("limit", reason, "lower the limit, or request the rows as CSV or Parquet")
    query = parse_sql_query(
        {"sql": body.sql, "limit": limit, "parameters": body.parameters, "id": body.id}
    )
    await wait_for_export(request)
    run = partial(
        services.sandbox.query,
        query.sql,
        limit,
        parameters=query.parameters,
        query_id=query.id,
        context=query_context(services, query.parameters),
    )
    result = await run_in_own_thread(run)
    if result.truncated and body.limit is None:
        reason = (
            f"has more than the {result.row_count:,} rows that fit in this {body.format} report"
        )
        hint = "request CSV or Parquet for all rows, or set a limit to export the first ones"
        raise invalid("sql", reason, hint)
    as_of = rfc3339(result.as_of_us or None) or ""
    rows = QueryResult(distinct_columns(result.columns), result.rows or [], result.truncated, as_of)
    draw = partial(
        query_charts, partial(run_for_chart, services, query), query.sql, body.chart, body.columns
    )
    has_longer_chart = result.truncated and body.chart_all_rows
    charts = await run_in_own_thread(
        draw if has_longer_chart else partial(draw, result=rows, limit=result.row_count)
    )
    report = await run_in_threadpool(
        query_report, body.title, query.sql, query.parameters, rows, charts
    )
    if charts and has_longer_chart:
        report = structs.replace(report, summary=f"{report.summary} The chart covers all rows.")
    if notice := notice_of(services, result):
        report = structs.replace(report, summary=f"{notice} {report.summary}")
    rendered = await run_in_threadpool(
        services.context.get(reporter).draw, services.team, report, body.format
    )
    response = report_file(rendered, report.kind, services.clock.now_us())
    response.headers["X-Chronos-Truncated"] = str(result.truncated).lower()
    response.headers["X-Chronos-As-Of"] = as_of
    return response
