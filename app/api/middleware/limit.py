"""Rate limiting: by client address before authentication, then by caller.

Every response reports the remaining allowance in the `RateLimit` headers of the IETF draft, and in
the older `X-RateLimit-*` headers, whose reset time is in seconds since 1970.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Awaitable
from functools import lru_cache
from typing import Final

from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from app.api.limits.buckets import Bucket, Limit
from app.api.limits.limits import Limits
from app.api.problems import failure
from engine.core.clock import SECOND_US, Clock
from engine.core.errors import Problem
from engine.guard.caller import ANONYMOUS

EVENTS_PATH: Final = "/api/v1/events"
UNLIMITED: Final = frozenset({"/health", "/live", "/ready", EVENTS_PATH})
"""Paths whose reads have no rate limit: probes must always work, and a stream is one request."""
WHOAMI_PATH: Final = "/api/v1/auth/whoami"
"""`chronosctl` calls this before a command, so a known caller has a separate allowance for it."""
PEER_PATH_PREFIX: Final = "/internal/"
APPLIED_LIMITS: Final = "chronos.limits"
"""ASGI scope key for the rate limits applied to a request and the buckets that it drew from."""
_ADDRESS_MAX: Final = 45
"""Maximum length of an IP address in text form."""
_UNKNOWN: Final = "unknown"

AppliedLimits = list[tuple[Limit, Bucket]]


class AddressRateLimitMiddleware:
    """Middleware that rate limits by client address and adds the rate limit headers."""

    def __init__(self, app: ASGIApp, *, limits: Limits, clock: Clock):
        self.app = app
        self._limits = limits
        self._clock = clock

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass the request on, or respond with 429."""
        path = scope.get("path", "")
        is_exempt = path in UNLIMITED and scope.get("method") in ("GET", "HEAD")
        if scope["type"] != "http" or is_exempt or path.startswith(PEER_PATH_PREFIX):
            await self.app(scope, receive, send)
            return
        standings: AppliedLimits = []
        scope[APPLIED_LIMITS] = standings

        def send_with_limits(message: Message) -> Awaitable[None]:
            if message["type"] == "http.response.start" and standings:
                message["headers"] = [
                    *message.get("headers", ()),
                    *self._rate_limit_headers(standings),
                ]
            return send(message)

        limit = None if _sends_events(scope) else self._limits.address
        if limit is not None:
            bucket, is_let_in = await self._limits.take(limit, address_bucket_key(scope))
            standings.append((limit, bucket))
            if not is_let_in:
                await rate_limited_response(limit, bucket)(scope, receive, send_with_limits)
                return
        await self.app(scope, receive, send_with_limits)

    def _rate_limit_headers(self, standings: AppliedLimits) -> list[tuple[bytes, bytes]]:
        """Build the rate limit headers. The `X-RateLimit-*` ones describe only the last limit."""
        items = []
        for limit, bucket in standings:
            remaining, seconds = limit.remaining(bucket)
            items.append(b'"%b";r=%d;t=%d' % (limit.name.encode(), remaining, seconds))
        reset = self._clock.now_us() // SECOND_US + seconds
        return [
            (b"ratelimit-policy", b", ".join(limit.policy for limit, _ in standings)),
            (b"ratelimit", b", ".join(items)),
            (b"x-ratelimit-limit", b"%d" % limit.rate.requests),
            (b"x-ratelimit-remaining", b"%d" % remaining),
            (b"x-ratelimit-reset", b"%d" % reset),
        ]


class CallerRateLimitMiddleware:
    """Middleware that rate limits authenticated callers across all their addresses."""

    def __init__(self, app: ASGIApp, *, limits: Limits):
        self.app = app
        self._limits = limits

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass the request on, or respond with 429."""
        standings: AppliedLimits | None = scope.get(APPLIED_LIMITS)
        limit = self._limits.events if _sends_events(scope) else self._limits.caller
        if standings is not None and (key := str(scope["chronos.actor"])) != ANONYMOUS:
            if scope["path"] == WHOAMI_PATH:
                limit, key = limit or self._limits.address, f"{WHOAMI_PATH} {key}"
                for _, address_bucket in standings:
                    address_bucket.here += 1
            if limit is not None:
                bucket, is_let_in = await self._limits.take(limit, key)
                standings.append((limit, bucket))
                if not is_let_in:
                    await rate_limited_response(limit, bucket)(scope, receive, send)
                    return
        await self.app(scope, receive, send)


def _sends_events(scope: Scope) -> bool:
    return scope.get("path") == EVENTS_PATH and scope.get("method") == "POST"


def rate_limited_response(limit: Limit, bucket: Bucket) -> Response:
    """Return the 429 response for a client that exceeded a rate limit."""
    _, seconds = limit.remaining(bucket)
    count, window_s = limit.rate
    reason = f"sent more than {count} requests in {window_s} s"
    problem = Problem(
        limit.name, reason, "wait for the time in Retry-After, then send requests more slowly"
    )
    headers = {"Retry-After": str(max(1, seconds))}
    return failure("RATE_LIMITED", f"this {limit.name} {reason}", [problem], headers=headers)


def address_bucket_key(scope: Scope) -> str:
    """Return the rate limit key for a client address.

    IPv6 addresses are grouped by /64, because one machine may have the whole network.
    """
    client = scope.get("client")
    host: str = client[0] if client else _UNKNOWN
    if len(host) > _ADDRESS_MAX:
        return _UNKNOWN  # an invalid value forwarded by a proxy
    return _network(host) if ":" in host else host


@lru_cache(maxsize=4096)
def _network(host: str) -> str:
    try:
        address = ipaddress.IPv6Address(host)
    except ValueError:
        return _UNKNOWN
    if address.ipv4_mapped is not None:
        return str(address.ipv4_mapped)
    return str(ipaddress.IPv6Address(int(address) >> 64 << 64)) + "/64"


async def check_caller_limit(limits: Limits, caller: str) -> Response | None:
    """Count a request whose caller a route has identified, and return its refusal, if any."""
    if limits.caller is None:
        return None
    bucket, is_allowed = await limits.take(limits.caller, str(caller))
    return None if is_allowed else rate_limited_response(limits.caller, bucket)
