"""Automatic playback of a replay session, which advances on each tick of the page."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import streamlit as st

from app.console.replay.walk import Walk

SPEED: Final = "replay_speed"


class Pace(NamedTuple):
    """A playback speed: `stride` steps every `every_s` seconds.

    The page is not redrawn faster than a user can follow, so higher speeds take several steps per
    tick instead of falling behind.
    """

    every_s: float
    stride: int


SPEEDS: Final = {
    "1×": Pace(1.0, 1),
    "2×": Pace(0.5, 1),
    "5×": Pace(0.4, 2),
    "10×": Pace(0.4, 4),
}
"""Playback speeds by label. The label is the number of steps per second."""


@dataclass(frozen=True, slots=True)
class Player:
    """Plays a replay session automatically. Any other move stops the playback."""

    walk: Walk

    @property
    def pace(self) -> Pace | None:
        """The current playback speed, or None while playback is paused."""
        return _speed() if self.walk.standing.playing else None

    def toggle(self) -> None:
        """Start playback, or pause it at the current step."""
        state = self.walk.standing
        if state.playing:
            state.put(state.cursor)
        else:
            state.playing = True

    def tick(self) -> None:
        """Advance playback by one tick. Stop at a breakpoint, at the end or on an error."""
        state, pace = self.walk.standing, self.pace
        if pace is None:
            return
        to = min(state.cursor + pace.stride, state.total)
        position = self.walk.attempt(lambda: self.walk.ask(move="continue", to=to))
        if position is not None:
            state.go_on(position["cursor"])
        if position is None or position["status"] in ("at_breakpoint", "completed"):
            state.put(state.cursor)

    def look(self) -> dict[str, Any]:
        """Return the replay's current position, with the status "running" during playback."""
        position = self.walk.look()
        return position | {"status": "running"} if self.walk.standing.playing else position


def _speed() -> Pace:
    return SPEEDS.get(st.session_state.get(SPEED, ""), SPEEDS["2×"])


def speed_choice() -> None:
    """Show the control that selects the playback speed."""
    st.segmented_control(
        "Steps a second",
        list(SPEEDS),
        default="2×",
        required=True,
        key=SPEED,
        bind="query-params",
        label_visibility="collapsed",
        help="Playback speed, in steps per second",
    )
