"""URLs from which other tools read a whole table or a saved query's result as a file."""

from __future__ import annotations

import asyncio
from typing import Annotated, Any, Final, Literal

from fastapi import Depends, Query
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import confirm_read, services_of
from app.api.envelope import documents
from app.api.problems import invalid, not_found
from app.api.routing import ApiRouter
from app.features.sql.calls import MEDIA
from app.features.sql.computed import query_context
from app.features.sql.freshness import wait_for_export
from app.features.sql.saved_queries_api import find_or_refuse
from app.features.sql.streaming import StreamedResult
from engine.core.ids import new_query_id
from engine.history.retention.window import window_notice
from engine.history.storage.views import PUBLISHED
from engine.model.jobs.job import Document

router = ApiRouter(prefix="/api/v1/sql", needs="execution:read", tags=["sql"])

Extension = Literal["parquet", "csv", "json", "arrow"]
MEDIA_TYPES: Final = MEDIA | {"json": "application/json"}
RESPONSES: Final[dict[int | str, dict[str, Any]]] = {
    **documents(200, None, 400, 404, 503),
    200: {"content": {media: {} for media in MEDIA_TYPES.values()}, "description": "All rows."},
}


@router.get("/tables/{name}.{extension}", responses=RESPONSES)
async def download_table(request: Request, name: str, extension: Extension) -> Response:
    """Return all rows of a table that the caller may see. JSON is an array of objects."""
    if name not in PUBLISHED:
        raise not_found("table", name, "one of " + ", ".join(sorted(PUBLISHED)))
    return await _stream(request, f"FROM {name}", {}, extension)


@router.get(
    "/queries/{name:jobref}.{extension}", responses=RESPONSES, dependencies=[Depends(confirm_read)]
)
async def download_query(
    request: Request,
    name: str,
    extension: Extension,
    param: Annotated[
        list[str] | None, Query(description="Value for one of its parameters, as name=value.")
    ] = None,
) -> Response:
    """Return all rows of a saved query. JSON is an array of objects."""
    query = find_or_refuse(services_of(request), name)
    return await _stream(request, query.spec.sql, query.values(_arguments(param or [])), extension)


def _arguments(pairs: list[str]) -> Document:
    arguments = {name.lower(): value for name, _, value in (pair.partition("=") for pair in pairs)}
    if len(arguments) < len(pairs) or not all("=" in pair for pair in pairs):
        raise invalid("param", "must give each parameter one value", "param=days=30")
    return arguments


async def _stream(request: Request, sql: str, values: Document, extension: Extension) -> Response:
    await wait_for_export(request)
    query_id = new_query_id()
    services, form = services_of(request), "objects" if extension == "json" else extension
    context = query_context(services, values)
    stream = await asyncio.to_thread(
        services.sandbox.stream, sql, form, parameters=values, query_id=query_id, context=context
    )
    return StreamedResult(stream, MEDIA_TYPES[extension], query_id, window_notice(services.history))
