"""Exports a replay session as JSON for later import, or as a standalone HTML page.

Recordings are already redacted, so export removes nothing. Imported documents are redacted again
because their origin is unknown.
"""

from __future__ import annotations

import html
import json
import math
from collections.abc import Callable, Mapping
from datetime import datetime
from functools import lru_cache
from importlib.resources import files
from typing import Any, Final

from analytics.csp import digest
from analytics.replay.breakpoints import BREAKPOINTS_MAX, Breakpoint, hits, parse_breakpoint
from analytics.replay.frames import frame_lines, frame_of
from analytics.replay.recording import FACTS, KINDS, Recording, assemble, attempt_of
from analytics.replay.session import Session
from analytics.replay.view import views
from analytics.replay.watches import WATCHES_MAX, evaluate_watch
from engine.core.errors import InvalidDocument, Problem

FORMAT: Final = "chronos-replay"
VERSION: Final = 1
STEPS_MAX: Final = 100_000
NESTING_MAX: Final = 20
PROBLEMS_MAX: Final = 20
_HINT: Final = "use an unmodified file from chronosctl run replay export"


def session_document(session: Session) -> dict[str, Any]:
    """Serialize a replay session to a JSON-compatible dict that `read_session` can load."""
    recording = session.recording
    return {
        "format": FORMAT,
        "version": VERSION,
        "execution": dict(recording.execution),
        "attempts": [attempt.document() for attempt in recording.attempts],
        "steps": [
            {
                "attempt": step.attempt,
                "kind": step.kind,
                "at": step.at,
                "offset_ms": step.offset_ms,
                "detail": dict(step.detail),
            }
            for step in recording.steps
        ],
        "cursor": session.cursor,
        "breakpoints": [point.text for point in session.breakpoints],
        "watches": list(session.watches),
    }


# ---- import -------------------------------------------------------------------------------------


def read_session(document: Any, *, field: str = "") -> Session:
    """Load a replay session from an exported document.

    Args:
        document: the output of `session_document`. It may come from an untrusted source.
        field: the document's field name within a larger document, used as a prefix in problems.

    Raises:
        InvalidDocument: the document is invalid. Lists every problem, up to `PROBLEMS_MAX`.
    """
    prefix = f"{field}." if field else ""
    if not isinstance(document, Mapping):
        raise InvalidDocument([Problem(field or "session", "is not an object", _HINT)])
    if document.get("format") != FORMAT:
        reason = f"is not {FORMAT!r}"
        raise InvalidDocument([Problem(f"{prefix}format", reason, _HINT)])
    if document.get("version") != VERSION:
        reason = f"is {repr(document.get('version'))[:20]}, but only version {VERSION} is supported"
        raise InvalidDocument(
            [Problem(f"{prefix}version", reason, "export it again with this version of Chronos")]
        )
    problems: list[Problem] = []
    recording = _read_recording(document, prefix, problems)
    breakpoints = read_breakpoints(
        document.get("breakpoints", []), f"{prefix}breakpoints", problems
    )
    watches = read_watches(document.get("watches", []), f"{prefix}watches", problems)
    size = len(recording) if recording is not None else STEPS_MAX
    cursor = read_cursor(document.get("cursor", 0), size, f"{prefix}cursor", problems)
    if problems or recording is None:
        raise InvalidDocument(problems[:PROBLEMS_MAX])
    return Session(recording, cursor, breakpoints, watches)


def read_breakpoints(value: Any, field: str, problems: list[Problem]) -> tuple[Breakpoint, ...]:
    """Parse a list of breakpoint strings, appending any errors to `problems`."""
    breakpoints = []
    for name, text in _read_strings(value, field, BREAKPOINTS_MAX, "breakpoints", problems):
        try:
            breakpoints.append(parse_breakpoint(text, name))
        except InvalidDocument as error:
            problems += error.problems
    return tuple(breakpoints)


def read_watches(value: Any, field: str, problems: list[Problem]) -> tuple[str, ...]:
    """Read a replay's watch expressions. Syntax errors are reported when a watch is shown."""
    return tuple(text for _, text in _read_strings(value, field, WATCHES_MAX, "watches", problems))


def read_cursor(value: Any, total: int, field: str, problems: list[Problem]) -> int:
    """Validate a replay position from 0 to `total`. If invalid, record an error and return 0."""
    if isinstance(value, int) and not isinstance(value, bool) and 0 <= value <= total:
        return value
    hint = f"a whole number from 0 (before the first step) to {total}"
    problems.append(Problem(field, f"{str(value)[:40]!r} is not a position in the recording", hint))
    return 0


def _read_strings(
    value: Any, field: str, most: int, noun: str, problems: list[Problem]
) -> list[tuple[str, str]]:
    if not isinstance(value, list):
        problems.append(Problem(field, "is not a list", f"a list of {noun}, each a string"))
        return []
    if len(value) > most:
        problems.append(Problem(field, f"holds {len(value)} {noun}", f"at most {most}"))
        return []
    named = [(f"{field}[{index}]", item) for index, item in enumerate(value)]
    problems += [
        Problem(name, "is not a string", 'such as "error" or "detail.status >= 500"')
        for name, item in named
        if not isinstance(item, str)
    ]
    return [(name, item) for name, item in named if isinstance(item, str)]


def _read_recording(
    document: Mapping[str, Any], prefix: str, problems: list[Problem]
) -> Recording | None:
    execution = document.get("execution")
    if not isinstance(execution, Mapping) or not isinstance(execution.get("id"), str):
        problems.append(Problem(f"{prefix}execution", "has no string id", _HINT))
        execution = {}
    problems += [
        Problem(f"{prefix}execution.{name}", "is neither a string nor a number", _HINT)
        for name in FACTS
        if not isinstance(execution.get(name), str | int | float | None)
    ]
    attempts = _read_objects(document, "attempts", prefix, _ATTEMPT, problems)
    steps = _read_objects(document, "steps", prefix, _STEP, problems)
    if problems:
        return None
    return assemble(execution, [attempt_of(row) for row in attempts], steps)


def _read_objects(
    document: Mapping[str, Any],
    name: str,
    prefix: str,
    shape: Mapping[str, tuple[Callable[[Any], bool], str]],
    problems: list[Problem],
) -> list[Mapping[str, Any]]:
    """Return a list of objects from a document, checking their fields against `shape`."""
    rows = document.get(name)
    if not isinstance(rows, list):
        problems.append(Problem(f"{prefix}{name}", "is not a list", _HINT))
        return []
    if len(rows) > STEPS_MAX:
        reason = f"holds {len(rows)} entries"
        problems.append(Problem(f"{prefix}{name}", reason, f"at most {STEPS_MAX}"))
        return []
    for index, row in enumerate(rows):
        path = f"{prefix}{name}[{index}]"
        if not isinstance(row, Mapping):
            problems.append(Problem(path, "is not an object", _HINT))
            continue
        problems += [
            Problem(f"{path}.{key}", f"is {_describe_value(row.get(key))}", hint)
            for key, (is_right, hint) in shape.items()
            if not is_right(row.get(key))
        ]
        if len(problems) >= PROBLEMS_MAX:
            break
    return rows


def _describe_value(value: Any) -> str:
    if isinstance(value, list | dict):
        return "a list" if isinstance(value, list) else "an object"
    return "missing" if value is None else repr(value)[:40]


def _is_attempt(value: Any) -> bool:
    return isinstance(value, int) and not isinstance(value, bool) and 0 < value <= STEPS_MAX


def _is_timestamp(value: Any) -> bool:
    if value is None:
        return True
    try:
        return isinstance(value, str) and datetime.fromisoformat(value).tzinfo is not None
    except ValueError:
        return False


def _is_offset(value: Any) -> bool:
    return (
        isinstance(value, int | float)
        and not isinstance(value, bool)
        and abs(value) < 1e15
        and math.isfinite(value)
    )


def _is_text(value: Any) -> bool:
    return value is None or isinstance(value, str)


def _is_detail(value: Any) -> bool:
    return isinstance(value, Mapping) and _is_within_depth(value, NESTING_MAX)


def _is_within_depth(value: Any, max_depth: int) -> bool:
    if not isinstance(value, Mapping | list):
        return True
    inner = value.values() if isinstance(value, Mapping) else value
    return max_depth > 0 and all(_is_within_depth(item, max_depth - 1) for item in inner)


_TIMESTAMP: Final = (_is_timestamp, "an RFC 3339 timestamp with a UTC offset, or null")
_TEXT: Final = (_is_text, "a text")
_NUMBER: Final = (_is_attempt, "a whole number of at least 1")
_ATTEMPT: Final[Mapping[str, tuple[Callable[[Any], bool], str]]] = {
    "attempt": _NUMBER,
    "started_at": _TIMESTAMP,
    "completed_at": _TIMESTAMP,
    "node_id": _TEXT,
    "outcome": _TEXT,
    "error": _TEXT,
    "response": _TEXT,
    "status_code": (lambda value: value is None or isinstance(value, int), "a number, or null"),
}
_STEP: Final[Mapping[str, tuple[Callable[[Any], bool], str]]] = {
    "attempt": _NUMBER,
    "kind": (lambda value: value in KINDS, "one of " + ", ".join(KINDS)),
    "at": _TIMESTAMP,
    "offset_ms": (_is_offset, "milliseconds since the attempt's start"),
    "detail": (_is_detail, f"an object, nested at most {NESTING_MAX} deep"),
}


# ---- HTML ---------------------------------------------------------------------------------------


def session_html(session: Session) -> str:
    """Render a replay session as a self-contained HTML file that makes no network requests.

    States, watch values and breakpoint hits are computed here, so the page only has to display
    them.
    """
    document = session_document(session) | _precompute_steps(session)
    data = json.dumps(document, ensure_ascii=False, separators=(",", ":")).replace("<", "\\u003c")
    style, script, body = _player_assets()
    name = session.recording.execution.get("job_name") or session.recording.execution.get("id")
    title = html.escape(f"{name} · replay")
    policy = f"default-src 'none'; style-src {digest(style)}; script-src {digest(script)}"
    return (
        '<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n'
        f'<meta http-equiv="Content-Security-Policy" content="{policy}">\n'
        '<meta name="viewport" content="width=device-width, initial-scale=1">\n'
        '<meta name="color-scheme" content="light dark">\n'
        f"<title>{title}</title>\n<style>{style}</style>\n</head>\n<body>\n{body}\n"
        f'<script type="application/json" id="session">{data}</script>\n'
        f"<script>{script}</script>\n</body>\n</html>\n"
    )


def _precompute_steps(session: Session) -> dict[str, Any]:
    """Precompute each step's state changes, watch values and breakpoint hits."""
    recording = session.recording
    previous_summary: dict[str, Any] = {}
    previous_watches: list[dict[str, Any]] | None = None
    changes: list[dict[str, Any]] = []
    values: list[list[dict[str, Any]] | None] = []
    stops: dict[int, list[str]] = {}
    for cursor, view in enumerate(views(recording)):
        summary = view.summary()
        changes.append(
            {
                key: value
                for key, value in summary.items()
                if previous_summary.get(key, ...) != value
            }
        )
        now = [evaluate_watch(expression, view).document() for expression in session.watches]
        values.append(now if now != previous_watches else None)
        previous_summary, previous_watches = summary, now
        if stopping := hits(view, session.breakpoints):
            stops[cursor] = [hit.breakpoint.text for hit in stopping]
    elapsed = [step.elapsed_ms for step in recording.steps]
    frames = {step.number: frame for step in recording.steps if (frame := frame_of(step))}
    return {
        "changes": changes,
        "values": values,
        "stops": stops,
        "elapsed_ms": elapsed,
        "frames": {number: "\n".join(frame_lines(frame)) for number, frame in frames.items()},
    }


@lru_cache(maxsize=1)
def _player_assets() -> tuple[str, str, str]:
    """Load the CSS, JavaScript and HTML body of the replay player."""
    directory = files("analytics.replay") / "player"
    style, script, body = (
        (directory / name).read_text(encoding="utf-8")
        for name in ("player.css", "player.js", "body.html")
    )
    return style, script, body
