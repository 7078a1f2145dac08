"""Web pages of other origins that may call: those of `server.http.cors_origins`, and no others."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from starlette.datastructures import Headers
from starlette.middleware.cors import CORSMiddleware
from starlette.types import ASGIApp, Receive, Scope, Send

from app.request_guard.rules import is_listed

METHODS: Final = ("GET", "POST", "PUT", "PATCH", "DELETE")
SENT: Final = (
    *("Authorization", "X-API-Key", "Content-Type", "Idempotency-Key", "If-Match"),
    *("If-None-Match", "Last-Event-ID", "X-Request-Id", "X-Chronos-Actor"),
)
SHOWN: Final = (
    *("Allow", "ETag", "Location", "Retry-After", "X-Request-Id", "X-Chronos-As-Of"),
    "X-Chronos-Warnings",
    *("RateLimit", "RateLimit-Policy"),
    *("X-RateLimit-Limit", "X-RateLimit-Remaining", "X-RateLimit-Reset"),
)


class Cors(CORSMiddleware):
    """Starlette's own, for listed origins; anybody else is answered as if there were none."""

    def __init__(self, app: ASGIApp, *, origins: Collection[str]):
        super().__init__(
            app,
            allow_origins=list(origins),
            allow_methods=METHODS,
            allow_headers=SENT,
            expose_headers=SHOWN,
        )
        self._origins = origins

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass on, with the headers by which a browser shows the answer to the page."""
        if scope["type"] == "http" and is_listed(Headers(scope=scope).get("origin"), self._origins):
            await super().__call__(scope, receive, send)
        else:
            await self.app(scope, receive, send)
