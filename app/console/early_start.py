"""Has the node start its analysis process while a browser is still loading the console."""

from __future__ import annotations

import threading
from contextlib import closing, suppress
from typing import Final

from starlette.requests import Request
from starlette.types import ASGIApp, Receive, Scope, Send

from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.client.timeouts import REPORT_TIMEOUT_S
from app.config.environment import client_environment
from app.console.cookie import session_cookie_name

_starting: Final = threading.Lock()


class EarlyStart:
    """Middleware that starts the process, as the visitor, when a browser requests a page."""

    def __init__(self, app: ASGIApp):
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope.get("method") == "GET":
            request = Request(scope)
            is_page = "text/html" in request.headers.get("accept", "")
            if is_page and _starting.acquire(blocking=False):
                threading.Thread(target=_start, args=(request.cookies,), daemon=True).start()
        await self._app(scope, receive, send)


def _start(cookies: dict[str, str]) -> None:
    try:
        url, api_key = client_environment()
        token = api_key or cookies.get(session_cookie_name(url))
        # The page reports any error, and a visitor who has yet to log in is refused.
        with suppress(ApiError, Unreachable), closing(ApiClient(url, token)) as client:
            if "execution:read" in client.auth.whoami()["permissions"]:
                start_analysis_process(client)
    finally:
        _starting.release()


def start_analysis_process(client: ApiClient) -> None:
    """Send the cheapest request that needs the process in which the node draws charts."""
    nothing = {"ids": ["none"]}
    client.send("POST", "/api/v1/explore/anomalies", document=nothing, timeout=REPORT_TIMEOUT_S)
