"""Serves scripts and styles compressed. Streamlit would send its own uncompressed."""

from __future__ import annotations

import gzip
import re
from functools import cache
from pathlib import Path
from typing import Final

import anyio
import streamlit
from starlette.datastructures import Headers
from starlette.responses import Response
from starlette.types import ASGIApp, Receive, Scope, Send

from app.console.bundles import STATIC

_FRONTEND: Final = Path(streamlit.__file__).parent / "static"
_MEDIA_TYPES: Final = {".js": "text/javascript", ".css": "text/css"}
_HEADERS: Final = {
    "Content-Encoding": "gzip",
    "Vary": "Accept-Encoding",
    "X-Content-Type-Options": "nosniff",
    # Streamlit's names have a hash of the content, and so has the query of `bundle_url`.
    "Cache-Control": "public, max-age=31536000, immutable",
}
_contents: Final[dict[Path, bytes]] = {}


class CompressedFiles:
    """Middleware that responds with a script or style, which it compresses only once."""

    def __init__(self, app: ASGIApp):
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        file = _files().get(scope["path"]) if scope.get("method") == "GET" else None
        if file and "gzip" in Headers(scope=scope).get("accept-encoding", ""):
            content = _contents.get(file) or await anyio.to_thread.run_sync(_compress, file)
            response = Response(content, headers=_HEADERS, media_type=_MEDIA_TYPES[file.suffix])
            await response(scope, receive, send)
        else:
            await self._app(scope, receive, send)


def compress_first_files() -> None:
    """Compress the files that every visit needs, so that the first one does not wait for it."""
    named = re.findall(r'"\.(/static/[^"]+)"', (_FRONTEND / "index.html").read_text("utf-8"))
    for url, file in _files().items():
        if url in named or file.parent == STATIC:
            _compress(file)


@cache
def _files() -> dict[str, Path]:
    """Return the scripts and styles by their URL path."""
    return {
        f"{prefix}/{file.relative_to(folder).as_posix()}": file
        for prefix, folder in (("/static", _FRONTEND / "static"), ("/app/static", STATIC))
        for file in folder.rglob("*")
        if file.suffix in _MEDIA_TYPES
    }


def _compress(file: Path) -> bytes:
    _contents[file] = gzip.compress(file.read_bytes(), compresslevel=6, mtime=0)
    return _contents[file]
