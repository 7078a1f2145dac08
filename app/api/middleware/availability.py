"""Responds with 503 while this node has not caught up, or is not a member of its cluster.

This precedes authentication, because such a node may not know a valid key.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from typing import TYPE_CHECKING, Final

from starlette.types import ASGIApp, Receive, Scope, Send

from app.api.problems import failure
from engine.core.errors import Problem

if TYPE_CHECKING:
    from app.node.control_interface import NodeControl

REFUSAL: Final = "chronos.unavailable"
"""Key in a diagnostic request's scope for the response that replaces a 401."""
DIAGNOSTIC_PATHS: Final = (
    "/health",
    "/ready",
    "/live",
    "/api/v1/cluster/status",
    "/api/v1/auth/whoami",
)
STARTUP_S: Final = 30.0
"""For this long after a start, a request waits up to `WAIT_S` before it is refused."""
WAIT_S: Final = 4.0
POLL_S: Final = 0.02


class AvailabilityMiddleware:
    """Middleware that passes on only diagnostic and internal requests until the node can serve."""

    def __init__(self, app: ASGIApp, *, node: NodeControl, metrics_path: str):
        self.app = app
        self._node = node
        self._diagnostic_paths = {*DIAGNOSTIC_PATHS, metrics_path}

    def __call__(self, scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
        passes = scope["type"] == "lifespan" or self._node.is_serving()
        return (self.app if passes else self._wait_or_refuse)(scope, receive, send)

    async def _wait_or_refuse(self, scope: Scope, receive: Receive, send: Send) -> None:
        node, path = self._node, scope["path"]
        is_diagnostic = path in self._diagnostic_paths or path.startswith("/internal/")
        until_s = 0 if is_diagnostic else min(node.uptime_s() + WAIT_S, STARTUP_S)
        while not node.is_serving() and node.uptime_s() < until_s:  # noqa: ASYNC110  # other threads
            await asyncio.sleep(POLL_S)
        respond = self.app
        if not node.is_serving() and (problem := node.health_problem()):
            scope[REFUSAL] = failure(
                problem.code,
                f"this node cannot serve requests right now: {problem.reason}",
                [Problem("node", problem.reason, problem.hint)],
                status=503,
                headers={"X-Chronos-Unprocessed": "true"},
            )
            respond = self.app if is_diagnostic else scope[REFUSAL]
        await respond(scope, receive, send)
