"""Identifies the caller and stores it in the scope as `chronos.actor`, or responds with 401.

Without authentication, trusted local users have full access. The request guard has by then refused
foreign web pages, and other local users on every path that needs a key.
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Collection
from dataclasses import replace
from functools import cache
from typing import Final

from starlette.datastructures import Headers
from starlette.types import ASGIApp, Receive, Scope, Send

from app.api.middleware import header_value
from app.api.middleware.availability import REFUSAL
from app.api.middleware.revocation import serve_while_permitted
from app.api.problems import failure
from app.api.tls import NAMES
from app.auth.callers import Callers
from app.auth.jwks import Untrusted
from app.config.load import AuthSettings
from app.feature import features
from app.request_guard import exposure
from app.request_guard.middleware import PEER_UID
from app.request_guard.rules import is_cross_site
from engine.core.errors import Problem
from engine.core.hosts import is_loopback_ip
from engine.guard.access import FULL_ACCESS, Access
from engine.guard.caller import ANONYMOUS, Caller

JWT_DOTS: Final = 2
_ACTOR: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._@:-]{0,63}")


class PublicPaths:
    """A set of paths that need no API key, given as exact paths and regular expressions."""

    def __init__(self, paths: Collection[str | re.Pattern[str]]):
        self._exact = {path for path in paths if isinstance(path, str)}
        self._patterns = [path for path in paths if not isinstance(path, str)]

    def __contains__(self, path: str) -> bool:
        return path in self._exact or any(pattern.fullmatch(path) for pattern in self._patterns)


def is_open(path: str) -> bool:
    """Return whether a path of Chronos itself can be called without an API key.

    Third-party paths are left out, because the check that blocks other local users lets them write
    to any path that needs no key.
    """
    return path in _builtin_public_paths()


@cache
def _builtin_public_paths() -> PublicPaths:
    declared = [
        path for feature in features() if feature.is_builtin for path in feature.public_paths
    ]
    return PublicPaths(["/openapi.json", exposure.PATH, *declared])


class Authenticate:
    """Middleware that identifies the caller with the configured authentication method.

    Args:
        settings: the authentication settings.
        callers: resolves credentials to callers.
        trusts: returns whether a local user has full access without authentication.
        also_open: additional paths that need no API key.
    """

    def __init__(
        self,
        app: ASGIApp,
        *,
        settings: AuthSettings,
        callers: Callers,
        trusts: Callable[[int | None], bool],
        also_open: Collection[str | re.Pattern[str]] = (),
    ):
        self.app = app
        self.settings = settings
        self._open = PublicPaths(also_open)
        self._callers = callers
        self._trusts = trusts

    def __call__(self, scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
        """Pass the request on with its caller, or respond with 401."""
        if scope["type"] not in ("http", "websocket"):
            return self.app(scope, receive, send)
        address = str((scope.get("client") or ("",))[0])
        if self.settings.type == "none":
            scope["chronos.actor"] = self._local_caller(scope, address)
            return self.app(scope, receive, send)
        return self._authenticate(scope, receive, send, address)

    def _local_caller(self, scope: Scope, address: str) -> Caller:
        """Return the caller of a node without authentication."""
        if not self._trusts(scope[PEER_UID]()) and is_open(scope["path"]):
            return Caller(ANONYMOUS, Access(), address)  # as on a node with logins
        return Caller(_claimed_actor(scope) or ANONYMOUS, FULL_ACCESS, address)

    async def _authenticate(self, scope: Scope, receive: Receive, send: Send, address: str) -> None:
        headers = Headers(scope=scope)

        async def identify() -> Caller | None:
            return (await self._identify(scope, headers, address))[0]

        actor, problem = await self._identify(scope, headers, address)
        if actor:
            scope["chronos.actor"] = actor
            await serve_while_permitted(
                self.app, scope, receive, send, caller=actor, identify=identify
            )
        elif scope["path"] in self._open or is_open(scope["path"]):
            scope["chronos.actor"] = Caller(ANONYMOUS, Access(), address)
            await self.app(scope, receive, send)
        else:
            message = f"{problem.field} {problem.reason}"
            refusal = scope.get(REFUSAL) or failure("UNAUTHENTICATED", message, [problem])
            await refusal(scope, receive, send)

    async def _identify(
        self, scope: Scope, headers: Headers, address: str
    ) -> tuple[Caller | None, Problem]:
        """Return the request's authenticated caller, and the error to report if there is none."""
        text = presented_credential(headers)
        # A browser presents its client certificate whichever page causes the request.
        if text or ("origin" not in headers and is_cross_site(headers)):
            return await self._identify_by_credential(text, address)
        names = scope.get("state", {}).get(NAMES, ())
        return self._callers.by_certificate(names, address), _KEY_NEEDED

    async def _identify_by_credential(
        self, text: str, address: str
    ) -> tuple[Caller | None, Problem]:
        """Return the caller for an API key, session or JWT, and the problem if there is none."""
        caller = self._callers.by_key(text, address)
        if caller is not None:
            await self._callers.record_groups(text)
        elif text.count(".") == JWT_DOTS:
            try:
                caller = await self._callers.by_token(text, address)
            except Untrusted as error:
                return None, replace(_KEY_NEEDED, reason=f"was rejected: {error}")
        return caller, _KEY_NEEDED


def presented_credential(headers: Headers) -> str:
    """Return the API key or session token in a request's headers."""
    api_key = headers.get("x-api-key", "")
    scheme, _, token = headers.get("authorization", "").partition(" ")
    return token.strip() if not api_key and scheme.lower() == "bearer" else api_key


_KEY_NEEDED: Final = Problem(
    "Authorization",
    "has no valid API key or session for this cluster",
    "run chronosctl login, or send Authorization: Bearer <key>",
)


def _claimed_actor(scope: Scope) -> str:
    """Return the user name that a local caller declares in the `X-Chronos-Actor` header."""
    client = scope.get("client")
    name = header_value(scope, b"x-chronos-actor")
    if name and _ACTOR.fullmatch(name) and (client is None or is_loopback_ip(client[0])):
        return name
    return ""
