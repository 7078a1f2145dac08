"""The search through the logs of one job or of all jobs."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import section
from app.console.widgets.run_filter import RunFilter
from app.console.widgets.time_range import TimeRange
from engine.core.english import counted
from pages.executions.log_viewer import line_links, text_pattern

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

SEARCH_S: Final = 3.0
MATCHES_MAX: Final = 200
"""After this time or this many matches, a search pauses until the user continues it."""
NOTICES_SHOWN: Final = 20
_STATE, _LINKS, _OLDER = "_log_search", "log_matches", "search_older_runs"


@dataclass
class _Search:
    """A search and what it has found, which is kept so that redrawing does not repeat it."""

    identity: object
    path: str
    query: dict[str, str | None]
    matches: list[types.LogMatch] = field(default_factory=list)
    notices: list[str] = field(default_factory=list)
    runs_searched: int = 0
    cursor: str | None = None

    def advance(self, console: Console) -> None:
        """Search older runs, until there are none or the search has to pause."""
        until, enough = time.monotonic() + SEARCH_S, len(self.matches) + MATCHES_MAX
        while time.monotonic() < until and len(self.matches) < enough:
            # The SDK's list cannot start at a cursor.
            page: types.LogMatches = console.client.request(
                "GET", self.path, self.query | {"cursor": self.cursor}
            )
            self.matches += page["matches"]
            self.notices += page["notices"]
            self.runs_searched += page["runs_searched"]
            self.cursor = page["next_cursor"]
            if not self.cursor:
                return


def log_matches(console: Console, job: types.Job, text: str, period: TimeRange) -> None:
    """Show the lines that contain a text in a job's logs of a period, newest run first."""
    search = _search(console, job["id"], text, period)
    _show(search, text, lambda match: console.time_of(job, match["scheduled_time"]))


def all_log_matches(console: Console, runs: RunFilter) -> None:
    """Show the lines that contain a filter's search text, in the logs of its job or of all jobs."""

    def label(match: types.LogMatch) -> str:
        return f"{match.get('job', runs.job)} · {clock(match['scheduled_time'], console.zone)}"

    namespace = "" if runs.job else runs.namespace or console.namespace
    _show(_search(console, runs.job, runs.search, runs.period, namespace), runs.search, label)


def _search(
    console: Console, job: str, text: str, period: TimeRange, namespace: str = ""
) -> _Search:
    """Start or continue a search, or return the one that is on the screen."""
    identity = job, namespace, text, period.params
    search: _Search | None = st.session_state.get(_STATE)
    if search is None or search.identity != identity or _LINKS not in st.session_state:
        path = f"/api/v1/jobs/{quote(job)}/logs" if job else "/api/v1/logs"
        query = {"pattern": text_pattern(text), "since": period.since, "until": period.until}
        search = _Search(identity, path, query | {"namespace": namespace or None})
    if not search.runs_searched or st.session_state.get(_OLDER):
        with st.spinner("Searching the logs"):
            search.advance(console)
        st.session_state[_STATE] = search
    return search


def _show(search: _Search, text: str, label_of: Callable[[types.LogMatch], str]) -> None:
    runs = counted(search.runs_searched, "newest run" if search.cursor else "run")
    caption = f"{counted(len(search.matches), 'line')} in the logs of {runs}"
    with section("Matching lines", caption, key="log_matches"):
        has_retries = any(match["attempt"] > 1 for match in search.matches)
        lines = []
        for match in search.matches:
            label = label_of(match) + (f" · attempt {match['attempt']}" if has_retries else "")
            lines.append({**match, "id": match["execution_id"], "label": label})
        line_links(lines, key=_LINKS, query=text)
        if search.notices:
            label = f"{counted(len(search.notices), 'log')} not searched to the end"
            with st.expander(label, type="compact"):
                st.caption("  \n".join(map(plain, search.notices[:NOTICES_SHOWN])))
        if search.cursor:
            with st.container(horizontal=True, vertical_alignment="center"):
                st.button("Search older runs", key=_OLDER)
                st.caption(
                    f"Older runs have not been searched yet. A search pauses after {SEARCH_S:.0f} "
                    f"seconds or {MATCHES_MAX} lines. Choose a job or a period to narrow it."
                )
