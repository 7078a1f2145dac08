"""The API's response envelope, and the conversion of errors to responses.

A client's mistake never causes a 500. Each problem names its field and says how to fix it.
"""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Final

import orjson
from fastapi import FastAPI
from fastapi.exceptions import RequestValidationError
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.routing import Match, Route

from app.api.middleware.paths import original_path
from app.api.middleware.refusals import REFUSAL_AUDITED
from app.auth.throttle import LoginThrottled
from app.writes.policies import PolicyViolationError
from app.writes.refused import Refused
from engine.core.errors import ChronosError, InvalidDocument, NotReady, OutcomeUnknown, Problem
from engine.core.extras import explain
from engine.core.limits.limit import LimitExceeded
from engine.guard.policy.rules import Violation

STATUS: Final[Mapping[str, int]] = {
    "INVALID_JSON": 400,
    "VALIDATION_ERROR": 400,
    "INVALID_TIMEOUT": 400,
    "UNAUTHENTICATED": 401,
    "FORBIDDEN": 403,
    "POLICY_VIOLATION": 403,
    "NOT_FOUND": 404,
    "METHOD_NOT_ALLOWED": 405,
    "REQUEST_TIMEOUT": 408,
    "CONFLICT": 409,
    "TOO_LARGE": 413,
    "UNSUPPORTED_MEDIA_TYPE": 415,
    "IDEMPOTENCY_MISMATCH": 422,
    "QUOTA_EXCEEDED": 429,
    "RATE_LIMITED": 429,
    "NO_LEADER": 503,
    "ACCESS_CHANGED": 503,
    "UNAVAILABLE": 503,
    "STORE_ERROR": 500,
    "EXECUTION_ERROR": 500,
}
RETRY_AFTER_S: Final = "1"
_RETRIED: Final = frozenset({"NO_LEADER", "RATE_LIMITED", "ACCESS_CHANGED"})
_JSON: Final = "application/json"
_OPTIONS: Final = orjson.OPT_NAIVE_UTC | orjson.OPT_UTC_Z | orjson.OPT_NON_STR_KEYS
_BODY_HINT: Final = "send a JSON object, such as {...}"
_LOG = logging.getLogger(__name__)


class Reply[D_co](Response):
    """A response with the success envelope around data of the given model."""


class Refusal(ChronosError):
    """A request that the API layer itself rejects. `code` is a key of `STATUS`."""

    def __init__(self, code: str, message: str, problems: Iterable[Problem] = ()):
        self.code = code
        self.message = message
        self.problems = tuple(problems)
        super().__init__(message)


def invalid(field: str, reason: str, hint: str = "") -> InvalidDocument:
    """Return a validation error for one field of a request."""
    return InvalidDocument([Problem(field, reason, hint)])


def not_found(noun: str, ref: str, hint: str) -> Refusal:
    """Return a NOT_FOUND error for a resource that does not exist."""
    label = ref if len(ref) <= 80 else ref[:77] + "..."
    reason = f"no {noun} {label!r}"
    return Refusal("NOT_FOUND", f"there is {reason}", [Problem(noun, reason, hint)])


def encode(value: Any) -> bytes:
    """Encode a value as JSON. Times end in Z, unsupported types become strings, NaN is null."""
    try:
        return orjson.dumps(value, default=str, option=_OPTIONS)
    except TypeError, ValueError:
        # orjson rejects lone surrogates and integers beyond 64 bits, which SQL can produce.
        return json.dumps(value, default=str).encode()


def answer[D](data: D, status: int = 200, headers: Mapping[str, str] | None = None) -> Reply[D]:
    """Return a response with `data` in the success envelope."""
    body = encode({"success": True, "data": data, "error": None})
    return Reply(body, status, dict(headers or {}), media_type=_JSON)


def fetched[D](request: Request, data: D, *, version: int | None = None) -> Reply[D]:
    """Return a GET response with an ETag, or 304 if the client already has that version.

    Args:
        request: the request, whose `If-None-Match` header is checked.
        data: the content of the envelope.
        version: the version of the returned job. The ETag starts with it, so that the ETag can be
            used in `If-Match`.
    """
    body = encode({"success": True, "data": data, "error": None})
    digest = hashlib.blake2b(body, digest_size=8).hexdigest()
    tag = f'"{digest}"' if version is None else f'"{version}-{digest}"'
    client_tags = [tag.strip().removeprefix("W/") for tag in _list(request, "if-none-match")]
    if tag in client_tags or "*" in client_tags:
        return Reply(status_code=304, headers={"ETag": tag})
    return Reply(body, headers={"ETag": tag, "Cache-Control": "no-cache"}, media_type=_JSON)


def failure(
    code: str,
    message: str,
    problems: Iterable[Problem] = (),
    *,
    status: int | None = None,
    headers: Mapping[str, str] | None = None,
    violations: Iterable[Violation] = (),
) -> Response:
    """Return a response with the error envelope. The status is derived from the error code."""
    details = [{"field": p.field, "reason": p.reason, "hint": p.hint} for p in problems]
    error: dict[str, Any] = {"code": code, "message": message, "details": details}
    if broken := [violation.to_document() for violation in violations]:
        error["violations"] = broken
    with suppress(OSError):  # a node that is out of file descriptors cannot import
        from app.manual_links import error_topic

        if topic := error_topic(code, message, details):
            error["manual"] = topic
    extra = dict(headers or {})
    if code in _RETRIED:
        extra.setdefault("Retry-After", RETRY_AFTER_S)
    if code == "UNAUTHENTICATED":
        extra.setdefault("WWW-Authenticate", 'Bearer realm="chronos"')
    body = encode({"success": False, "data": None, "error": error})
    return Response(body, status or STATUS.get(code, 500), extra, media_type=_JSON)


def install_handlers(app: FastAPI) -> None:
    """Register exception handlers that wrap every error in the error envelope."""
    app.add_exception_handler(ChronosError, answer_error)
    app.add_exception_handler(RequestValidationError, _invalid_request)
    app.add_exception_handler(HTTPException, _http_error)
    app.add_exception_handler(ClientDisconnect, _client_disconnected)
    app.add_exception_handler(Exception, _internal_error)


def from_chronos_error(error: ChronosError) -> Response:
    """Convert a Chronos exception to an error response."""
    if isinstance(error, InvalidDocument):
        first = str(error.problems[0]) if error.problems else "the request is not valid"
        others = len(error.problems) - 1
        suffix = f" (and {others} more)" if others > 0 else ""
        code = error.limit.code if isinstance(error, LimitExceeded) else ""
        return failure(code or "VALIDATION_ERROR", first + suffix, error.problems)
    if isinstance(error, PolicyViolationError):
        broken = error.violations
        return failure(error.code, error.message, error.problems, violations=broken)
    if isinstance(error, Refused | Refusal):
        return failure(error.code, error.message, error.problems)
    if isinstance(error, LoginThrottled):
        return failure("RATE_LIMITED", str(error), headers={"Retry-After": str(error.seconds)})
    if isinstance(error, NotReady):
        hint = "the request changed nothing; send it again after Retry-After"
        return failure("NO_LEADER", str(error), [Problem("", str(error), hint)])
    if isinstance(error, OutcomeUnknown):
        hint = "send it again with the same Idempotency-Key: it takes effect at most once"
        message = "the request may or may not have taken effect"
        return failure("NO_LEADER", message, [Problem("", str(error), hint)])
    _LOG.error("request rejected with an unexpected error", exc_info=error)
    return failure("STORE_ERROR", str(error) or type(error).__name__)


async def answer_error(request: Request, error: Exception) -> Response:
    """Handle a Chronos exception in a request, marking permission errors as already audited."""
    assert isinstance(error, ChronosError)
    if isinstance(error, Refused) and error.need is not None:
        request.scope[REFUSAL_AUDITED] = error.need
    return from_chronos_error(error)


async def _invalid_request(_request: Request, error: Exception) -> Response:
    assert isinstance(error, RequestValidationError)
    return from_chronos_error(InvalidDocument(_query_problem(detail) for detail in error.errors()))


def _query_problem(detail: Mapping[str, Any]) -> Problem:
    field = ".".join(str(part) for part in detail["loc"][1:]) or str(detail["loc"][0])
    value = repr(detail.get("input"))
    label = value if len(value) <= 60 else value[:57] + "..."
    if detail["type"] == "missing":
        return Problem(field, "is missing", f"?{field}=...")
    message = str(detail["msg"]).removeprefix("Input should be ").removeprefix("Value error, ")
    return Problem(field, f"{label} is not accepted", message[0].lower() + message[1:])


async def _http_error(request: Request, error: Exception) -> Response:
    assert isinstance(error, HTTPException)
    path = original_path(request.scope)
    if error.status_code == 404:
        problem = Problem(
            "path", f"there is no route for {path}", "see /openapi.json for all paths"
        )
        return failure("NOT_FOUND", f"there is no route for {path}", [problem])
    if error.status_code == 405:
        allowed = ", ".join(_methods_of(request))
        if request.method == "OPTIONS":
            return Response(status_code=204, headers={"Allow": allowed})
        reason = f"{request.method} is not allowed for {path}"
        problem = Problem("method", reason, f"possible: {allowed}")
        headers = {**(error.headers or {}), "Allow": allowed}
        return failure("METHOD_NOT_ALLOWED", reason, [problem], headers=headers)
    problem = Problem("body", str(error.detail), _BODY_HINT)
    return failure("INVALID_JSON", str(error.detail), [problem], status=error.status_code)


def _methods_of(request: Request) -> list[str]:
    """Return all methods allowed for a path. Starlette's `Allow` only covers the first route."""
    fitting = [
        route.methods or set()
        for route in request.app.routes
        if isinstance(route, Route) and route.matches(request.scope)[0] is not Match.NONE
    ]
    methods = set[str]({"OPTIONS"}).union(*fitting)
    return sorted(methods | ({"HEAD"} if "GET" in methods else set()))


async def _client_disconnected(_request: Request, _error: Exception) -> Response:
    """Handle a client disconnect without logging a traceback. The response is never seen."""
    return from_chronos_error(invalid("body", "is incomplete, because the client disconnected"))


async def _internal_error(_request: Request, error: Exception) -> Response:
    """Handle a bug or a missing package with a 500. The server logs the traceback."""
    missing_package = explain(error) if isinstance(error, ModuleNotFoundError) else None
    return failure(
        "STORE_ERROR", missing_package or "internal error; see the node's log for details"
    )


def _list(request: Request, header: str) -> list[str]:
    return [part.strip() for part in request.headers.get(header, "").split(",") if part.strip()]
