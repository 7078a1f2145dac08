"""Parses incoming events, for the REST API, webhook URLs and message brokers alike.

The results are as the sender wrote them. `event_of` validates them and adds the defaults.
"""

from __future__ import annotations

import json
import math
import re
from base64 import b64encode
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final
from urllib.parse import unquote

import msgspec

from engine.core.errors import InvalidDocument, Problem
from engine.model.events.event import BATCH, INTEGERS, STRUCTURED, TOO_DEEP, Event
from engine.model.jobs.cloudevent import HTTP, Binding

_QUOTED: Final = re.compile(r'"((?:[^"\\]|\\.)*)"')
_ESCAPE: Final = re.compile(r"\\(.)")
_LONG_NUMBER: Final = re.compile(r"\d{19}")
_CHARSET: Final = re.compile(r'charset="?([\w-]+)', re.IGNORECASE)


def cloud_events(
    headers: Mapping[str, str], content_type: str, body: bytes, binding: Binding = HTTP
) -> list[Event] | None:
    """Parse CloudEvents in binary, structured or batched mode. Return None for other messages.

    >>> cloud_events({"ce-specversion": "1.0", "ce-type": "a%20b"}, "", b'{"n": 1}')
    [{'specversion': '1.0', 'type': 'a b', 'data': {'n': 1}}]

    Raises:
        InvalidDocument: a header or the body is not correctly encoded.
    """
    kind = media_type(content_type)
    if kind in (STRUCTURED, BATCH):  # such an event may repeat its attributes in headers
        return events_in(_decode_rounded(_as_text(body, content_type)), kind)
    # AMQP allows either an underscore or a colon after the prefix.
    prefixes = (binding.prefix, binding.prefix.replace("Events_", "Events:"))
    if not any(f"{prefix}specversion" in headers for prefix in prefixes):
        return None
    event: Event = {
        name[len(binding.prefix) :]: _attribute(name, value, binding)
        for name, value in headers.items()
        if name.startswith(prefixes)
    }
    if body and content_type:
        event["datacontenttype"] = content_type
    return [event | data_of(content_type, body, binding) if body else event]


def events_in(value: Any, kind: str) -> list[Event]:
    """Return the events in a parsed body. A value that is not an event becomes the data of one."""
    if kind == BATCH or isinstance(value, list):
        if not isinstance(value, list) or not all(isinstance(item, dict) for item in value):
            hint = 'send [{"id": "1", "data": {}}]'
            raise InvalidDocument([Problem("body", "is not a list of events", hint)])
        return value
    is_event = isinstance(value, dict) and (kind == STRUCTURED or {"type", "data"} <= value.keys())
    return [value if is_event else {"data": value}]


def only_event(events: list[Event] | None, content_type: str) -> Event | None:
    """Return the result of `cloud_events` if it is one event with all required attributes."""
    if not events or len(events) > 1 or media_type(content_type) == BATCH:
        return None
    return events[0] if events[0].keys() >= {"specversion", "id", "source", "type"} else None


def data_of(content_type: str, body: bytes, binding: Binding) -> dict[str, Any]:
    """Return an event's data field for a body: JSON, text or base64, by its media type."""
    kind = media_type(content_type)
    if kind in ("", "application/json", "text/json") or kind.endswith("+json"):
        try:
            return {"data": decode_json(body)}
        except InvalidDocument as error:
            if kind or TOO_DEEP in error.problems:
                raise
    is_text = kind.startswith("text/") or kind.endswith(("/xml", "+xml", "/yaml", "urlencoded"))
    if is_text or (not kind and binding is not HTTP):  # few messages of brokers have a media type
        with suppress(UnicodeDecodeError):
            return {"data": body.decode()}
    return {"data_base64": b64encode(body).decode()}


def decode_json(body: bytes | str) -> Any:
    """Parse JSON without rounding its integers. Raises `InvalidDocument` if it is not valid."""
    try:
        return msgspec.json.decode(body)
    except RecursionError:
        raise InvalidDocument([TOO_DEEP]) from None
    except (ValueError, msgspec.DecodeError) as error:
        problem = Problem("body", f"is not JSON: {error}", "configure the sender to send JSON")
        raise InvalidDocument([problem]) from None


def _decode_rounded(text: str) -> Any:
    """Parse JSON, and read the integers that do not fit in 64 bits as floats."""

    def number(digits: str) -> int | float:
        is_kept = int(digits) in INTEGERS or math.isinf(float(digits))
        return int(digits) if is_kept else float(digits)

    value = decode_json(text)
    return json.loads(text, parse_int=number) if _LONG_NUMBER.search(text) else value


def media_type(content_type: str) -> str:
    return content_type.partition(";")[0].strip().lower()


def _as_text(body: bytes, content_type: str) -> str:
    for encoding in (json.detect_encoding(body), *_CHARSET.findall(content_type)):
        with suppress(ValueError, LookupError):
            return body.decode(encoding)
    raise InvalidDocument([Problem("body", "is not UTF-8", "name its charset in the content type")])


def _attribute(name: str, value: str, binding: Binding) -> str:
    """Decode a header as its protocol binding requires. HTTP also allows a quoted string."""
    if binding is not HTTP:
        return unquote(value) if binding.is_encoded else value
    if quoted := _QUOTED.fullmatch(value):
        value = _ESCAPE.sub(r"\1", quoted[1])
    try:
        return unquote(value, errors="strict")
    except UnicodeDecodeError:
        problem = Problem(
            name[:60], "is not percent-encoded UTF-8", "write a literal percent sign as %25"
        )
        raise InvalidDocument([problem]) from None
