"""The search through the logs of a job's runs."""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import section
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
    query: dict[str, str | None]
    matches: list[types.LogMatch] = field(default_factory=list)
    notices: list[str] = field(default_factory=list)
    runs_searched: int = 0
    cursor: str | None = None

    def advance(self, console: Console, job_id: str) -> None:
        """Search older runs, until there are none or the search has to pause."""
        until, enough = time.monotonic() + SEARCH_S, len(self.matches) + MATCHES_MAX
        while time.monotonic() < until and len(self.matches) < enough:
            # The SDK's list cannot start at a cursor.
            page: types.LogMatches = console.client.request(
                "GET", f"/api/v1/jobs/{job_id}/logs", self.query | {"cursor": self.cursor}
            )
            self.matches += page["matches"]
            self.notices += page["notices"]
            self.runs_searched += page["runs_searched"]
            self.cursor = page["next_cursor"]
            if not self.cursor:
                return


def log_matches(console: Console, job: types.Job, text: str, period: TimeRange) -> None:
    """Show the lines that contain a text in the logs of a period, newest run first."""
    identity = job["id"], text, period.params
    search: _Search | None = st.session_state.get(_STATE)
    if search is None or search.identity != identity or _LINKS not in st.session_state:
        query = {"pattern": text_pattern(text), "since": period.since, "until": period.until}
        search = _Search(identity, query)
    if not search.runs_searched or st.session_state.get(_OLDER):
        with st.spinner("Searching the logs"):
            search.advance(console, job["id"])
        st.session_state[_STATE] = search
    runs = counted(search.runs_searched, "newest run" if search.cursor else "run")
    caption = f"{counted(len(search.matches), 'line')} in the logs of {runs}"
    with section("Matching lines", caption, key="log_matches"):
        has_retries = any(match["attempt"] > 1 for match in search.matches)
        lines = []
        for match in search.matches:
            label = console.time_of(job, match["scheduled_time"])
            label += f" · attempt {match['attempt']}" if has_retries else ""
            lines.append({**match, "id": match["execution_id"], "label": label})
        line_links(lines, key=_LINKS, query=text)
        if search.notices:
            label = f"{counted(len(search.notices), 'log')} not searched to the end"
            with st.expander(label, type="compact"):
                st.caption("  \n".join(map(plain, search.notices[:NOTICES_SHOWN])))
        if search.cursor:
            st.button("Search older runs", key=_OLDER)
