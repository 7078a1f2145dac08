"""The request that a run sends, with secrets redacted, in one format for all protocols."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import Any, Final

from pydantic_core import to_jsonable_python

from engine.model.credentials.redaction import (
    HIDDEN,
    is_secret_reference,
    is_sensitive,
    redacted_body,
    redacted_headers,
    redacted_url,
)
from engine.model.jobs.hidden_commands import hidden_options
from engine.model.jobs.job import HEARTBEAT, WORKFLOW, Document, JobSpec
from engine.model.jobs.target_document import request_document
from engine.model.targets import PROTOCOLS

HTTP_LIKE_OPTIONS: Final = ("headers", "body")
"""Protocol options that are shown in the same fields as the headers and body of HTTP."""
SERVER_OPTIONS: Final = ("connection", "url")
"""Protocol options that identify the server, which the address already shows."""


def public_request(spec: JobSpec) -> Document:
    """Return the redacted request that a run of this job spec sends."""
    if spec.target is None:
        webhook = spec.webhook
        return request_document(spec.url, spec.method, webhook.headers, webhook.body)
    return public_request_from_options(spec.protocol, spec.url, spec.method, spec.target.options)


def public_request_from_options(
    protocol: str, address: str, method: str, options: Mapping[str, Any]
) -> Document:
    """Return a redacted non-HTTP request, with its protocol-specific fields in `options`.

    Heartbeat jobs send nothing, and each step of a workflow has its own request, so neither has
    `options`.
    """
    document = request_document(
        address, method, options.get("headers") or {}, str(options.get("body") or "")
    )
    if protocol in (HEARTBEAT, WORKFLOW):
        return document
    usual = _defaults(protocol)
    non_default = {
        name: value
        for name, value in options.items()
        if name not in (*HTTP_LIKE_OPTIONS, *SERVER_OPTIONS) and usual.get(name, _NOTHING) != value
    }
    return document | {"options": redacted_options(hidden_options(protocol, non_default))}


_NOTHING: Final = object()


@cache
def _defaults(protocol: str) -> Document:
    """Return the default options of a protocol, or none if this node does not know it."""
    fields = PROTOCOLS[protocol].model_fields if protocol in PROTOCOLS else {}
    return {
        name: to_jsonable_python(field.get_default(call_default_factory=True))
        for name, field in fields.items()
        if not field.is_required()
    }


def redacted_options(options: Mapping[str, Any]) -> Document:
    """Return protocol options with everything that looks like a secret redacted.

    The result is a stored format, because signed audit records contain it. To find credentials, use
    `literal_secrets`, which tells them from ordinary values.

    >>> redacted_options({"body": "a=1&token=b", "env": {"API_KEY": "c"}, "url": "x://u:p@h"})
    {'body': 'a=1&token=***', 'env': {'API_KEY': '***'}, 'url': 'x://***@h'}
    """
    return {name: _redacted_option(name, value) for name, value in options.items()}


def _redacted_option(name: str, value: Any) -> Any:
    if isinstance(value, str):
        if is_sensitive(name) and value:
            return value if is_secret_reference(value) else HIDDEN
        return redacted_url(value) if name == "url" else redacted_body(value)
    if isinstance(value, Mapping):
        if all(isinstance(entry, str) for entry in value.values()):
            return redacted_headers(value)
        return redacted_options(value)
    if isinstance(value, list | tuple):
        return [_redacted_option(name, entry) for entry in value]
    return value
