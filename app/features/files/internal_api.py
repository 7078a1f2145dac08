"""The routes by which nodes copy code and files from each other."""

from __future__ import annotations

import msgspec
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from app.api.deps import node_of
from app.api.internal import internal_router, read_message
from app.api.problems import invalid
from app.features.files.copier import ContentCopier
from app.features.files.majority import CopyRequest
from app.features.files.transfers import download
from engine.core.errors import ChronosError
from engine.files.store import Area, ContentId

router = internal_router()


@router.get("/content/{area}/{namespace}/{digest}")
async def read_content(request: Request, area: Area, namespace: str, digest: str) -> Response:
    """Send this node's own copy."""
    content = ContentId(area, namespace, digest)
    if content.is_valid and node_of(request).dispatch.contents.has(content):
        return download(request, content)
    return Response(status_code=404)


@router.post("/content/stored")
async def list_stored_content(request: Request) -> Response:
    """Return those of some contents that this node has."""
    wanted = await read_message(request, CopyRequest, "body", "send a source and contents")
    store = node_of(request).dispatch.contents
    stored = (each for each in wanted.contents if each.is_valid and store.has(each))
    return Response(msgspec.json.encode(await run_in_threadpool(lambda: list(stored))))


@router.post("/content")
async def copy_content(request: Request) -> Response:
    """Fetch content from the other nodes, and respond once this node has all of it."""
    wanted = await read_message(request, CopyRequest, "body", "send a source and contents")
    if not all(content.is_valid for content in wanted.contents):
        raise invalid("contents", "has an invalid namespace or hash")
    node = node_of(request)
    try:
        for content in wanted.contents:
            await node.get(ContentCopier).fetch(content, source=wanted.source)
            node.dispatch.contents.renew(content)
    except (ChronosError, OSError) as error:
        return PlainTextResponse(str(error), status_code=409)
    return Response(status_code=204)
