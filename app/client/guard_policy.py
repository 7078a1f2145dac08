"""The request guard's policy for servers that call a node on behalf of their own callers."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from app.client.connection import choose_node, connection_options
from app.request_guard.exposure import Exposure, fetch_exposure
from app.request_guard.rules import Policy, Request
from engine.core.clock import SystemClock
from engine.core.hosts import is_this_machine

CACHE_US: Final = 5_000_000
"""How long a node's report that it authenticates callers is reused."""


class FrontendPolicy(Policy):
    """Request guard policy of the MCP server, and base class of the console's policy.

    The node sees all calls from such a server as coming from the user who runs it. The server
    therefore refuses the users that the node would refuse.
    """

    origin_hint = "call this server from a program, not from a web page"
    host_hint = "use localhost"

    def __init__(self, node_url: Callable[[], str]):
        self._node_url = node_url
        self._last: Exposure | None = None
        self._clock = SystemClock()
        self._valid_until_us = 0

    def accepts_cross_site(self, request: Request) -> bool:
        """Reject all cross-site requests."""
        return False

    async def accepts_host(self, request: Request) -> bool:
        """Reject an incoming `Host` header that is not one of the names allowed by default."""
        return False

    async def accepts_user(self, request: Request) -> bool:
        """Accept a request only from an operating system user that the node would accept."""
        exposure = await self.exposure()
        return not exposure.restricted or request.peer_uid() in exposure.trusted_uids

    async def exposure(self) -> Exposure:
        """Return the node's access restrictions, or a cautious guess if it is unreachable."""
        now_us = self._clock.monotonic_us()
        if self._last is not None and now_us < self._valid_until_us:
            return self._last
        url = await choose_node(self._node_url())
        reported = await fetch_exposure(url, connection_options(url))
        if reported is not None:
            self._last = reported
        elif self._last is None:
            # Only a node on loopback can run without authentication.
            is_remote = not is_this_machine(url)
            self._last = Exposure(authenticates=is_remote, restricted=not is_remote)
        elif not self._last.authenticates:  # the node may be restarting with fewer trusted users
            self._last = self._last._replace(restricted=True)
        self._valid_until_us = now_us + (CACHE_US if self._last.authenticates else 0)
        return self._last
