"""The REST route that draws the result of an SQL query."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import msgspec
from starlette.requests import Request

from analytics.charts.aggregation import ROWS_MAX
from analytics.charts.query_chart import query_charts
from analytics.reports.query import QueryResult
from app.api.body import read_model
from app.api.deps import services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer
from app.api.routing import ApiRouter
from app.features.sql.computed import query_context
from app.features.sql.freshness import wait_for_export
from app.features.sql.schemas import SqlChartRequest, SqlCharts
from app.features.sql.sql_query import SqlQuery, parse_sql_query
from app.features.sql.streaming import run_in_own_thread
from app.node.services import Services
from engine.core import limits
from engine.model.saved_query import distinct_columns

router = ApiRouter(prefix="/api/v1/sql", needs="execution:read", tags=["sql"])


@router.post("/chart", responses=errors(400, 503), openapi_extra=json_body(SqlChartRequest))
async def draw_sql(request: Request) -> Reply[SqlCharts]:
    """Run one read-only SQL statement, and return the points of a chart of its whole result.

    More than 10,000 rows are summarized, and each chart's `note` says how.
    """
    body = await read_model(request, SqlChartRequest)
    query = parse_sql_query({"sql": body.sql, "parameters": body.parameters, "id": body.id})
    await wait_for_export(request)
    run = partial(run_for_chart, services_of(request), query)
    draw = partial(query_charts, run, query.sql, body.chart, body.columns)
    return answer({"charts": msgspec.to_builtins(await run_in_own_thread(draw))})


def run_for_chart(services: Services, query: SqlQuery, sql: str) -> QueryResult:
    """Run a query, or SQL that summarizes it, within the time limit of reports."""
    result = services.sandbox.query(
        sql,
        ROWS_MAX if sql == query.sql else limits.SQL_ROWS.maximum,
        parameters=query.parameters,
        query_id=query.id,
        context=replace(query_context(services, query.parameters), is_report=True),
    )
    return QueryResult(distinct_columns(result.columns), result.rows or [], result.truncated, "")
