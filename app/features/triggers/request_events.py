"""Reads and validates the events in a request to the REST API or a webhook URL."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from starlette.requests import Request

from app.api.body import (
    YAML_TYPES,
    body_of,
    content_type,
    read_json,
    text_of,
)
from app.api.deps import node_services
from app.features.triggers.writes import EventWrites
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.model.events.event import (
    BATCH,
    CLUSTER_EVENT_PREFIX,
    STRUCTURED,
    Event,
    event_of,
)
from engine.model.events.incoming import cloud_events, events_in
from engine.model.runs.trace_context import TRACEPARENT, valid_traceparent


async def request_events(
    request: Request, headers: Mapping[str, str], key: str, source: str = "", type_: str = ""
) -> list[Event]:
    """Return a request's events. `headers` are those to trust, and `key` is the default ID."""
    services = node_services(request)
    now = rfc3339(services.clock.now_us())
    written = await _read_events(request, headers)
    limits.EVENTS.check(len(written), "body")
    events, problems = [], []
    for number, raw_event in enumerate(written):
        identity = str(key) if len(written) == 1 else f"{key}-{number}"
        prefix = f"[{number}]." if len(written) > 1 else ""
        try:
            events.append(
                event_of(raw_event, identity=identity, now=now, source=source, type_=type_)
            )
        except InvalidDocument as error:
            problems += [
                replace(problem, field=prefix + problem.field) for problem in error.problems
            ]
        else:
            if schema_error := services.gate.writer(EventWrites).schemas.validation_error(
                events[-1]
            ):
                problems.append(Problem(f"{prefix}data", schema_error))
    if any(event["type"].startswith(CLUSTER_EVENT_PREFIX) for event in events):
        problems.append(
            Problem(
                "type",
                f"must not start with {CLUSTER_EVENT_PREFIX}, "
                "which is reserved for the cluster's own events",
            )
        )
    InvalidDocument.raise_if_any(problems)
    if caller := valid_traceparent(request.headers.get(TRACEPARENT)):
        for event in events:
            event.setdefault(TRACEPARENT, caller)
    return events


async def _read_events(request: Request, headers: Mapping[str, str]) -> list[Event]:
    """Read the events from a request, before defaults and validation are applied."""
    kind, body = content_type(request), await body_of(request)
    if kind in (STRUCTURED, BATCH):
        await read_json(request)  # refuses invalid JSON and long integers as all other routes do
    events = cloud_events(headers, request.headers.get("content-type", ""), body)
    if events is not None:
        return events
    value = await read_json(request)
    events = events_in(value, kind)
    if kind in YAML_TYPES and events == [{"data": value}]:
        from app.formats.document import parse  # most clients send only JSON

        (events[0]["data"],) = parse(text_of(request, body), "body", field="data")
    return events
