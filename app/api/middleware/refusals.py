"""Has refused calls noted in the audit, where nobody further in did."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from app.api.middleware.paths import redacted_path
from app.audit.attempts import Noted
from engine.guard.caller import address_of

NOTED: Final = "chronos.noted"
"""Set in the scope of a call whose refusal is noted already, with what was missing."""
_CODES: Final = {401: "UNAUTHENTICATED", 403: "FORBIDDEN", 429: "RATE_LIMITED"}


class NoteRefusals:
    """See the module; `note` takes what was refused."""

    def __init__(self, app: ASGIApp, *, note: Callable[[Noted], None]):
        self.app = app
        self._note = note

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass on, and look at what is answered."""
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
    """What is known of a call; of one that nobody made it is no use to keep what it asked for."""
    actor = scope.get("chronos.actor", "")
    address = address_of(actor) or str((scope.get("client") or ("",))[0])
    route = getattr(scope.get("route"), "name", "")
    if not actor:
        return Noted("authenticate", address=address, code=code)
    return Noted(route or "call", str(actor), address, redacted_path(scope), code=code)
