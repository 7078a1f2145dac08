"""Converts OTLP spans to Zipkin's JSON format, because Zipkin does not accept OTLP."""

from __future__ import annotations

from typing import Any, Final

import orjson

KINDS: Final = {2: "SERVER", 3: "CLIENT", 4: "PRODUCER", 5: "CONSUMER"}
ERROR: Final = 2


def zipkin_spans(batch: Any) -> bytes:
    """Convert an `ExportTraceServiceRequest` to Zipkin JSON, which has no span links."""
    spans = []
    for resource in batch.resource_spans:
        resource_tags = _tags(resource.resource.attributes)
        local = {"serviceName": resource_tags.get("service.name", "chronos")}
        for scope in resource.scope_spans:
            spans += [_span(span, local) for span in scope.spans]
    return orjson.dumps(spans)


def _span(span: Any, local: dict[str, str]) -> dict[str, Any]:
    tags = _tags(span.attributes)
    if span.status.code == ERROR:
        tags["error"] = span.status.message or "true"
    since_us = span.start_time_unix_nano // 1000
    document = {
        "traceId": span.trace_id.hex(),
        "id": span.span_id.hex(),
        "name": span.name,
        "timestamp": since_us,
        "duration": max(1, span.end_time_unix_nano // 1000 - since_us),
        "localEndpoint": local,
        "annotations": [
            {"timestamp": event.time_unix_nano // 1000, "value": event.name}
            for event in span.events
        ],
        "tags": tags,
    }
    if span.parent_span_id:
        document["parentId"] = span.parent_span_id.hex()
    if span.kind in KINDS:
        document["kind"] = KINDS[span.kind]
        if host := tags.get("server.address"):
            port = tags.get("server.port")
            document["remoteEndpoint"] = {"serviceName": host} | (
                {"port": int(port)} if port else {}
            )
    return document


def _tags(attributes: Any) -> dict[str, str]:
    return {
        attr.key: str(getattr(attr.value, attr.value.WhichOneof("value"))) for attr in attributes
    }
