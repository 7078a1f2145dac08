"""REST routes for replay sessions, which step through the recording of a run.

The routes are stateless: the caller keeps track of the cursor.
"""

from __future__ import annotations

from itertools import islice
from typing import Annotated, Any, Final, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from analytics.replay.diff import compare
from analytics.replay.export import (
    read_breakpoints,
    read_cursor,
    read_watches,
    session_document,
    session_html,
)
from analytics.replay.recording import Recording
from analytics.replay.session import Move, Session
from analytics.replay.view import views
from app.api.body import accepts, read_object
from app.api.deps import confirm_read, services_of
from app.api.envelope import documents, errors, json_body
from app.api.problems import Reply, answer, encode, fetched, not_found
from app.api.routing import ApiRouter
from app.features.replay.loading import load_recorded_run
from app.features.replay.recordings import RecentRecordings, recent_recordings
from app.features.replay.schemas import (
    ExecutionsCompared,
    ReplayPlace,
    ReplayQuestion,
    ReplayRecording,
    ReplayStep,
)
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.guard.access import FULL_ACCESS
from engine.guard.visibility import visibility_of
from engine.model.jobs.job import Document

router = ApiRouter(
    prefix="/api/v1", needs="execution:read", tags=["replay"], dependencies=[Depends(confirm_read)]
)

AROUND_MAX: Final = 200
"""Maximum number of steps listed around the cursor of a replay session."""

_SOURCES: Final = ("execution_id", "session", "recording")
_FIELDS: Final = (*_SOURCES, "cursor", "breakpoints", "watches", "move", "to", "around")
_MOVES: Final = [move.value for move in Move]
_SOURCE_HINT: Final = 'send {"execution_id": "exe_...", "cursor": 0, "move": "forward"}'
# The exported page has its own content security policy. The sandbox also gives it an opaque origin
# when a browser opens it from this server.
_PAGE_HEADERS: Final = {
    "Content-Security-Policy": "sandbox allow-scripts",
    "X-Content-Type-Options": "nosniff",
}

Breakpoints = Annotated[
    list[str] | None,
    Query(
        alias="breakpoint",
        description="Breakpoint to include in the exported file. Can be repeated.",
    ),
]
Watches = Annotated[
    list[str] | None,
    Query(
        alias="watch",
        description="Watch expression to include in the exported file. Can be repeated.",
    ),
]
First = Annotated[int, Query(ge=1, description="Number of the first step to return.")]
StepLimit = Annotated[
    int | None,
    Query(
        ge=1, description="Maximum number of steps to return. By default, all steps are returned."
    ),
]


@router.get("/executions/{execution_id}/replay", responses=errors(404))
async def read_recording(
    request: Request, execution_id: str, first: First = 1, limit: StepLimit = None
) -> Reply[ReplayRecording]:
    """Show a run as a sequence of steps, each with the run's state after that step."""
    recording = await _recording(request, execution_id)
    document = await run_in_threadpool(_recording_document, recording, first, limit)
    return fetched(request, document)


@router.get("/executions/{execution_id}/replay.json", responses=documents(200, dict, 400, 404))
async def export_replay(
    request: Request,
    execution_id: str,
    cursor: int = 0,
    breakpoints: Breakpoints = None,
    watches: Watches = None,
) -> Response:
    """Export a replay session as a JSON file, without the response envelope.

    The file can be sent to the `evaluate` endpoint to resume the session.
    """
    recording = await _recording(request, execution_id)
    session = _session(recording, cursor, breakpoints or [], watches or [])
    headers = _file_headers(execution_id, "json")
    return Response(encode(session_document(session)), 200, headers, "application/json")


@router.get(
    "/executions/{execution_id}/replay.html",
    responses=documents(200, str, 400, 404)
    | {200: {"description": "A self-contained HTML file.", "content": {"text/html": {}}}},
)
async def export_player(
    request: Request,
    execution_id: str,
    cursor: int = 0,
    breakpoints: Breakpoints = None,
    watches: Watches = None,
) -> Response:
    """Export a replay session as a single HTML file that works offline."""
    recording = await _recording(request, execution_id)
    session = _session(recording, cursor, breakpoints or [], watches or [])
    page = await run_in_threadpool(session_html, session)
    headers = _file_headers(execution_id, "html") | _PAGE_HEADERS
    return Response(page, 200, headers, "text/html")


@router.get(
    "/executions/{execution_id}/compare/{other}",
    responses=errors(404),
)
async def compare_executions(
    request: Request, execution_id: str, other: str
) -> Reply[ExecutionsCompared]:
    """Align the recorded steps of two runs, and find the first one that differs."""
    left, right = await _recording(request, execution_id), await _recording(request, other)
    compared = await run_in_threadpool(compare, left, right)
    sides = {"left": dict(left.execution), "right": dict(right.execution)}
    return fetched(request, cast("ExecutionsCompared", sides | compared.document()))


@router.post(
    "/replay/evaluate",
    responses=errors(400, 404),
    openapi_extra=json_body(ReplayQuestion),
)
@accepts(limits.BULK_BODY)
async def evaluate_replay(request: Request) -> Reply[ReplayPlace]:
    """Move the cursor of a replay session and return the state at the new position.

    The server does not store the cursor. A `session` can have up to 100,000 steps and 64 MiB. Later
    requests can send the `recording` name from the response instead. If that returns `NOT_FOUND`,
    send the session again.
    """
    question = await read_object(request)
    recording, name = await _requested_recording(request, question)
    return answer(await run_in_threadpool(_evaluate, recording, name, question))


def _recordings(request: Request) -> RecentRecordings:
    """Return the cached recordings that the caller may see."""
    services = services_of(request)
    recordings = services.context.get(recent_recordings)
    if services.access is FULL_ACCESS:
        return recordings
    return recordings.scoped_to(visibility_of(services.access).runs)


async def _recording(request: Request, execution_id: str) -> Recording:
    recordings = _recordings(request)
    if cached := recordings.of_execution(execution_id):
        return cached
    execution = await load_recorded_run(services_of(request), execution_id)
    return await run_in_threadpool(recordings.load_execution, execution)


def _recording_document(recording: Recording, first: int, limit: int | None) -> ReplayRecording:
    total = len(recording)
    before = min(first - 1, total)
    last = total if limit is None else min(before + limit, total)
    steps = [
        cast("ReplayStep", view.step.document() | {"state": view.summary()})
        for view in islice(views(recording, before, last), 1, None)
        if view.step is not None
    ]
    return {
        "execution": dict(recording.execution),
        "attempts": [attempt.document() for attempt in recording.attempts],
        "steps": steps,
        "total": total,
    }


def _session(
    recording: Recording, cursor: Any, breakpoints: Any, watches: Any, *, noun: str = ""
) -> Session:
    """Build a replay session from the caller's input, reporting all errors together."""
    problems: list[Problem] = []
    session = Session(
        recording,
        read_cursor(cursor, len(recording), "cursor", problems),
        read_breakpoints(breakpoints, f"breakpoint{noun}", problems),
        read_watches(watches, f"watch{'es' if noun else ''}", problems),
    )
    InvalidDocument.raise_if_any(problems)
    return session


async def _requested_recording(
    request: Request, question: Document
) -> tuple[Recording, str | None]:
    """Return the recording that a request refers to, and its cache name if it was uploaded."""
    problems = [
        Problem(name[:60], "is not a known field", "one of " + ", ".join(_FIELDS))
        for name in question
        if name not in _FIELDS
    ]
    source = _source(question, problems)
    InvalidDocument.raise_if_any(problems)
    recordings = _recordings(request)
    if source == "session":
        return await recordings.load_session(question["session"], field="session")
    if source == "execution_id":
        return await _recording(request, question["execution_id"]), None
    name = question["recording"]
    cached = recordings.of_name(name)
    if cached is None:
        hint = (
            "send the session again: this node caches only recent uploads, and other nodes "
            "do not have them"
        )
        raise not_found("recording", name, hint)
    return cached, name


def _source(question: Document, problems: list[Problem]) -> str:
    """Return the request field that identifies the recording. Exactly one must be set."""
    present = [name for name in _SOURCES if question.get(name) is not None]
    if len(present) != 1:
        reason = f"cannot be combined with {present[1]}" if present else "is missing"
        problems.append(Problem(present[0] if present else "execution_id", reason, _SOURCE_HINT))
        return ""
    (source,) = present
    if source != "session" and not isinstance(question[source], str):
        problems.append(Problem(source, "must be a string", _SOURCE_HINT))
    return source


def _evaluate(recording: Recording, name: str | None, question: Document) -> ReplayPlace:
    session = _session(
        recording,
        question.get("cursor", 0),
        question.get("breakpoints", []),
        question.get("watches", []),
        noun="s",
    )
    move, to = question.get("move"), question.get("to")
    problems: list[Problem] = []
    if move is not None and move not in _MOVES:
        reason = f"{str(move)[:40]!r} is not a valid move"
        problems.append(Problem("move", reason, "one of " + ", ".join(_MOVES)))
    target = None
    if move == Move.GOTO or (move == Move.CONTINUE and to is not None):
        target = read_cursor(to, len(recording), "to", problems)
    around = _parse_around(question.get("around", 0), problems)
    InvalidDocument.raise_if_any(problems)
    moved = session if move is None else session.navigate(Move(move), target)
    return cast("ReplayPlace", moved.document(around) | {"recording": name})


def _parse_around(value: Any, problems: list[Problem]) -> int:
    if isinstance(value, int) and not isinstance(value, bool) and 0 <= value <= AROUND_MAX:
        return value
    hint = (
        f"use a whole number from 0 to {AROUND_MAX}: the number of steps to list around the cursor"
    )
    problems.append(Problem("around", f"{str(value)[:40]!r} is not a valid number of steps", hint))
    return 0


def _file_headers(execution_id: str, form: str) -> dict[str, str]:
    """Return headers that display a file inline and suggest a file name for saving it."""
    name = "".join(
        sign for sign in execution_id if sign.isascii() and (sign.isalnum() or sign in "-_")
    )
    return {"Content-Disposition": f'inline; filename="replay-{name}.{form}"'}
