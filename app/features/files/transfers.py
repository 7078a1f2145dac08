"""Receives content in pieces, and sends it as a download."""

from __future__ import annotations

import pathlib
from typing import Annotated, Any, Final

from fastapi import Path, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import FileResponse

from app.api.deps import node_of
from app.api.problems import Refusal, invalid
from app.features.files.copier import ContentCopier, ContentGone
from app.features.files.schemas import ReceivedContent
from app.node.context import NodeContext
from engine.core import limits
from engine.core.errors import CorruptData, NotReady
from engine.files.store import ContentId

Digest = Annotated[
    str, Path(pattern="^[0-9a-f]{64}$", description="The SHA-256 hash of the whole content.")
]
Offset = Annotated[int, Query(ge=0, description="The position of this piece, in bytes.")]
Size = Annotated[int, Query(ge=0, description="The size of the whole content, in bytes.")]
BINARY: Final = "application/octet-stream"
_BINARY_CONTENT: Final = {BINARY: {"schema": {"type": "string", "format": "binary"}}}
PIECE_BODY: Final[dict[str, Any]] = {
    "requestBody": {
        "required": True,
        "description": f"A piece of up to {limits.CONTENT_PIECE.amount}.",
        "content": _BINARY_CONTENT,
    }
}
DOWNLOAD: Final[dict[int | str, dict[str, Any]]] = {200: {"content": _BINARY_CONTENT}}
DOWNLOAD_HEADERS: Final = {
    "X-Content-Type-Options": "nosniff",
    "Content-Security-Policy": "sandbox; default-src 'none'",
}
"""Keep a browser from running what a job has written with the node's origin."""


async def receive_piece(
    request: Request, content: ContentId, sender: str, offset: int, size: int
) -> ReceivedContent:
    """Store the request's body as a piece of some content."""
    if not content.is_valid:
        raise invalid("namespace", "is not a name", "letters, digits, . _ -")
    piece = bytearray()
    async for chunk in request.stream():
        piece += chunk
        limits.CONTENT_PIECE.check(len(piece), "body")
    if offset + len(piece) > size:
        raise invalid("body", "reaches beyond the content's size", "check offset and size")
    store = node_of(request).dispatch.contents
    try:
        received = await run_in_threadpool(store.receive, content, sender, offset, piece, size)
    except CorruptData as error:
        raise invalid("body", str(error), "send all pieces again") from None
    except OSError as error:
        raise Refusal("CONFLICT", f"the node cannot store it: {error.strerror}") from error
    return {"received_bytes": received}


async def fetch_content(
    node: NodeContext, content: ContentId, size: int | None, subject: str
) -> pathlib.Path:
    """Return the path of some content once this node has it, or refuse with the reason."""
    try:
        await node.get(ContentCopier).fetch(content, size)
    except ContentGone as error:
        raise Refusal("NOT_FOUND", f"{subject} was lost or redacted: {error}") from None
    except NotReady as error:
        raise Refusal("UNAVAILABLE", f"{subject} is not available now: {error}") from error
    return node.dispatch.contents.path(content)


class _Download(FileResponse):
    chunk_size = 1 << 20


def download(request: Request, content: ContentId, name: str = "") -> FileResponse:
    """Return the response with content that this node has, as an attachment."""
    return _Download(
        node_of(request).dispatch.contents.path(content),
        media_type=BINARY,
        filename=pathlib.PurePosixPath(name).name or content.digest,
        headers=DOWNLOAD_HEADERS,
    )
