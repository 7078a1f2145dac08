"""The REST API's policy for blocking cross-site requests and untrusted local users."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from starlette.responses import Response

from app.api.middleware.authenticate import is_open
from app.api.problems import failure
from app.request_guard import exposure
from app.request_guard.exposure import Exposure
from app.request_guard.rules import ROOT_UID, Policy, Rejection, Request

if TYPE_CHECKING:
    from app.node.services import Services


class ApiPolicy(Policy):
    """The REST API's policy for blocking cross-site requests and untrusted local users.

    Without authentication, other local users can reach only the paths that need no key, where they
    have no permissions, and the metrics.
    """

    origin_hint = "add the origin to server.http.cors_origins"
    host_hint = "use localhost, or set auth.type to api_key"

    def __init__(self, services: Services):
        config = services.config
        self._config = config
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
        """Accept trusted local users."""
        return self.trusts(request.peer_uid())

    def trusts(self, uid: int | None) -> bool:
        """Return whether a local user has every permission while authentication is off."""
        return uid == ROOT_UID or uid in self._trusted_uids or self._config.auth.trusts_everyone

    def is_open_to_any_user(self, request: Request) -> bool:
        """Return whether a request needs no permission, or has its credentials checked."""
        path = request.path
        if path.startswith("/internal/") and path != exposure.PATH:
            # The peer token is derived from this secret, so without one anyone can compute it.
            return bool(self._config.cluster.raft.secret) and (self._authenticates or is_open(path))
        if self._authenticates:
            return True
        if path == self._config.metrics.prometheus.path:
            return self._config.metrics.prometheus.enabled
        # Without authentication, the AWS-compatible routes do not check signatures.
        return is_open(path) and not path.startswith("/aws/")

    def missing_credentials(self) -> tuple[str, str]:
        """Name the Raft secret on a node with logins, where only its peers' routes are refused."""
        if self._authenticates:
            return "Raft secret", "set cluster.raft.secret on all nodes"
        return super().missing_credentials()

    def exposure(self) -> Exposure:
        """Return whether this node authenticates callers or is restricted to trusted users."""
        if self._authenticates:
            return Exposure(authenticates=True, restricted=False)
        restricted = not self._config.auth.trusts_everyone
        return Exposure(restricted=restricted, trusted_uids=self._trusted_uids)


def error_response(rejection: Rejection) -> Response:
    """Convert a rejection by the cross-site and local-user checks to an API error response."""
    return failure(rejection.code, rejection.message, [rejection.problem])
