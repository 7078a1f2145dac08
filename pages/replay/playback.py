"""Automatic playback of a replay session, which advances on each tick of the page."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

import streamlit as st

from pages.replay.replay_session import ReplayNavigator

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

SPEED: Final = "replay_speed"


class PlaybackSpeed(NamedTuple):
    """A playback speed: `stride` steps every `every_s` seconds.

    The page is not redrawn faster than a user can follow, so higher speeds take several steps per
    tick instead of falling behind.
    """

    every_s: float
    stride: int


SPEEDS: Final = {
    "1×": PlaybackSpeed(1.0, 1),
    "2×": PlaybackSpeed(0.5, 1),
    "5×": PlaybackSpeed(0.4, 2),
    "10×": PlaybackSpeed(0.4, 4),
}
"""Playback speeds by label. The label is the number of steps per second."""


@dataclass(frozen=True, slots=True)
class Player:
    """Plays a replay session automatically. Any other move stops the playback."""

    walk: ReplayNavigator

    @property
    def pace(self) -> PlaybackSpeed | None:
        """The current playback speed, or None while playback is paused."""
        return _speed() if self.walk.cursor_state.playing else None

    def toggle(self) -> None:
        """Start playback, or pause it at the current step."""
        state = self.walk.cursor_state
        if state.playing:
            state.put(state.cursor)
        else:
            state.playing = True

    def tick(self) -> None:
        """Advance playback by one tick. Stop at a breakpoint, at the end or on an error."""
        state, pace = self.walk.cursor_state, self.pace
        if pace is None:
            return
        to = min(state.cursor + pace.stride, state.total)
        position = self.walk.attempt(lambda: self.walk.query(move="continue", to=to))
        if position is not None:
            state.go_on(position["cursor"])
        if position is None or position["status"] in ("at_breakpoint", "completed"):
            state.put(state.cursor)

    def current_position(self) -> types.ReplayState:
        """Return the replay's current position, with the status "running" during playback."""
        position = self.walk.current_position()
        return position | {"status": "running"} if self.walk.cursor_state.playing else position


def _speed() -> PlaybackSpeed:
    return SPEEDS.get(st.session_state.get(SPEED, ""), SPEEDS["2×"])


def speed_choice() -> None:
    """Show the control that selects the playback speed."""
    st.segmented_control(
        "Steps per second",
        list(SPEEDS),
        default="2×",
        required=True,
        key=SPEED,
        bind="query-params",
        label_visibility="collapsed",
        help="Playback speed, in steps per second",
    )
