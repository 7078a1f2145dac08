"""Middleware for Flask and other WSGI applications.

`app.wsgi_app = ChronosMiddleware(app.wsgi_app, service, around=app.app_context)`
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from concurrent.futures import wait
from contextlib import AbstractContextManager, nullcontext
from http import HTTPStatus
from io import BytesIO
from typing import Any

from .memory import Answer
from .run import Run
from .service import BODY_MAX, PATIENCE_S, Service

Environment = dict[str, Any]
Application = Callable[[Environment, Any], Iterable[bytes]]


class ChronosMiddleware:
    """WSGI middleware that handles requests from Chronos and registers jobs at startup.

    `around` creates the context that job functions need, such as a Flask application context.
    """

    def __init__(
        self,
        app: Application,
        service: Service,
        around: Callable[[], AbstractContextManager[object]] = nullcontext,
    ):
        self._app = app
        self._service = service
        service.around = around
        service.start()

    def __call__(self, environ: Environment, start_response: Any) -> Iterable[bytes]:
        """Handle a request from Chronos, or pass any other request to the application."""
        path = environ.get("PATH_INFO", "").encode("latin-1").decode(errors="replace")
        if not self._service.takes(path):
            return self._app(environ, start_response)
        length = environ.get("CONTENT_LENGTH") or "0"
        if not length.isdecimal() or int(length) > BODY_MAX:
            return _answered(Answer(413, "the request body is too large"), start_response)
        body = environ["wsgi.input"].read(int(length))
        headers = {
            name.removeprefix("HTTP_").replace("_", "-"): text
            for name, text in environ.items()
            if name.startswith("HTTP_")
        }
        met = self._service.receive(path, headers, body)
        if isinstance(met, Run):
            work = self._service.begin(path, met)
            if work is None:
                return self._pass(met, environ | {"wsgi.input": BytesIO(body)}, start_response)
            wait([work], PATIENCE_S)
            met = met.answer()
        return _answered(met, start_response)

    def _pass(self, run: Run, environ: Environment, start_response: Any) -> Iterable[bytes]:
        """Pass a run to one of the application's own routes, and record the response."""
        status, kind, body = 500, "", b""

        def started(line: str, headers: list[tuple[str, str]], *rest: Any) -> Any:
            nonlocal status, kind
            status = int(line[:3])
            kind = {name.lower(): text for name, text in headers}.get("content-type", "")
            return start_response(line, headers, *rest)

        try:
            with run.current():
                parts = self._app(environ, started)
                try:
                    body = b"".join(parts)
                finally:
                    getattr(parts, "close", lambda: None)()
        finally:
            self._service.passed(run, status, body, kind)
        return [body]


def _answered(answer: Answer, start_response: Any) -> Iterable[bytes]:
    line = f"{answer.status} {HTTPStatus(answer.status).phrase}"
    start_response(line, answer.headers)
    return [answer.body.encode()]
