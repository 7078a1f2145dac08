"""REST routes for saved SQL queries.

They are resources, but these routes also serve the built-in queries, and accept a name without its
namespace.
"""

from __future__ import annotations

from typing import Annotated, cast

from fastapi import Depends, Query
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import (
    Comment,
    IfVersion,
    Key,
    actor_of,
    confirm_read,
    services_of,
)
from app.api.envelope import errors, json_body, patch_body
from app.api.merge import merged, retry_on_version_conflict
from app.api.problems import Refusal, Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.sql import saved_queries
from app.features.sql.saved_queries import KIND, all_queries, find_query, is_reserved
from app.features.sql.schemas import Queries, QueryDeleted, QueryRequest, QueryRun, SqlRows
from app.features.sql.schemas import Query as QueryShape
from app.features.sql.sql_query import QUERY_OPTIONS, parse_sql_query, run_sql_query
from app.features.sql.writes import SavedQueryWrites
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.core.errors import Problem
from engine.model.jobs.job import Document

router = ApiRouter(
    prefix="/api/v1/queries",
    needs="execution:read",
    tags=["queries"],
    dependencies=[Depends(confirm_read)],
)


@router.get("")
async def list_queries(
    request: Request,
    q: Annotated[
        str,
        Query(
            description=(
                "Only queries whose name, title or description contains all of these words."
            )
        ),
    ] = "",
    namespace: Annotated[
        str | None, Query(description="Only user-defined queries in this namespace.")
    ] = None,
) -> Reply[Queries]:
    """List saved queries, with user-defined queries before the built-in ones."""
    queries = [
        _document(query)
        for query in all_queries(services_of(request).view)
        if _matches(query, q) and namespace in (None, query.resource.namespace)
    ]
    return fetched(request, {"queries": queries, "total": len(queries)})


@router.post(
    "",
    status_code=201,
    responses=errors(400, 409, 503),
    openapi_extra=json_body(QueryRequest),
)
@needs("query:update")
async def create_query(request: Request, key: Key, comment: Comment = "") -> Reply[QueryShape]:
    """Save a new query."""
    document = await read_object(request)
    name, namespace = str(document.get("name")), document.get("namespace") or "default"
    view = services_of(request).view
    if is_reserved(name):
        raise _built_in_error(name, "changed")
    query = await _save(request, document | {"namespace": namespace}, None, 0, key, comment)
    location = name if find_query(view, name) == query else query.ref
    return answer(_document(query), 201, {"Location": f"/api/v1/queries/{location}"})


@router.get("/{name:jobref}", responses=errors(404))
async def read_query(request: Request, name: str) -> Reply[QueryShape]:
    """Show a saved query, given as `namespace/name`.

    A name alone means the built-in query, or else the oldest one of that name.
    """
    query = find_or_refuse(services_of(request), name)
    return fetched(request, _document(query), version=query.resource.version)


@router.put(
    "/{name:jobref}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(QueryRequest),
)
@needs("query:update")
async def update_query(
    request: Request, name: str, key: Key, if_version: IfVersion, comment: Comment = ""
) -> Reply[QueryShape]:
    """Replace a saved query.

    To detect concurrent edits, send the version that you read in the `If-Match` header or, failing
    that, as `version` in the body.
    """
    document = await read_object(request)
    expected_version = document.get("version") if if_version is None else if_version
    if expected_version is not None and (
        not isinstance(expected_version, int) or isinstance(expected_version, bool)
    ):
        raise invalid(
            "version",
            f"{str(expected_version)[:60]!r} is not a version number",
            "send the version that you got when you read the query",
        )
    return await _replace(request, name, document, expected_version, key, comment)


@router.patch(
    "/{name:jobref}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=patch_body(QueryRequest),
)
@needs("query:update")
async def patch_query(
    request: Request, name: str, key: Key, if_version: IfVersion, comment: Comment = ""
) -> Reply[QueryShape]:
    """Update some fields of a saved query with a JSON merge patch (RFC 7396)."""
    patch = await read_object(request)

    async def edit(attempt: str) -> Reply[QueryShape]:
        stored = _document(find_or_refuse(services_of(request), name))
        patched = merged(dict(stored), patch)
        return await _replace(
            request, name, patched, if_version or stored["version"], attempt, comment
        )

    return await retry_on_version_conflict(edit, key, if_version)


async def _replace(
    request: Request, ref: str, document: Document, version: int | None, key: str, comment: str
) -> Reply[QueryShape]:
    name = ref.rpartition("/")[2]
    if document.get("name", name) != name:
        raise invalid(
            "name", "does not match the name in the URL", f"use {name}, or save it as a new query"
        )
    stored = find_or_refuse(services_of(request), ref)
    if stored.is_built_in:
        raise _built_in_error(name, "changed")
    namespace = document.get("namespace") or stored.resource.namespace
    if namespace != stored.resource.namespace and "/" not in ref:
        hint = f"to move that query, write {stored.ref} in the URL; to keep it, create another"
        raise invalid("namespace", f"is not that of the query {stored.ref}", hint)
    identity = {"name": name, "namespace": namespace}
    return answer(
        _document(await _save(request, document | identity, stored, version, key, comment))
    )


@router.delete("/{name:jobref}", responses=errors(404, 409, 503))
@needs("query:delete")
async def delete_query(
    request: Request, name: str, key: Key, if_version: IfVersion, comment: Comment = ""
) -> Reply[QueryDeleted]:
    """Delete a saved query."""
    services = services_of(request)
    query = find_or_refuse(services, name)
    if query.is_built_in:
        raise _built_in_error(name, "deleted")
    await services.gate.writer(SavedQueryWrites).delete(
        query.resource,
        if_version=if_version,
        actor=actor_of(request),
        request_id=key,
        comment=comment,
    )
    return answer({"name": query.resource.name, "deleted": True})


@router.post(
    "/{name:jobref}/run",
    responses=errors(400, 404, 503),
    openapi_extra=json_body(QueryRun),
)
async def run_query(request: Request, name: str) -> Reply[SqlRows]:
    """Run a saved query.

    The `Accept` header selects the format of the rows, as it does for ad hoc SQL.
    """
    query = find_or_refuse(services_of(request), name)
    body = await read_object(request)
    for field in body:
        if field not in QUERY_OPTIONS:
            raise invalid(field[:60], "is not a known field", "one of " + ", ".join(QUERY_OPTIONS))
    parameters = body.get("parameters", {})
    if isinstance(parameters, dict):
        body["parameters"] = query.values(parameters)
    return await run_sql_query(request, parse_sql_query({**body, "sql": query.spec.sql}))


async def _save(
    request: Request,
    document: Document,
    replaced: saved_queries.Query | None,
    version: int | None,
    key: str,
    comment: str,
) -> saved_queries.Query:
    writes = services_of(request).gate.writer(SavedQueryWrites)
    saved = await writes.save(
        document,
        replaced,
        if_version=version,
        actor=actor_of(request),
        request_id=key,
        comment=comment,
    )
    return saved_queries.Query(saved)


def _document(query: saved_queries.Query) -> QueryShape:
    resource, fields = query.resource, query.spec.model_dump(mode="json")
    document = {
        "kind": KIND,
        "name": resource.name,
        "namespace": resource.namespace,
        **fields,
        "title": query.title,
        "chart": fields["chart"] if (fields["chart"] or {}).get("kind") else None,
        "owner": resource.own.get("owner", resource.updated_by),
        "version": resource.version,
        "updated_at": rfc3339(resource.updated_us or None),
        "updated_by": resource.updated_by,
        "built_in": query.is_built_in,
    }
    return cast("QueryShape", document)


def find_or_refuse(services: Services, ref: str) -> saved_queries.Query:
    query = find_query(services.view, ref)
    if query is None:
        raise not_found("saved query", ref, "a name from GET /api/v1/queries")
    return query


def _built_in_error(name: str, action: str) -> Refusal:
    problem = Problem("name", f"{name} is a built-in query", "save it under another name")
    return Refusal("CONFLICT", f"query {name} is built in and cannot be {action}", [problem])


def _matches(query: saved_queries.Query, search: str) -> bool:
    text = f"{query.resource.name} {query.title} {query.spec.description}".lower()
    return all(word in text for word in search.lower().split())
