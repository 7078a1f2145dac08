"""Reads request bodies once, with a size limit, and parses them by content type."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from email.message import Message
from typing import Any, Final

import orjson
from pydantic import BaseModel, ValidationError
from starlette.requests import Request

from app.api.middleware.authenticate import is_open
from app.api.problems import Refusal, invalid
from app.formats.json_keys import reject_duplicate_keys
from app.formats.text import NotUnicode, decode
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.core.limits.limit import MIB, Limit
from engine.model.jobs.job import Document
from engine.model.validation.checked import problems_of
from engine.model.validation.hints import one_of

YAML_TYPES: Final = frozenset(
    {"application/yaml", "application/x-yaml", "text/yaml", "text/x-yaml"}
)
MERGE_PATCH: Final = "application/merge-patch+json"
JSON_TYPES: Final = frozenset({"application/json", "text/json"})
DEFAULT_CLIENT_TYPES: Final = frozenset(
    {"", "application/x-www-form-urlencoded", "text/plain", "application/octet-stream"}
)
"""Content types that clients such as `curl -d` send by default. They are treated as JSON."""
_DUPLICATE_KEY_CHECK_MAX: Final = 1 << 20
"""Longer JSON is not checked for duplicate keys: it comes from programs, which do not write any."""
_MANY_DIGITS: Final = re.compile(r"[0-9]{19}")
_HINT: Final = "application/json or application/yaml"
_BODY_LIMITS: Final[dict[Callable[..., Any], Limit]] = {}
"""The limits that routes declare, by handler function."""


def accepts[F: Callable[..., Any]](limit: Limit) -> Callable[[F], F]:
    """Declare the size of the bodies that a route accepts, if it is not the default."""

    def declare(handler: F) -> F:
        _BODY_LIMITS[handler] = limit
        return handler

    return declare


def body_limit(request: Request) -> Limit:
    """Return the limit on the size of a request's body."""
    if (handler := request.scope.get("endpoint")) in _BODY_LIMITS:
        return _BODY_LIMITS[handler]
    path = request.scope["path"]
    is_anonymous = is_open(path) and not path.startswith("/internal/")  # peers send a token
    return limits.ANONYMOUS_BODY if is_anonymous else limits.REQUEST_BODY


def may_be_large(request: Request) -> bool:
    """Return whether a request may have a body that only bulk routes accept."""
    usual = limits.REQUEST_BODY.maximum
    if _declared_length(request) <= usual and "transfer-encoding" not in request.headers:
        return False
    return body_limit(request).maximum > usual


def _declared_length(request: Request) -> int:
    length = request.headers.get("content-length", "")
    return int(length) if length.isdecimal() else 0


async def body_of(request: Request) -> bytes:
    """Return the request body, caching it so that it can be read more than once.

    Raises:
        LimitExceeded: the body is larger than its route accepts, or has too many values.
    """
    cached: bytes | None = getattr(request.state, "body", None)
    if cached is None:
        limit, body = body_limit(request), bytearray()
        limit.check(_declared_length(request), "body")
        held = getattr(request.state, "held", None)
        async for chunk in request.stream():
            body += chunk
            limit.check(len(body), "body")
            if held and len(body) > limits.REQUEST_BODY.maximum:  # a small body never waits
                await held.enter_async_context(request.app.state.large_requests)
                held = None
        _check_json_values(body)
        cached = request.state.body = bytes(body)
    return cached


def _check_json_values(body: bytearray) -> None:
    """Raise `LimitExceeded` for JSON with too many values, without building any of them."""
    limit = limits.JSON_VALUES
    if len(body) <= limit.maximum:
        return
    text = body.replace(b"\\\\", b"").replace(b'\\"', b"")
    limit.check(text.count(b'"') // 4, "body")  # a value and its key have at most four quotes
    count = is_quoted = 0
    for start in range(0, len(text), MIB):
        parts = text[start : start + MIB].split(b'"')
        count += sum(map(b"".join(parts[is_quoted::2]).count, b",[{"))
        limit.check(count, "body")
        is_quoted = (is_quoted + len(parts) - 1) % 2


def content_type(request: Request) -> str:
    """Return the request's media type in lower case, without parameters."""
    return request.headers.get("content-type", "").partition(";")[0].strip().lower()


async def read_json(request: Request) -> Any:
    """Parse a JSON or YAML request body.

    Raises:
        Refusal: UNSUPPORTED_MEDIA_TYPE, or INVALID_JSON with the position of the error.
        InvalidDocument: the body is too large or is not valid YAML.
    """
    kind, body = content_type(request), await body_of(request)
    if kind in YAML_TYPES:
        limits.YAML_BODY.check(len(body), "body")
        return _yaml(text_of(request, body))
    if kind not in DEFAULT_CLIENT_TYPES | JSON_TYPES and not _is_json(kind, request.method):
        raise unsupported(kind)
    if len(body) > limits.REQUEST_BODY.maximum:
        with suppress(ValueError):  # a decoded copy can take four times the memory
            return orjson.loads(body)
    try:
        text = text_of(request, body)
        if not text.strip():
            raise invalid("body", "is empty", "send JSON")
        return _json(text)
    except InvalidDocument as error:
        problem = replace(error.problems[0], field="body")
    except ValueError as error:
        if kind == "application/x-www-form-urlencoded" and not body.lstrip().startswith(b"{"):
            raise unsupported(kind) from None
        hint = "check the quotes, commas and brackets at that position; JSON has no comments"
        problem = Problem("body", f"is not JSON: {error}", hint)
    raise Refusal("INVALID_JSON", f"the {problem.field} {problem.reason}", [problem])


def _json(text: str) -> Any:
    """Parse JSON text.

    Raises:
        ValueError: the text is not JSON, or it is short enough to be handwritten and has a
            duplicate key.
        InvalidDocument: an integer would be rounded.
    """
    value = orjson.loads(text)
    try:
        if len(text) <= _DUPLICATE_KEY_CHECK_MAX:
            json.loads(text, object_pairs_hook=reject_duplicate_keys)
        if _MANY_DIGITS.search(text):
            json.loads(text, parse_int=_check_exact)
    except RecursionError:
        raise ValueError("the document is nested too deeply") from None
    return value


def _check_exact(digits: str) -> None:
    from engine.model.events.event import loses_digits  # not needed at startup

    if loses_digits(int(digits)):
        reason = f"has the integer {digits[:40]}, which exceeds the 64-bit range"
        raise invalid("body", reason, "send it as a string")


def text_of(request: Request, body: bytes) -> str:
    """Decode a request body. If it is not Unicode, use the charset in its content type.

    Raises:
        InvalidDocument: the body is not text, or its encoding is not declared.
    """
    try:
        return decode(body, "body")
    except NotUnicode:
        named = Message()
        named["Content-Type"] = request.headers.get("content-type", "")
        charset = named.get_content_charset("utf-8")
        if charset in ("utf-8", "utf8"):
            raise
        return decode(body, "body", charset)


def _is_json(kind: str, method: str) -> bool:
    """Return whether a media type is JSON by its suffix. PATCH only accepts merge patches."""
    return kind == MERGE_PATCH if method == "PATCH" else kind.endswith("+json")


def _yaml(text: str) -> Any:
    from app.formats.document import parse  # most clients send only JSON

    loaded = parse(text, "body", aliases=False)
    if not loaded:
        raise invalid("body", "is empty", "send one document")
    if len(loaded) != 1:
        raise invalid("body", f"contains {len(loaded)} documents", "send one at a time")
    return loaded[0]


def unsupported(kind: str) -> Refusal:
    """Return the error to raise for a request body with an unsupported content type."""
    reason = f"the content type {kind[:80]!r} is not supported"
    return Refusal(
        "UNSUPPORTED_MEDIA_TYPE", reason, [Problem("Content-Type", reason, f"send {_HINT}")]
    )


async def read_object(request: Request) -> Document:
    """Parse a request body that must be an object.

    Raises:
        Refusal: the body cannot be parsed.
        InvalidDocument: the body is not an object.
    """
    value = await read_json(request)
    if not isinstance(value, dict):
        raise invalid("body", f"is {_type_name(value)}, not an object", 'send {"key": value, ...}')
    return value


async def read_fields(request: Request, allowed: Sequence[str]) -> Document:
    """Parse an optional request body that must be an object with only the given fields.

    Raises:
        InvalidDocument: the body has other fields or is not an object.
    """
    body = await read_object(request) if await body_of(request) else {}
    for name in body:
        if name not in allowed:
            raise invalid(name[:60], "is not a known field", one_of(name, [*allowed]))
    return body


async def read_model[M: BaseModel](request: Request, model: type[M]) -> M:
    """Parse a request body into its model. It may be empty if the route has an `optional_body`.

    Raises:
        InvalidDocument: a field is unknown, missing or of the wrong type.
    """
    is_required = request.scope["route"].openapi_extra["requestBody"]["required"]
    body = await read_object(request) if is_required or await body_of(request) else {}
    try:
        return model.model_validate(body, strict=True, extra="forbid")
    except ValidationError as error:
        raise InvalidDocument(problems_of(error, model)) from None


async def refuse_body(request: Request) -> None:
    """Reject a request body that the route would silently ignore. `{}` is allowed.

    Raises:
        InvalidDocument: the request has a non-empty body.
    """
    headers = request.headers
    if headers.get("content-length", "0") == "0" and "transfer-encoding" not in headers:
        return
    if (await body_of(request)).strip() not in (b"", b"{}", b"null"):
        hint = "omit the body; this route only takes URL parameters"
        raise invalid("body", "is not accepted by this route", hint)


def _type_name(value: object) -> str:
    names = {list: "a list", str: "a string", bool: "a boolean", type(None): "null"}
    return names.get(type(value), "a number")
