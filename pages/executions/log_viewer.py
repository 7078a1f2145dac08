"""The viewer for a log of any size, and lists of lines that link into it."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from functools import partial
from http import HTTPStatus
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console
from app.console.widgets.format import plain

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

END: Final = 0
"""As a line number: the end of the log, however much it grows."""
CONTEXT_LINES: Final = (250, 60)
"""How many lines are loaded on each side of a line. The second applies if they are very long."""


def _source(*names: str) -> str:
    folder = Path(__file__).parent / "log_view"
    return "\n".join((folder / name).read_text(encoding="utf-8") for name in names)


_viewer = st.components.v2.component(
    "chronos_log",
    html=_source("viewer.html"),
    css=_source("log.css"),
    js=_source("lines.js", "viewer.js"),
)
_links = st.components.v2.component(
    "chronos_log_links",
    html='<div class="links"></div>',
    css=_source("log.css"),
    js=_source("lines.js", "links.js"),
)


def number_in_url(name: str) -> int:
    """Return the URL's `attempt` or `line`, or 0 if it has no such number."""
    text = st.query_params.get(name, "")
    return int(text) if text.isdecimal() and len(text) < 16 else 0


def text_pattern(text: str) -> str:
    """Return the pattern that finds a text in a log, ignoring case."""
    return f"(?i){re.escape(text)}"


def line_links(
    lines: Sequence[Mapping[str, Any]], *, key: str, query: str = "", is_cause: bool = False
) -> None:
    """Show lines of logs as links. Each has its run's `id`, its `attempt` and perhaps a `label`."""
    _links(data={"lines": lines, "query": query, "is_cause": is_cause}, key=key)


def log_viewer(
    console: Console, run: types.ExecutionDetail, attempt: int, target: int
) -> types.LogLines:
    """Show an attempt's log, and return the part of it that was read. Call it in a fragment.

    Args:
        console: the context of the current page run.
        run: the run.
        attempt: the attempt, or 0 for the stored response of a run that has none.
        target: the line that is highlighted and at which the log opens, or `END`.
    """
    key = f"log_{run['id']}_{attempt}"
    request = st.session_state.get(key, {}).get("request") or {}
    read = partial(console.client.executions.read_log_lines, run["id"], attempt=attempt or None)
    line = request["line"] if request.get("target") == target else target
    log: types.LogLines
    shown_key, shown, found = st.session_state.get("_log_shown", ("", None, None))
    try:
        log = _lines_around(read, line)
        found = _search(read, request.get("search"), found if shown_key == key else None)
        notice, retries = log["notice"], log["state"] == "copying"
    except (ApiError, Unreachable) as error:  # keep the lines and the position during an outage
        if shown_key != key or (
            isinstance(error, ApiError) and error.status < HTTPStatus.INTERNAL_SERVER_ERROR
        ):
            raise
        log, notice, retries = shown, "the log cannot be read at the moment; trying again", True
    st.session_state["_log_shown"] = key, log, found

    def link_to_line() -> None:
        if (sent := st.session_state[key]["request"])["selected"]:
            st.query_params.update(attempt=str(attempt), line=str(sent["target"]))

    with st.container():  # always drawn, so that a notice does not rebuild the viewer
        if notice:
            st.warning(plain(f"{notice[0].upper()}{notice[1:]}."), icon=":material/warning:")
    if log["line_count"]:
        data = {
            "id": run["id"],
            "attempt": attempt,
            "zone": console.zone_of(run),
            "lines": log["lines"],
            "count": log["line_count"],
            "target": target,
            "found": found,
            "is_running": log["state"] == "running",
            "retries": retries,
            "handled": request.get("id"),
        }
        _viewer(data=data, key=key, on_request_change=link_to_line)
    return log


def _lines_around(read: partial[types.LogLines], line: int) -> types.LogLines:
    """Read the lines around one, or the last lines if the log does not have it."""
    for context in CONTEXT_LINES:
        log = read(start=max(line - context, 1) if line else -2 * context, limit=2 * context)
        if line > log["line_count"]:
            return _lines_around(read, END)
        if log["next_start"] is None or len(log["lines"]) == 2 * context:
            break
    return log


def _search(
    read: partial[types.LogLines], search: dict[str, Any] | None, previous: dict[str, Any] | None
) -> dict[str, Any] | None:
    """Search the next part of a log. The browser collects the matches and requests the rest."""
    if not search:
        return None
    if previous and search.items() <= previous.items():
        return previous
    found = read(
        start=search["start"], limit=search["limit"], pattern=text_pattern(search["query"])
    )
    return search | {
        "lines": [line["number"] for line in found["lines"]],
        "next": found["next_start"] or found["line_count"] + 1,
    }
