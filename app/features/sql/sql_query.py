"""Parses SQL query requests and returns their results in the requested format."""

from __future__ import annotations

import asyncio
import re
from dataclasses import dataclass
from functools import partial
from typing import Final

from starlette.requests import Request

from app.api.deps import services_of
from app.api.problems import Reply, answer
from app.features.sql.computed import query_context
from app.features.sql.freshness import wait_for_export
from app.features.sql.schemas import SqlRows
from app.features.sql.streaming import NOTICE_HEADER, StreamedResult, run_in_own_thread
from app.node.services import Services
from app.sdk.chronos_client import frames
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import new_query_id
from engine.history.retention.window import window_notice
from engine.history.sandbox.interface import SqlQueryResult
from engine.history.sandbox.protocol import Explain, Format
from engine.model.jobs.job import Document
from engine.model.kinds.query import sql_field_problems

LIMIT_DEFAULT: Final = 1000
FORMATS: Final[dict[str, Format]] = {
    "text/csv": "csv",
    "application/vnd.apache.arrow.stream": "arrow",
    "application/vnd.apache.parquet": "parquet",
}
QUERY_OPTIONS: Final = ("limit", "parameters", "id", "explain", "analyze")
_ID: Final = re.compile(r"[A-Za-z0-9._-]{1,80}")


@dataclass(frozen=True, slots=True, kw_only=True)
class SqlQuery:
    """A SQL query with its parameters, row limit, ID and explain mode."""

    sql: str
    limit: int | None
    parameters: Document
    id: str
    explain: Explain


def parse_sql_query(document: Document) -> SqlQuery:
    """Parse a request body of the form `{sql, limit, parameters, id, explain, analyze}`.

    Raises:
        InvalidDocument: the body is invalid. Lists every invalid field.
    """
    problems = [
        Problem(str(name)[:60], "is not a known field", 'send {"sql": "SELECT ...", "limit": 1000}')
        for name in document
        if name not in ("sql", *QUERY_OPTIONS)
    ]
    sql = document.get("sql")
    problems += sql_field_problems(document)
    limit = document.get("limit")
    if limit is not None and (type(limit) is not int or not 1 <= limit <= limits.SQL_ROWS.maximum):
        hint = f"a whole number from 1 to {limits.SQL_ROWS.maximum}"
        problems.append(Problem("limit", f"{str(limit)[:60]!r} is not {hint}", hint))
    parameters = document.get("parameters", {})
    if not isinstance(parameters, dict):
        problems.append(Problem("parameters", "is not an object", '{"since": "2026-01-31"}'))
    identity = document.get("id", "") or new_query_id()
    if not isinstance(identity, str) or not _ID.fullmatch(identity):
        problems.append(
            Problem(
                "id",
                "is not a valid query id",
                "use up to 80 letters, digits, dots, underscores and hyphens",
            )
        )
    for name in ("explain", "analyze"):
        if not isinstance(document.get(name, False), bool):
            problems.append(Problem(name, "is not a boolean", "true or false"))
    if problems or not isinstance(sql, str):
        raise InvalidDocument(problems)
    explain: Explain = "analyze" if document.get("analyze") else ""
    if document.get("explain") and not explain:
        explain = "plan"
    return SqlQuery(sql=sql, limit=limit, parameters=parameters, id=identity, explain=explain)


async def run_sql_query(request: Request, question: SqlQuery) -> Reply[SqlRows]:
    """Run a SQL query. The `Accept` header selects JSON, CSV, Arrow or Parquet output.

    Without a limit, JSON has `LIMIT_DEFAULT` rows, and the other formats stream all rows.
    """
    await wait_for_export(request)
    services = services_of(request)
    sandbox, context = services.sandbox, query_context(services, question.parameters)
    accepted = _media_types(request.headers.get("accept", ""))
    supported = (*FORMATS, "application/json", "*/*")
    media = next((media for media in accepted if media in supported), "application/json")
    form: Format = "json" if question.explain else FORMATS.get(media, "json")
    if form != "json" and question.limit is None:
        stream = await asyncio.to_thread(
            sandbox.stream,
            question.sql,
            form,
            parameters=question.parameters,
            query_id=question.id,
            context=context,
        )
        is_framed = frames.MEDIA_TYPE in accepted
        return StreamedResult(
            stream,
            frames.MEDIA_TYPE if is_framed else media,
            question.id,
            window_notice(services.history),
        )
    query = partial(
        sandbox.query,
        question.sql,
        question.limit or LIMIT_DEFAULT,
        form,
        parameters=question.parameters,
        explain=question.explain,
        query_id=question.id,
        context=context,
    )
    result = await run_in_own_thread(query)
    as_of = rfc3339(result.as_of_us or None)
    if form != "json":
        headers = {
            "X-Chronos-Truncated": str(result.truncated).lower(),
            "X-Chronos-As-Of": as_of or "",
            "X-Chronos-Query": question.id,
        }
        if notice := notice_of(services, result):
            headers[NOTICE_HEADER] = notice.encode("ascii", "backslashreplace").decode()
        return Reply(result.data, headers=headers, media_type=media)
    return answer(
        {
            "id": question.id,
            "columns": result.columns,
            "rows": result.rows or [],
            "row_count": result.row_count,
            "truncated": result.truncated,
            "elapsed_ms": result.elapsed_ms,
            "as_of": as_of,
            "plan": result.plan,
            "notice": notice_of(services, result),
        }
    )


def notice_of(services: Services, result: SqlQueryResult) -> str:
    """Return a warning if older runs have left the nodes, or if some days lack a file."""
    tables_of_runs = {"executions", "runs", "named_runs", "run_results", "step_runs", "costs"}
    reads_runs = not tables_of_runs.isdisjoint(result.tables)
    window = window_notice(services.history) if reads_runs else ""
    return "; ".join(filter(None, (window, *result.notices)))


def _media_types(header: str) -> list[str]:
    """Return the media types in an `Accept` header, in order."""
    return [part.partition(";")[0].strip().lower() for part in header.split(",")]
