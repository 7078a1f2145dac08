"""REST routes to run, explain and cancel read-only SQL queries on the run history.

Results are available as JSON, CSV, Arrow or Parquet.
"""

from __future__ import annotations

from typing import Annotated

from fastapi import Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, not_found
from app.api.routing import ApiRouter
from app.features.sql.freshness import wait_for_export
from app.features.sql.schemas import SqlCancelled, SqlQuestion, SqlRows, SqlRunning, SqlSchema
from app.features.sql.sql_query import parse_sql_query, run_sql_query
from app.features.sql.table_facts import with_statistics
from engine.core.clock import rfc3339
from engine.history.storage.views import published_schema

router = ApiRouter(prefix="/api/v1/sql", needs="execution:read", tags=["sql"])


@router.post("", responses=errors(400, 503), openapi_extra=json_body(SqlQuestion))
async def run_sql(request: Request) -> Reply[SqlRows]:
    """Run one read-only SQL statement, or show its query plan.

    The `Accept` header selects the result format: JSON, `text/csv`,
    `application/vnd.apache.arrow.stream` or `application/vnd.apache.parquet`. Queries read an
    export of the history. `as_of`, or the `X-Chronos-As-Of` header, gives the time of that export.

    Without a `limit`, CSV, Arrow and Parquet are streamed and have all rows. If the query fails
    midway, the connection is closed before the response is complete.
    """
    return await run_sql_query(request, parse_sql_query(await read_object(request)))


@router.get("/schema", responses=errors(503))
async def describe_tables(
    request: Request,
    facts: Annotated[
        bool,
        Query(description="Also return each table's row count, time range and sample values."),
    ] = False,
) -> Reply[SqlSchema]:
    """Describe the stable tables and columns that SQL queries can use."""
    sandbox = services_of(request).sandbox
    tables = published_schema()
    if facts:
        await wait_for_export(request)
        tables = [await run_in_threadpool(with_statistics, sandbox, table) for table in tables]
    return fetched(request, {"tables": tables})


@router.get("/running")
async def list_running_sql(request: Request) -> Reply[SqlRunning]:
    """List the SQL queries that are running on this node, oldest first."""
    running = services_of(request).sandbox.running()
    queries = [
        {"id": query.id, "sql": query.sql, "started_at": rfc3339(query.started_us)}
        for query in running
    ]
    return fetched(request, {"queries": queries, "total": len(queries)})


@router.delete("/{query_id}", responses=errors(404))
async def cancel_sql(request: Request, query_id: str) -> Reply[SqlCancelled]:
    """Cancel a running SQL query by killing its process.

    Send this request to the node that is running the query.
    """
    if not services_of(request).sandbox.cancel(query_id):
        hint = "the query may have finished; GET /api/v1/sql/running lists the queries on this node"
        raise not_found("running query", query_id, hint)
    return answer({"id": query_id, "cancelled": True})
