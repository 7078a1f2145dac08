"""Records refused requests in the audit log, unless an inner layer already has."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from app.api.middleware.paths import redacted_path
from app.audit.attempts import Noted
from engine.guard.caller import address_of

NOTED: Final = "chronos.noted"
"""ASGI scope key set when a request's refusal is already audited, with the missing permission."""
_CODES: Final = {401: "UNAUTHENTICATED", 403: "FORBIDDEN", 429: "RATE_LIMITED"}


class NoteRefusals:
    """Middleware that passes 401, 403 and 429 responses to `note` for the audit log."""

    def __init__(self, app: ASGIApp, *, note: Callable[[Noted], None]):
        self.app = app
        self._note = note

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass the request on and record it if its response is a refusal."""
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return

        async def send_seen(message: Message) -> None:
            if message["type"] == "http.response.start":
                code = _CODES.get(message["status"])
                if code is not None and NOTED not in scope:
                    self._note(_refused(scope, code))
            await send(message)

        await self.app(scope, receive, send_seen)


def _refused(scope: Scope, code: str) -> Noted:
    """Build the audit entry for a refused request. Anonymous ones are logged without a path."""
    actor = scope.get("chronos.actor", "")
    address = address_of(actor) or str((scope.get("client") or ("",))[0])
    route = getattr(scope.get("route"), "name", "")
    if not actor:
        return Noted("authenticate", address=address, code=code)
    return Noted(route or "call", str(actor), address, redacted_path(scope), code=code)
