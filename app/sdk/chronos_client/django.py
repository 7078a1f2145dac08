"""Middleware for Django.

In the settings, put `chronos_client.django.ChronosMiddleware` first in `MIDDLEWARE`, and set
`CHRONOS_SERVICE` to the import path of the service, such as `"shop.jobs.service"`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import wait
from contextlib import contextmanager
from typing import Any

from django.conf import settings
from django.db import close_old_connections
from django.http import HttpResponse
from django.utils.module_loading import import_string

from .memory import Answer
from .run import Run
from .service import PATIENCE_S, Service


class ChronosMiddleware:
    """Django middleware that registers a service's jobs and handles Chronos's requests to it."""

    def __init__(self, get_response: Callable[[Any], Any]):
        self._get_response = get_response
        self._service: Service = import_string(settings.CHRONOS_SERVICE)
        self._service.around = _connected
        self._service.start()

    def __call__(self, request: Any) -> Any:
        """Handle a request from Chronos, or pass any other request on to Django."""
        path: str = request.path_info
        if not self._service.takes(path):
            return self._get_response(request)
        met = self._service.receive(path, request.headers, request.body)
        if isinstance(met, Run):
            work = self._service.begin(path, met)
            if work is None:
                return self._pass(met, request)
            wait([work], PATIENCE_S)
            met = met.answer()
        return _response(met)

    def _pass(self, run: Run, request: Any) -> Any:
        """Execute a run through one of the application's own views, and record its response."""
        request.csrf_processing_done = True  # the request's signature is stronger than a CSRF token
        status, kind, response_body = 500, "", b""
        try:
            with run.current():
                response = self._get_response(request)
            status, kind = response.status_code, response.headers.get("Content-Type", "")
            response_body = b"" if response.streaming else response.content
        finally:
            self._service.passed(run, status, response_body, kind)
        return response


@contextmanager
def _connected() -> Iterator[None]:
    """Close a job thread's stale database connections, as Django does around a request."""
    close_old_connections()
    try:
        yield
    finally:
        close_old_connections()


def _response(answer: Answer) -> HttpResponse:
    return HttpResponse(answer.body, status=answer.status, headers=dict(answer.headers))
