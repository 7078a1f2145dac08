"""Settles what a request is about, before a route is looked for.

`HEAD` is answered wherever `GET` is. A job's name is told from what stands under a job: the path
`jobs/default/forecast` means the job of that name where there is one, and otherwise a part of the
job `default`.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from engine.model.job import Job
from engine.model.redaction import HIDDEN

ASKED: Final = "chronos.path"
"""Where the scope keeps the path as it was asked for."""
JOINED: Final = "\x1f"
"""Stands for the slash of `namespace/name` where that is settled; no name has it."""
_JOBS: Final = "/api/v1/jobs/"
_SECRET_SEGMENT: Final = re.compile(
    r"^(/ping/|/api/v3/checks/|/answer/|/in/[^/]+/[^/]+/|/(?=[0-9A-Fa-f-]{32}))[^/]+"
)


def asked_path(scope: Scope) -> str:
    """The path that the caller wrote."""
    path: str = scope.get(ASKED, scope["path"])
    return path


def redacted_path(scope: Scope) -> str:
    """The same path for logs and the audit, without the secret part of a capability URL.

    >>> redacted_path({"path": "/ping/5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278/fail"})
    '/ping/***/fail'
    """
    return _SECRET_SEGMENT.sub(rf"\1{HIDDEN}", asked_path(scope))


class Settle:
    """See the module; `find_job` knows jobs by id and by `namespace/name`.

    A job stays named by its name: the one of that name may be another by the time that the route,
    which may ask the other nodes first, looks for it.
    """

    def __init__(self, app: ASGIApp, *, find_job: Callable[[str], Job | None]):
        self.app = app
        self._find_job = find_job

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass on, with the job's name in one piece, and as a `GET` where that is meant."""
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return
        path: str = scope["path"]
        if path.startswith(_JOBS) and path.count("/", len(_JOBS)):
            scope[ASKED] = path
            scope["path"] = self._settled(path)
        if scope["method"] == "HEAD":
            await self._head(scope, receive, send)
        else:
            await self.app(scope, receive, send)

    def _settled(self, path: str) -> str:
        namespace, name, *below = path[len(_JOBS) :].split("/")
        if self._find_job(namespace) is not None:
            return path
        if self._find_job(f"{namespace}/{name}") is None:
            return path
        return _JOBS + "/".join([f"{namespace}{JOINED}{name}", *below])

    async def _head(self, scope: Scope, receive: Receive, send: Send) -> None:
        """The head of what `GET` answers; a stream without end stops behind it."""
        scope["method"] = "GET"
        ended = False

        async def receive_until_ended() -> Message:
            return {"type": "http.disconnect"} if ended else await receive()

        async def send_head(message: Message) -> None:
            nonlocal ended
            if message["type"] == "http.response.start":
                scope["method"] = "HEAD"  # the server writes no body by it
                await send(message)
                await send({"type": "http.response.body", "body": b"", "more_body": False})
                ended = True

        await self.app(scope, receive_until_ended, send_head)
