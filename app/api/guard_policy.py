"""The REST API's policy for blocking cross-site requests and untrusted local users."""

from __future__ import annotations

import asyncio
import os
import re
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

from starlette.responses import Response

from app.api.middleware.authenticate import is_open
from app.api.problems import failure
from app.node.peers import peer_client_options
from app.request_guard import exposure
from app.request_guard.exposure import Exposure, fetch_exposure
from app.request_guard.rules import Policy, Rejection, Request

if TYPE_CHECKING:
    from app.node.services import Services

_READ_METHODS: Final = frozenset({"GET", "HEAD", "OPTIONS"})
_COMMAND_SCHEMES: Final = ("ssh:", "docker:", "docker+tcp:")
"""URL schemes of the connections through which jobs run commands."""
_WORKER_PROTOCOL: Final = re.compile(
    r"PUT /api/v1/workers/[^/]+|POST /api/v1/workers/[^/]+/(claim|report)"
)


class ApiPolicy(Policy):
    """The REST API's policy for blocking cross-site requests and untrusted local users.

    Without authentication, a cluster that can run commands is read-only for other local users.
    Nearly every kind of change can lead to a command, if only through an HTTP job that calls this
    API as the node's user, so the policy does not try to distinguish them.
    """

    origin_hint = "add the origin to server.http.cors_origins"
    host_hint = "use localhost, or set auth.type to api_key"

    def __init__(self, services: Services):
        config = services.config
        self._config = config
        self._view = services.view
        self._peers = services.context.peers
        self._authenticates = config.auth.type != "none"
        self._trusted_uids = (os.geteuid(), *config.auth.trusted_uids())
        self.allowed_origins = config.server.http.cors_origins + config.server.http.event_origins
        if config.notifications.api_url:
            public = urlsplit(config.notifications.api_url)
            self.own_origins = (f"{public.scheme}://{public.netloc}",)

    def accepts_cross_site(self, request: Request) -> bool:
        """Accept cross-site requests if authentication is on, since they carry no credentials."""
        return self._authenticates

    async def accepts_host(self, request: Request) -> bool:
        """Accept any Host header if authentication is on."""
        return self._authenticates

    def expects_json(self, request: Request) -> bool:
        """Return whether a request's body must be JSON.

        Pings, webhooks, request bins and the acknowledgment form take other content types.
        """
        return request.path.startswith(("/api/", "/aws/"))

    async def accepts_user(self, request: Request) -> bool:
        """Accept trusted local users, or any user if the cluster cannot run shell commands."""
        if request.peer_uid() in self._trusted_uids:
            return True
        if _WORKER_PROTOCOL.fullmatch(f"{request.method} {request.path}"):
            # Otherwise a worker that another user runs would lock itself out by registering.
            return not self._config.dispatcher.runs_commands or self._config.auth.trusts_everyone
        return not (await self.exposure(local=False)).restricted

    def is_open_to_any_user(self, request: Request) -> bool:
        """Return whether a request only reads, or has its credentials or signature checked."""
        if self._authenticates:
            return True
        path = request.path
        if path.startswith("/internal/") and path != exposure.PATH:
            # The peer token is derived from this secret, so without one anyone can compute it.
            return bool(self._config.cluster.raft.secret)
        # Without authentication, the AWS-compatible routes do not check signatures.
        return request.method in _READ_METHODS or (is_open(path) and not path.startswith("/aws/"))

    async def exposure(self, *, local: bool) -> Exposure:
        """Return whether this node authenticates callers or is restricted to trusted users.

        With `local`, the other cluster members are not queried.
        """
        if self._authenticates:
            return Exposure(authenticates=True, restricted=False)
        restricted = not self._config.auth.trusts_everyone and (
            self._config.dispatcher.runs_commands
            or self._runs_commands_remotely()
            or (not local and await self._has_restricted_peer())
        )
        return Exposure(restricted=restricted, trusted_uids=self._trusted_uids)

    def _runs_commands_remotely(self) -> bool:
        return self._view.has_workers or any(
            str(connection.body.get("url", "")).lower().startswith(_COMMAND_SCHEMES)
            for connection in self._view.resources("connection")
        )

    async def _has_restricted_peer(self) -> bool:
        """Return whether another node may run shell commands, including those of jobs made here."""
        urls = self._peers.urls()
        reports = await asyncio.gather(
            *(fetch_exposure(url, peer_client_options(url), local=True) for url in urls)
        )
        return any(not report or report.restricted or report.authenticates for report in reports)


def error_response(rejection: Rejection) -> Response:
    """Convert a rejection by the cross-site and local-user checks to an API error response."""
    return failure(rejection.code, rejection.message, [rejection.problem])
