"""Synchronizes a replay's cursor between the browser tab, its URL and the step field.

The browser sends the URL and the field values with each rerun. A rerun that was in flight while the
cursor moved still carries the old values, and trusting them would move the cursor back.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import Final

import streamlit as st

STEP: Final = "step"
"""Name of the URL parameter that holds the replay cursor."""

URL_SETTLES_S: Final = 2.0
"""How long after rendering a stale URL can still arrive from the browser.

After that, a different URL is the user's own action, such as pressing Back.
"""

_KEY: Final = "replay_standing"


@dataclass
class CursorState:
    """The cursor position and playback state of a replay session in one browser tab.

    Attributes:
        name: the name of the replay session.
        cursor: the number of steps taken. During playback it runs ahead of the URL, which is
            updated at the end, because browsers ignore URL changes that come several times a
            second.
        url_step: the step in the URL, as it was last read or written.
        total: the number of steps, as far as it is known.
        playing: whether playback is running.
        field_number: identifies the input field that shows the step. Every move, except one typed
            into the field, creates a new field, because the browser may still send the old field's
            value.
        unlinked: whether the page chose this run itself, so that the URL does not name it yet.
            Writing the URL before the first move would trap the browser's Back button.
    """

    name: str
    cursor: int
    url_step: str
    total: int = 0
    playing: bool = False
    field_number: int = 0
    unlinked: bool = False
    _left: set[str] = field(default_factory=set)
    _url_written_s: float = 0.0

    def put(self, cursor: int) -> None:
        """Move the cursor to a step, stop playback and update the URL."""
        self._remember_previous(self.url_step)
        self.go_on(cursor)
        self.url_step, self.playing = str(cursor), False
        run = {"id": self.name} if self.unlinked else {}
        st.query_params.update({**run, STEP: self.url_step})
        self.unlinked = False

    def go_on(self, cursor: int) -> None:
        """Move the cursor to a step without stopping playback."""
        self._remember_previous(str(self.cursor))
        self.cursor = cursor
        self.field_number += 1

    def stop_at_typed(self, cursor: int) -> None:
        """Move the cursor to the step that the user typed, without replacing the input field."""
        typed_in = self.field_number
        self.put(cursor)
        self.field_number = typed_in

    def record_drawn(self) -> None:
        """Record that the replay's current position has just been sent to the browser."""
        self._url_written_s = time.monotonic()

    def is_own_url_step(self, text: str) -> bool:
        """Return whether this object wrote the replay step in the URL, now or a moment ago."""
        return text == self.url_step or (text in self._left and not self._is_settled())

    def _remember_previous(self, text: str) -> None:
        if self._is_settled():
            self._left.clear()
        self._left.add(text)
        self._url_written_s = time.monotonic()  # an interrupted script run renders nothing

    def _is_settled(self) -> bool:
        return time.monotonic() - self._url_written_s > URL_SETTLES_S


def cursor_state_for(name: str) -> CursorState:
    """Return a replay's cursor state, resetting it from the URL if the user changed that."""
    text = st.query_params.get(STEP, "")
    stored: CursorState | None = st.session_state.get(_KEY)
    if stored is not None and stored.name == name and stored.is_own_url_step(text):
        return stored
    cursor = int(text) if text.isdecimal() and len(text) < 10 else 0
    number = stored.field_number + 1 if stored is not None else 0
    fresh = st.session_state[_KEY] = CursorState(name, cursor, text, field_number=number)
    return fresh


def unlinked_run() -> str:
    """Return the run that the page chose itself and that the URL does not name yet, or ""."""
    stored: CursorState | None = st.session_state.get(_KEY)
    return stored.name if stored is not None and stored.unlinked else ""
