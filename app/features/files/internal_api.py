"""The routes by which nodes copy code and files from each other."""

from __future__ import annotations

from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_of
from app.api.internal import internal_router, read_message
from app.api.problems import invalid
from app.features.files.copier import ContentCopier, ContentGone, CopyRequest
from app.features.files.transfers import download
from engine.files.store import Area, ContentId

router = internal_router()


@router.get("/content/{area}/{namespace}/{digest}")
async def read_content(request: Request, area: Area, namespace: str, digest: str) -> Response:
    """Send this node's own copy."""
    content = ContentId(area, namespace, digest)
    if content.is_valid and node_of(request).dispatch.contents.has(content):
        return download(request, content)
    return Response(status_code=404)


@router.post("/content")
async def copy_content(request: Request) -> Response:
    """Fetch content from the other nodes, and respond once this node has all of it."""
    wanted = await read_message(request, CopyRequest, "body", "send a source and contents")
    if not all(content.is_valid for content in wanted.contents):
        raise invalid("contents", "has an invalid namespace or hash")
    try:
        for content in wanted.contents:
            await node_of(request).get(ContentCopier).fetch(content, source=wanted.source)
    except ContentGone:
        return Response(status_code=404)
    return Response(status_code=204)
