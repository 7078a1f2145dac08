"""How policies see a job's request: which fields belong to it, and its real address."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

from engine.model.connection import Connection
from engine.model.jobs.written_fields import lower_origin
from engine.model.kinds.policy import UNARY_OPERATORS, Condition
from engine.model.resource import Resource
from engine.model.workflows.workflow_document import STEP_JOB_FIELDS

_REQUEST_FIELD: Final = re.compile(r"(webhook|success_condition|dispatch\.(?!type\b|workflow\b))\b")
"""Matches the start of the fields that a workflow's steps have, and the workflow does not."""
_ADDRESS_FIELD: Final = re.compile(r"webhook\.(status_)?url|dispatch\.\w+\.url")
_RESOLVED: Final = "$resolved"


def connection_urls(connections: Iterable[Resource]) -> dict[str, str]:
    """Return the URLs of connections by `namespace/name`, with the origin in lower case."""
    return {
        f"{connection.namespace}/{connection.name}": lower_origin(connection.body.get("url", ""))
        for connection in connections
    }


def is_about_requests(condition: Condition | None) -> bool:
    """Return whether a condition reads a field of a request."""
    return condition is not None and any(map(_REQUEST_FIELD.match, condition.fields()))


def workflow_part(condition: Condition) -> Condition:
    """Return what a condition requires of a workflow itself, whatever requests it sends."""
    if not is_about_requests(condition):
        return condition
    negated = condition.not_
    forbidden = (
        negated.any if negated and not (negated.operator or negated.all or negated.not_) else ()
    )
    required = (*condition.all, *(Condition.model_construct(not_=part) for part in forbidden))
    return Condition.model_construct(all=tuple(map(workflow_part, required)))


def as_equivalent_job(step: Mapping[str, Any], workflow: Mapping[str, Any]) -> dict[str, Any]:
    """Return a step's document with those fields of its workflow that a step cannot set."""
    own = ("name", "tags", "dispatch", *STEP_JOB_FIELDS)
    return {**step, **{name: value for name, value in workflow.items() if name not in own}}


def address_path(condition: Condition) -> str:
    """Return where `with_address` puts the real address that a comparison also reads, or ""."""
    is_address = _ADDRESS_FIELD.fullmatch(condition.field)
    # Every address contains "://", so that comparison is about what the user wrote.
    is_comparison = condition.operator not in UNARY_OPERATORS and condition.value != "://"
    return f"{_RESOLVED}.{condition.field}" if is_address and is_comparison else ""


def with_address(document: Mapping[str, Any], url: str) -> dict[str, Any]:
    """Return a document with its real address added. `url` is that of its connection, if any."""
    resolved: dict[str, Any] = {}
    if url and "webhook" in document:
        paths = {name: document["webhook"].get(name) for name in ("url", "status_url")}
        urls = {name: Connection(url).at(path) for name, path in paths.items() if path is not None}
        resolved = {"webhook": urls}
    elif url:
        resolved = {"dispatch": {document["dispatch"]["type"]: {"url": url}}}
    return {**document, _RESOLVED: resolved}
