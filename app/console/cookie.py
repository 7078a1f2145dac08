"""Stores the user's login session in an HttpOnly cookie, which scripts cannot read.

Pages are rendered over a WebSocket, which cannot set cookies. The browser therefore requests the
cookie from this console route.
"""

from __future__ import annotations

import hashlib
import re
from typing import Final

from starlette.requests import Request
from starlette.responses import Response

from app.config.environment import client_environment
from engine.core import limits

PATH: Final = "/session"
HEADER: Final = "X-Chronos-Console"
"""Header that protects against CSRF: other sites cannot send it without CORS approval."""
COOKIE_MAX_AGE_S: Final = 12 * 3600
_TOKEN: Final = re.compile(r"chs_[A-Za-z0-9_.=-]{1,4000}")


def session_cookie_name(url: str) -> str:
    """Return the session cookie's name for a node URL.

    The name is specific to the node because consoles on different ports of one host share cookies.
    """
    return f"chronos_{hashlib.sha256(url.encode()).hexdigest()[:12]}"


def set_session_cookie(request: Request, response: Response, token: str) -> None:
    """Set the session cookie on a response."""
    response.set_cookie(
        session_cookie_name(client_environment()[0]),
        token,
        max_age=COOKIE_MAX_AGE_S,
        httponly=True,
        samesite="lax",
        secure=is_https_request(request),
    )


def is_https_request(request: Request) -> bool:
    """Return whether the browser connected over HTTPS, directly or to a proxy."""
    return "https" in (request.url.scheme, request.headers.get("x-forwarded-proto"))


async def session(request: Request) -> Response:
    """Store the session token from the request body in a cookie, or on DELETE clear it."""
    if HEADER not in request.headers:
        return Response(status_code=403)
    response = Response(status_code=204)
    if request.method == "DELETE":
        response.delete_cookie(session_cookie_name(client_environment()[0]))
        return response
    token = ""
    async for chunk in request.stream():
        token += chunk.decode("latin-1")
        if len(token) > limits.ANONYMOUS_BODY.maximum:
            return Response(status_code=413)
    if not _TOKEN.fullmatch(token):
        return Response(status_code=400)
    set_session_cookie(request, response, token)
    return response
