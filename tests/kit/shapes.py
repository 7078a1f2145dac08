"""Validates API responses in tests against OpenAPI, and rejects undeclared fields."""

from __future__ import annotations

import json
from functools import cache
from typing import Any

from fastapi.routing import APIRoute
from pydantic import TypeAdapter, ValidationError
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from app.api.envelope import Failure
from app.api.routing import TypedRoute
from tests.kit.forks import ROOT

JSON = "application/json"
DOCUMENT = ROOT / "docs" / "reference" / "openapi.json"
_ADAPTERS: dict[tuple[str, int], TypeAdapter[Any]] = {}
"""The validator of each endpoint and status."""


@cache
def declared() -> dict[str, Any]:
    """Return the operations of the committed OpenAPI document, by path and method.

    Generating the document takes seconds, and another test checks that this copy is current.
    """
    paths: dict[str, Any] = json.loads(DOCUMENT.read_bytes())["paths"]
    return paths


class ResponseValidator:
    """ASGI middleware that fails the test if a response does not match its declaration."""

    def __init__(self, app: ASGIApp):
        self.app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward the request, then validate the response."""
        start: Message = {}
        body = bytearray()

        async def keep(message: Message) -> None:
            if message["type"] == "http.response.start":
                start.update(message)
            else:
                body.extend(message.get("body", b""))
            await send(message)

        await self.app(scope, receive, keep)
        route = scope.get("route")
        if isinstance(route, APIRoute) and route.include_in_schema and start:
            kind = dict(start["headers"]).get(b"content-type", b"").decode()
            check(route, scope["method"], start["status"], kind, bytes(body))


def check(route: APIRoute, method: str, status: int, kind: str, body: bytes) -> None:
    """Fail if the response has an undeclared status or field.

    Raises:
        AssertionError: lists the location of each mismatch.
    """
    if route.path_format == "/echo":  # returns whatever the caller requests
        return
    operation = declared().get(route.path_format, {}).get(method.lower())
    if operation is None or status in (304, 500) or not body:
        return
    endpoint = f"{method} {route.path_format}"
    assert str(status) in operation["responses"], (
        f"{endpoint} does not declare {status}: {body[:300]!r}"
    )
    if kind != JSON:
        return
    if (endpoint, status) not in _ADAPTERS:
        responses = route.all_responses() if isinstance(route, TypedRoute) else route.responses
        model = Failure if status >= 400 else responses.get(status, {}).get("model")
        _ADAPTERS[endpoint, status] = TypeAdapter(model or Any)
    try:
        _ADAPTERS[endpoint, status].validate_json(body, strict=True, extra="forbid")
    except ValidationError as error:
        if "recursion limit exceeded" in error.errors()[0]["msg"]:
            return  # events may be nested more deeply than pydantic can parse
        errors = [
            f"{'.'.join(map(str, detail['loc']))}: {detail['msg']}"
            for detail in error.errors()
            if "dispatch" not in detail["loc"]  # its models parse input, which is not redacted
        ]
        assert not errors, f"{endpoint} does not respond as declared: {errors[:8]}"
