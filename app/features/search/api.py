"""REST routes for keyword and semantic search, and for reading the manual.

Search covers jobs, runs, anomalies, templates, the manual, console pages and actions.
"""

from __future__ import annotations

from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import actor_of, confirm_read, node_of, services_of
from app.api.envelope import errors
from app.api.problems import Reply, fetched, invalid, not_found
from app.api.routing import ApiRouter
from app.features.search.manual import read_page
from app.features.search.results import SearchScope
from app.features.search.schemas import Found, ManualPage
from app.features.search.wiring import finder
from engine.core import limits
from engine.guard.caller import access_of

router = ApiRouter(
    prefix="/api/v1", needs="", tags=["search"], dependencies=[Depends(confirm_read)]
)

RESULTS_MAX: Final = 50


@router.get("/search", responses=errors(400))
async def search(
    request: Request,
    q: Annotated[
        str,
        Query(
            description=(
                "Search terms and filters, such as `failing nightly backups of team shop`, "
                "or an execution ID or its prefix."
            )
        ),
    ] = "",
    limit: Annotated[int, Query(ge=1, le=RESULTS_MAX)] = 20,
) -> Reply[Found]:
    """Search jobs, runs, anomalies, templates, the manual and actions, best match first.

    Searching never performs an action. An action result links to the page where the user confirms
    it.
    """
    if len(q) > limits.SEARCH_TEXT.maximum:
        raise invalid("q", f"is longer than {limits.SEARCH_TEXT.amount}", "a few words")
    services = services_of(request)
    scope = SearchScope(
        services.view, services.queries, access_of(actor_of(request)), services.clock.now_us()
    )
    outcome = await run_in_threadpool(node_of(request).get(finder).find, q, scope, limit)
    query, results = outcome.query, outcome.results
    return fetched(
        request,
        {
            "results": [result.document for result in results],
            "total": outcome.total,
            "truncated": outcome.total > len(results),
            "hints": outcome.hints,
            "filters": [
                {
                    "key": query_filter.key,
                    "value": query_filter.value,
                    "text": query_filter.text,
                    "without": query.without(query_filter),
                }
                for query_filter in query.filters
            ],
            "note": outcome.note,
        },
    )


@router.get("/manual/{name:path}", responses=errors(404))
async def read_manual(request: Request, name: str) -> Reply[ManualPage]:
    """Return a page of the manual as Markdown."""
    page = await run_in_threadpool(read_page, name)
    if page is None:
        raise not_found("page", name, "use a page name returned by GET /api/v1/search")
    name, text = page
    return fetched(request, {"name": name, "text": text})
