"""Serves the static files of the mobile web app, without authentication.

The app loads all of its data through the REST API.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

from fastapi import APIRouter
from starlette.requests import Request
from starlette.responses import FileResponse

router = APIRouter(include_in_schema=False)

_FOLDER: Final = Path(__file__).parent / "phone"
_PAGE: Final = "index.html"
FILES: Final = {
    "/phone" if file.name == _PAGE else f"/phone/{file.name}": file for file in _FOLDER.iterdir()
}
"""Files of the mobile web app, keyed by URL path."""
_HEADERS: Final = {
    "Cache-Control": "no-cache",
    "Content-Security-Policy": (
        "default-src 'none'; connect-src 'self'; img-src 'self'; manifest-src 'self'; "
        "script-src 'self'; style-src 'self'; worker-src 'self'; "
        "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    ),
    "Referrer-Policy": "no-referrer",
    # by default a service worker only controls paths below its own folder
    "Service-Worker-Allowed": "../phone",
    "X-Content-Type-Options": "nosniff",
}


async def read_file(request: Request) -> FileResponse:
    """Return the static file for the requested URL path."""
    return FileResponse(FILES[request.scope["path"]], headers=_HEADERS)


for _path in FILES:
    router.add_api_route(_path, read_file, methods=["GET"])
