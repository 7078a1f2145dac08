"""Live event routes: a stream of server-sent events, and a list of recent events."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from typing import Annotated, Final, cast

import orjson
from fastapi import Depends, Header, Query
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from app.api.deps import actor_of, node_services, parse_choices, services_of
from app.api.envelope import documents, errors
from app.api.middleware.timeouts import STALLED
from app.api.problems import Refusal, Reply, answer, invalid
from app.api.routing import ApiRouter
from app.auth.scoped.events import is_visible
from app.features.overview.schemas import EventDocument, Events
from app.node.event_stream import KINDS, EventPosition, LiveEvent, LiveHub
from engine.core import limits
from engine.core.errors import Problem
from engine.guard.caller import access_of
from engine.guard.visibility import visibility_of
from engine.model.jobs.job import Document

router = ApiRouter(prefix="/api/v1/events", needs="", tags=["events"])

HEARTBEAT_S: Final = 10.0
RETRY_MS: Final = 2_000
_STREAM: Final = "text/event-stream"
_GAP: Final = "some events before this one were dropped from the buffer before they could be read"

After = Annotated[
    str | None,
    Query(description="Only events after the event with this ID, like `Last-Event-ID`."),
]


EventFilter = Callable[[Document], bool]


def event_filter(
    request: Request,
    kind: Annotated[
        list[str] | None,
        Query(
            description=(
                "Only events of these kinds. Repeat the parameter or separate kinds with commas."
            )
        ),
    ] = None,
    namespace: str | None = None,
    q: Annotated[
        str | None, Query(description="Only events with these words in the job name or the text.")
    ] = None,
) -> EventFilter:
    """Build a filter for the events that the caller may see and that match all parameters."""
    kinds = frozenset(parse_choices("kind", kind or (), KINDS, "a kind of event"))
    terms = (q or "").casefold().split()

    visibility = visibility_of(access_of(actor_of(request)))

    def matches(document: Document) -> bool:
        if not is_visible(document, visibility):
            return False
        if kinds and document["kind"] not in kinds:
            return False
        if namespace and document["namespace"] != namespace:
            return False
        text = f"{document['job_name']} {document['text']} {document['node_id']}".casefold()
        return all(term in text for term in terms)

    return matches


EventFilterParameter = Annotated[EventFilter, Depends(event_filter)]


@router.get(
    "",
    response_class=StreamingResponse,
    responses={
        **documents(200, None, 400, 429),
        200: {
            "description": "A stream of events that continues until either side disconnects.",
            "content": {_STREAM: {}},
        },
    },
)
async def follow_events(
    request: Request,
    wants: EventFilterParameter,
    after: After = None,
    last_event_id: Annotated[
        str | None,
        Header(description="ID of the last event received. The stream resumes after it."),
    ] = None,
) -> Response:
    """Stream events as they happen, starting now or after a given event ID."""
    hub = services_of(request).live
    if hub.followers >= limits.EVENT_STREAMS.maximum:
        problem = Problem(
            "events",
            f"{limits.EVENT_STREAMS.maximum} event streams are already open",
            "use another node",
        )
        raise Refusal(
            "RATE_LIMITED", "this node has reached its limit of open event streams", [problem]
        )
    caller = actor_of(request)
    has_logins = services_of(request).config.auth.type != "none"
    if has_logins and hub.followers_of(caller) >= limits.CALLER_EVENT_STREAMS.maximum:
        problem = Problem(
            "events",
            f"{caller} already has {limits.CALLER_EVENT_STREAMS.maximum} event streams open",
            "close some of them",
        )
        raise Refusal(
            "RATE_LIMITED",
            "you have reached the limit of open event streams for one caller",
            [problem],
        )
    position = _parse_event_id(last_event_id or after) or hub.newest
    headers = {"Cache-Control": "no-store", "X-Accel-Buffering": "no"}
    return StreamingResponse(
        _stream(request, hub, position, wants), media_type=_STREAM, headers=headers
    )


@router.get("/recent", responses=errors(400))
async def recent_events(
    request: Request,
    wants: EventFilterParameter,
    after: After = None,
    limit: Annotated[
        int,
        Query(
            ge=1, le=1000, description="Maximum number of events to return. The newest are kept."
        ),
    ] = 100,
) -> Reply[Events]:
    """List the most recent events in this node's buffer, newest first."""
    hub = services_of(request).live
    position = _parse_event_id(after)
    happenings, missed = hub.after(position or EventPosition(0, 0))
    matching = [event.document for event in happenings if wants(event.document)]
    newest = (
        happenings[-1].position if happenings else max(position or EventPosition(0, 0), hub.horizon)
    )
    return answer(
        {
            "events": cast(list[EventDocument], matching[: -limit - 1 : -1]),
            "newest": str(newest),
            "missed": position is not None and (missed or len(matching) > limit),
        }
    )


def _parse_event_id(text: str | None) -> EventPosition | None:
    if not text:
        return None
    try:
        return EventPosition.parse(text)
    except ValueError:
        raise invalid("after", f"{text[:60]!r} is not an event id", 'such as "120-0"') from None


async def _stream(
    request: Request, hub: LiveHub, position: EventPosition, wants: EventFilter
) -> AsyncIterator[bytes]:
    """Stream the events after a position. A reader that falls behind gets a gap event."""
    yield b"retry: %d\n\n" % RETRY_MS
    node = node_services(request).node  # a removed node would stay silent forever
    with hub.follower(actor_of(request)) as follower:
        while node.is_serving() and not hub.stopped and STALLED not in request.scope:
            happenings, missed = hub.after(position)
            if missed:
                yield b"event: gap\ndata: " + orjson.dumps({"text": _GAP}) + b"\n\n"
                position = max(position, hub.horizon)
            if happenings:
                position = happenings[-1].position
                if frames := [_frame(event) for event in happenings if wants(event.document)]:
                    yield b"".join(frames)
            if not await follower.wait(HEARTBEAT_S):
                # Advance the ID even if no event matched, so that a resumed stream has no gap.
                yield b": nothing new\nid: %b\n\n" % str(position).encode()


def _frame(event: LiveEvent) -> bytes:
    return b"id: %b\ndata: %b\n\n" % (str(event.position).encode(), event.json)
