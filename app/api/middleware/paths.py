"""Normalizes a request's method and path before routing.

`HEAD` works wherever `GET` does. Job names are distinguished from job subresources:
`jobs/default/forecast` means the job `default/forecast` if it exists, and otherwise the forecast of
the job `default`.
"""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from typing import Final

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import Job

ORIGINAL_PATH: Final = "chronos.path"
"""ASGI scope key for the path as the client sent it."""
JOB_NAME_SEPARATOR: Final = "\x1f"
"""Replaces the slash in a resolved `namespace/name`. No name can contain this character."""
_JOBS: Final = "/api/v1/jobs/"
_SECRET_SEGMENT: Final = re.compile(
    r"^(/ping/|/api/v[123]/checks/|/answer/|/in/[^/]+/[^/]+/|/(?=[0-9A-Fa-f-]{32}))[^/]+"
)


def original_path(scope: Scope) -> str:
    """Return the request path as the client sent it."""
    path: str = scope.get(ORIGINAL_PATH, scope["path"])
    return path


def redacted_path(scope: Scope) -> str:
    """Return the request path for logs and the audit, redacting a capability URL's secret.

    >>> redacted_path({"path": "/ping/5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278/fail"})
    '/ping/***/fail'
    """
    return _SECRET_SEGMENT.sub(rf"\1{HIDDEN}", original_path(scope))


class PathMiddleware:
    """Middleware that resolves job names in paths and serves `HEAD` through `GET` routes.

    `find_job` looks up jobs by ID and by `namespace/name`. The path keeps the job's name and not
    its ID, because the name may refer to another job by the time the route, which may first catch
    up with other nodes, looks it up.
    """

    def __init__(self, app: ASGIApp, *, find_job: Callable[[str], Job | None]):
        self.app = app
        self._find_job = find_job

    def __call__(self, scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
        """Pass the request on with a job's name as one path segment, and `HEAD` as `GET`."""
        if scope["type"] != "http":
            return self.app(scope, receive, send)
        path: str = scope["path"]
        if path.startswith(_JOBS) and path.count("/", len(_JOBS)):
            scope[ORIGINAL_PATH] = path
            scope["path"] = self._resolve_job_path(path)
        if scope["method"] == "HEAD":
            return self._head(scope, receive, send)
        return self.app(scope, receive, send)

    def _resolve_job_path(self, path: str) -> str:
        namespace, name, *below = path[len(_JOBS) :].split("/")
        if self._find_job(namespace) is not None:
            return path
        if self._find_job(f"{namespace}/{name}") is None:
            return path
        return _JOBS + "/".join([f"{namespace}{JOB_NAME_SEPARATOR}{name}", *below])

    async def _head(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Send only the headers of the `GET` response, and stop a stream after them."""
        scope["method"] = "GET"
        ended = False

        async def receive_until_ended() -> Message:
            return {"type": "http.disconnect"} if ended else await receive()

        async def send_head(message: Message) -> None:
            nonlocal ended
            if message["type"] == "http.response.start":
                scope["method"] = "HEAD"  # tells the server not to write a body
                await send(message)
                await send({"type": "http.response.body", "body": b"", "more_body": False})
                ended = True

        await self.app(scope, receive_until_ended, send_head)
