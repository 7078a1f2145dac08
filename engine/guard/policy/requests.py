"""How policies see a job's request: which fields belong to it, and its real address."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

from engine.model.connection import Connection
from engine.model.jobs.explicit_fields import lower_origin
from engine.model.kinds.policy import UNARY_OPERATORS, Condition
from engine.model.resource import Resource

REQUEST_FIELD: Final = re.compile(r"(webhook|success_condition|dispatch\.(?!type\b|workflow\b))\b")
"""Matches the start of the fields that a workflow's steps have, and the workflow does not."""
_ADDRESS_FIELD: Final = re.compile(r"webhook\.(status_)?url|dispatch\.\w+\.url")
_URL_PATH: Final = re.compile(r"(\(\?\w+\))?[\^(?:\\]*/(?!\\?/)")
"""Matches a value or regular expression that starts with a path, such as `^/admin`."""
_RESOLVED: Final = "$resolved"


def connection_urls(connections: Iterable[Resource]) -> dict[str, str]:
    """Return the URLs of connections by `namespace/name`, with the origin in lower case."""
    return {
        f"{connection.namespace}/{connection.name}": lower_origin(connection.body.get("url", ""))
        for connection in connections
    }


def compared_path(condition: Condition) -> str:
    """Return the path of the value that a comparison reads in the result of `with_address`.

    A comparison with a URL path, or a test for presence, is about what the user wrote.
    """
    values = condition.value if isinstance(condition.value, list | tuple) else [condition.value]
    is_path = any(_URL_PATH.match(str(value)) for value in values)
    is_address = _ADDRESS_FIELD.fullmatch(condition.field) and not is_path
    if is_address and condition.operator not in UNARY_OPERATORS:
        return f"{_RESOLVED}.{condition.field}"
    return condition.field


def with_address(document: Mapping[str, Any], url: str) -> dict[str, Any]:
    """Return a document with its real address added. `url` is that of its connection, if any."""
    resolved = document
    if url and "webhook" in document:
        paths = {name: document["webhook"].get(name) for name in ("url", "status_url")}
        urls = {name: Connection(url).at(path) for name, path in paths.items() if path is not None}
        resolved = {"webhook": urls}
    elif url:
        resolved = {"dispatch": {document["dispatch"]["type"]: {"url": url}}}
    return {**document, _RESOLVED: resolved}
