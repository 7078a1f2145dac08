"""Encodes a run as a CloudEvent 1.0, using the binding of the protocol that sends it.

All attempts of a run are the same event, with the same `source` and `id`.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final
from urllib.parse import quote

import msgspec
from msgspec import structs

from engine.core.clock import rfc3339
from engine.dispatch.dispatcher import Request
from engine.model.jobs.cloudevent import BINDINGS, HTTP, KAFKA, MODE, STRUCTURED, Binding
from engine.model.targets import options_of
from engine.model.targets.server import Message

TYPE: Final = "chronos.job.fired"
"""The CloudEvents type that is used if the job does not set one."""
FORMAT: Final = "application/cloudevents+json; charset=UTF-8"
_UNESCAPED_CHARACTERS: Final = "!#$&'()*+,-./:;<=>?@[\\]^_`{|}~"
"""Characters, besides letters and digits, that are not percent-encoded in headers."""
_encode = msgspec.json.Encoder().encode
_raw = msgspec.json.Decoder(msgspec.Raw).decode


def event_of(
    request: Request,
    written: Mapping[str, str],
    binding: Binding,
    headers: Mapping[str, str],
    body: str,
) -> tuple[dict[str, str], str]:
    """Return the headers and body that send a run as a CloudEvent.

    Args:
        request: the attempt to send.
        written: the CloudEvents attributes that the job sets.
        binding: the protocol's CloudEvents binding.
        headers: the job's headers. `Content-Type` gives the type of its body.
        body: the job's body, which becomes the event's data.
    """
    event_headers = {
        name: value for name, value in headers.items() if name.lower() != "content-type"
    }
    named = next((headers[name] for name in headers if name not in event_headers), "")
    data = _json(body)
    data_type = named or ("application/json" if data else "text/plain; charset=utf-8")
    attributes = _attributes(request, written)
    if written.get(MODE) != STRUCTURED:
        if body:
            event_headers[binding.data_type] = data_type
        for name, value in attributes.items():
            event_headers[binding.prefix + name] = (
                quote(value, _UNESCAPED_CHARACTERS) if binding.is_encoded else value
            )
        return event_headers, body
    event: dict[str, Any] = dict(attributes)
    if body:
        event["datacontenttype"] = data_type
        event["data"] = data if data and _is_json(data_type) else body
    event_headers[binding.content_type] = FORMAT
    return event_headers, _encode(event).decode()


def webhook_event(request: Request) -> Request:
    """Return a webhook attempt with its headers and body rewritten as a CloudEvent."""
    job, webhook = request.job, request.job.spec.webhook
    assert webhook.cloudevent is not None
    headers, body = event_of(request, webhook.cloudevent, HTTP, webhook.headers, webhook.body)
    sent = structs.replace(webhook, headers=headers, body=body, cloudevent=None)
    return structs.replace(
        request, job=structs.replace(job, spec=structs.replace(job.spec, webhook=sent))
    )


def message_event(request: Request) -> Request:
    """Rewrite a message attempt as a CloudEvent if its job asks for that."""
    options = request.options
    if not isinstance(options, Message) or not options.cloudevent:
        return request
    binding = BINDINGS.get(request.job.spec.protocol, KAFKA)
    headers, body = event_of(request, options.cloudevent, binding, options.headers, options.body)
    sent = options.model_copy(update={"headers": headers, "body": body})
    return structs.replace(request, options=sent)


def sent_body(request: Request) -> str | None:
    """Return the body of an attempt's CloudEvent, or None if its job sends none."""
    target = request.job.spec.target
    if target is None or not target.options.get("cloudevent"):
        is_event = request.job.spec.webhook.cloudevent
        return webhook_event(request).job.spec.webhook.body if is_event else None
    sent = message_event(structs.replace(request, options=options_of(target))).options
    return sent.body if isinstance(sent, Message) else None


def _attributes(request: Request, written: Mapping[str, str]) -> dict[str, str]:
    execution, spec = request.execution, request.job.spec
    return {
        "specversion": "1.0",
        "id": execution.id,
        "source": f"/namespaces/{spec.namespace}",
        "type": TYPE,
        "subject": spec.name,
        "time": str(rfc3339(execution.scheduled_us)),
        **{name: value for name, value in written.items() if name != MODE},
    }


def _json(body: str) -> msgspec.Raw | None:
    """Return a body as raw JSON, or None if it is not JSON or is nested too deeply."""
    try:
        return _raw(body) if body else None
    except msgspec.DecodeError, RecursionError:
        return None


def _is_json(content_type: str) -> bool:
    """Return whether a content type is JSON, which an event embeds as a value, not text.

    >>> _is_json("application/problem+json; charset=utf-8"), _is_json("text/xml")
    (True, False)
    """
    return content_type.partition(";")[0].strip().lower().endswith(("/json", "+json"))
