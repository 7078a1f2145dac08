"""Decides which requests a server refuses before it authenticates or routes them.

There are two threats. A web page can make the user's browser send requests to any address, and
another user of the machine can connect to any loopback port. The rules and their limits are
described in `docs/security/request-guard.md`.
"""

from __future__ import annotations

import ipaddress
import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Final, NamedTuple

from engine.core.errors import Problem

FRAMING_HEADERS: Final = (
    (b"content-security-policy", b"frame-ancestors 'self'"),
    (b"x-frame-options", b"SAMEORIGIN"),
)
"""Headers added to every response, so that no other origin can show it in a frame."""
ROOT_UID: Final = 0
_FORM_TYPES: Final = frozenset(
    {"application/x-www-form-urlencoded", "multipart/form-data", "text/plain"}
)
_DEFAULT_PORTS: Final = {"http": ":80", "https": ":443"}
_QUOTED_MAX: Final = 100


@dataclass(frozen=True, slots=True)
class Request:
    """The parts of an HTTP request or WebSocket handshake that the rules use.

    Attributes:
        method: the HTTP method, or "WEBSOCKET".
        headers: by lowercase name.
        port: the port that the server listens on.
        peer_uid: returns the local user who opened the connection, or None if that is unknown.
    """

    method: str
    path: str
    headers: Mapping[str, str]
    port: int | None
    peer_uid: Callable[[], int | None]


class Rejection(NamedTuple):
    """Why a request is refused, with the HTTP status and the API's error code."""

    problem: Problem
    status: int = 403
    code: str = "FORBIDDEN"

    @property
    def message(self) -> str:
        """The reason for the rejection and its remedy, as one line."""
        return f"{self.problem.field} {self.problem.reason}; {self.problem.hint}"


class Policy(ABC):
    """The server-specific settings and checks that the request guard's rules depend on.

    The asynchronous methods may be slow. They are called only for unusual requests.

    Attributes:
        own_origins: the server's public origins, for proxies that replace the Host header.
        allowed_origins: other origins whose pages may send requests; `*` means all.
        origin_hint: what to configure when an origin is refused.
        host_hint: what to configure when a host name is refused.
        proxy_hint: how to set up a reverse proxy whose host name is refused.
    """

    own_origins: Collection[str] = ()
    allowed_origins: Collection[str] = ()
    origin_hint: str
    host_hint: str
    proxy_hint = "send this server's own address as Host and the public name as X-Forwarded-Host"

    @abstractmethod
    def accepts_cross_site(self, request: Request) -> bool:
        """Return whether to serve a cross-site request with no Origin, like a link or image."""

    @abstractmethod
    async def accepts_host(self, request: Request) -> bool:
        """Return whether to serve a request although its Host is a public DNS name."""

    @abstractmethod
    async def accepts_user(self, request: Request) -> bool:
        """Return whether to serve a request that is from neither the server's user nor root."""

    def is_open_to_any_user(self, request: Request) -> bool:
        """Return whether any operating system user of this machine may make this request."""
        return False

    def missing_credentials(self) -> tuple[str, str]:
        """Return what the node lacks to identify a caller in another way, and how to add it."""
        return "logins", "set auth.type to api_key"

    def expects_json(self, request: Request) -> bool:
        """Return whether a request is for a route to which the server's pages post no forms."""
        return False


async def check_request(request: Request, policy: Policy) -> Rejection | None:
    """Return why the request is refused, or None if it may proceed."""
    return (
        _check_origin(request, policy)
        or _check_content_type(request, policy)
        or await _check_host(request, policy)
        or await check_user(request, policy)
    )


def _check_origin(request: Request, policy: Policy) -> Rejection | None:
    """Refuse requests that a page of another origin caused (cross-site request forgery)."""
    origin = request.headers.get("origin")
    if origin is None:
        if not is_cross_site(request.headers) or policy.accepts_cross_site(request):
            return None
        reason = "is missing from a request that a page of another origin caused"
        hint = "enter the URL in the browser's address bar, or call it from a program"
    elif is_listed(origin, policy.allowed_origins) or _is_own(origin, request.headers, policy):
        return None
    elif origin == "null":
        reason = "is 'null', which browsers send for local files, sandboxed frames and redirects"
        hint = "send the request directly from a page served over HTTP or HTTPS, or from a program"
    else:
        hint = policy.origin_hint
        reason = f"{origin[:_QUOTED_MAX]!r} is neither this server's own nor an allowed origin"
    return Rejection(Problem("Origin", reason, hint))


def is_listed(origin: str | None, allowed: Collection[str]) -> bool:
    """Return whether an Origin header is on a list of allowed origins."""
    return origin is not None and (origin in allowed or "*" in allowed)


def is_cross_site(headers: Mapping[str, str]) -> bool:
    """Return whether the browser reports that a page of another origin caused the request.

    Following a link within one site, such as from the console's port to the API's, does not count.
    """
    site = headers.get("sec-fetch-site")
    return site == "cross-site" or (site == "same-site" and not is_link(headers))


def is_link(headers: Mapping[str, str]) -> bool:
    """Return whether the browser loads the response as a top-level page, not in a frame."""
    return headers.get("sec-fetch-dest") == "document"


def _is_own(origin: str, headers: Mapping[str, str], policy: Policy) -> bool:
    """Return whether an origin is the one at which the browser reaches this server.

    The scheme is not compared, because a proxy may terminate TLS. A page of another origin cannot
    set any of the headers used here.
    """
    scheme, _, authority = origin.lower().partition("://")
    if scheme not in _DEFAULT_PORTS or not authority:
        return False
    if origin in policy.own_origins or headers.get("sec-fetch-site") == "same-origin":
        return True
    hosts = (headers.get("host", ""), headers.get("x-forwarded-host", "").partition(",")[0])
    return any(host.lower() in (authority, authority + _DEFAULT_PORTS[scheme]) for host in hosts)


def _check_content_type(request: Request, policy: Policy) -> Rejection | None:
    """Refuse HTML forms where JSON is expected, since browsers post them without a preflight.

    This is a second line of defense for origins that only appear to be the server's own.
    """
    origin = request.headers.get("origin")
    if origin is None or is_listed(origin, policy.allowed_origins):
        return None
    media_type = request.headers.get("content-type", "").partition(";")[0].strip().lower()
    if request.method != "POST" or media_type not in _FORM_TYPES:
        return None
    if not policy.expects_json(request):
        return None
    reason = f"{media_type} is not accepted from a web page"
    problem = Problem("Content-Type", reason, f"send application/json, or {policy.origin_hint}")
    return Rejection(problem, 415, "UNSUPPORTED_MEDIA_TYPE")


async def _check_host(request: Request, policy: Policy) -> Rejection | None:
    """Refuse host names that an attacker's DNS server could point here (DNS rebinding)."""
    name, _ = split_host(request.headers.get("host", ""))
    if not is_public_name(name) or await policy.accepts_host(request):
        return None
    reason = f"{name[:_QUOTED_MAX]!r} is not a name of this machine"
    hint = f"{policy.host_hint}; behind a reverse proxy, {policy.proxy_hint}"
    return Rejection(Problem("Host", reason, hint))


def split_host(host: str) -> tuple[str, str]:
    """Split a Host header into the lowercase name and the port, which may be empty."""
    name, colon, port = host.rpartition(":")
    if not colon or not port.isdecimal():
        name, port = host, ""
    return name.strip("[]").lower(), port


@lru_cache(maxsize=16)  # clients use few names, and parsing an IP address is slow
def is_public_name(name: str) -> bool:
    """Return whether a host name could belong to someone else's DNS zone."""
    if "." not in name or name.endswith(".localhost"):
        return False
    try:
        ipaddress.ip_address(name)
    except ValueError:
        return True
    return False


async def check_user(request: Request, policy: Policy) -> Rejection | None:
    """Refuse other users of this machine, unless they are trusted or have to log in."""
    if policy.is_open_to_any_user(request):
        return None
    uid = request.peer_uid()
    if uid in (ROOT_UID, os.geteuid()) or await policy.accepts_user(request):
        return None
    user = "an unidentified user" if uid is None else f"another user (uid {uid})"
    lacking, remedy = policy.missing_credentials()
    reason = f"is from {user}, and the node has no {lacking}"
    hint = f"{remedy}, or add the user to the node's auth.trusted_users"
    if uid is None:
        hint += ' (only "*", which trusts everyone, matches an unidentified user)'
    return Rejection(Problem("Connection", reason, hint))
