"""Replay page controls for moving between steps, and the timeline of steps."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.widgets.format import plain
from app.console.widgets.layout import card
from pages.replay.axis import axis, describe_axis
from pages.replay.playback import Player, speed_choice
from pages.replay.replay_session import ReplayNavigator

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

ATTEMPTS_DRAWN: Final = 3
PLAY_PX: Final = 104
_CHOICES: Final = "replay_choices"
BADGES: Final = {
    "initialized": "gray",
    "running": "blue",
    "paused": "blue",
    "at_breakpoint": "orange",
    "completed": "gray",
}


def controls(player: Player, position: types.ReplayState) -> None:
    """Show the replay buttons, the step number and the replay's status."""
    with st.container(horizontal=True, vertical_alignment="center", key="replay_controls"):
        _buttons(player, position)
        speed_choice()
        _step_number_input(player.walk, position)
        status = position["status"]
        label = status.replace("_", " ")
        st.markdown(f"of {position['total']:,} :{BADGES.get(status, 'gray')}-badge[{label}]")


def _buttons(player: Player, position: types.ReplayState) -> None:
    at_start, at_end = position["cursor"] == 0, position["cursor"] == position["total"]
    plays = player.pace is not None
    for key, label, icon, shortcut, over in (
        ("restart", "Restart", "first_page", "Home", at_start),
        ("back", "Back", "chevron_left", "Left", at_start),
        ("play", *(("Pause", "pause") if plays else ("Play", "play_arrow")), "P", at_end),
        ("forward", "Forward", "chevron_right", "Right", at_end),
        ("continue", "Continue", "last_page", "End", at_end),
    ):
        st.button(
            label,
            icon=f":material/{icon}:",
            type="primary" if key == "forward" else "secondary",
            shortcut=shortcut,
            disabled=over,
            on_click=player.toggle if key == "play" else player.walk.move,
            args=() if key == "play" else (key,),
            key=f"replay_{key}",
            # Play and Pause have the same width, so that the next button does not move.
            width=PLAY_PX if key == "play" else "content",
        )


def _step_number_input(walk: ReplayNavigator, position: types.ReplayState) -> None:
    key, drawn = f"replay_goto_{walk.cursor_state.field_number}", position["cursor"]

    def typed() -> None:
        # The browser may still send the unchanged value of a field that has been replaced.
        if (step := st.session_state[key]) != drawn:
            walk.cursor_state.stop_at_typed(step)

    st.session_state[key] = drawn
    st.number_input(
        "Step",
        0,
        position["total"],
        key=key,
        label_visibility="collapsed",
        width=140,
        on_change=typed,
    )


def step_timeline(walk: ReplayNavigator, position: types.ReplayState) -> None:
    """Show a timeline of the attempts around the cursor. Clicking a step moves there."""
    near = _near_attempts(position)
    # Use a new chart after each click, so that the same step can be selected again.
    key = f"replay_axis_{st.session_state.get(_CHOICES, 0)}"

    def chosen() -> None:
        if picked := st.session_state[key]["selection"].get("chosen"):
            st.session_state[_CHOICES] = st.session_state.get(_CHOICES, 0) + 1
            walk.cursor_state.put(int(picked[0]["number"]))

    with card("Timeline", _caption(position), key="replay_strip"):
        st.vega_lite_chart(
            axis(near, position["cursor"]),
            key=key,
            width="stretch",
            on_select=chosen,
            alt=describe_axis(near, position["cursor"]),
        )
        if len(near) < (total := position["total"]):
            first, last = near[0]["number"], near[-1]["number"]
            st.caption(f"steps {first:,} to {last:,} of {total:,}")


def _near_attempts(position: types.ReplayState) -> list[types.ReplayStepShort]:
    """Return the steps of the current, previous and next attempts.

    The number of attempts is constant, so that the content below does not move during playback.
    """
    around = position["around"]
    numbers = list(dict.fromkeys(step["attempt"] for step in around))
    current = position["step"]["attempt"] if position["step"] else numbers[0]
    first = max(0, min(numbers.index(current) - 1, len(numbers) - ATTEMPTS_DRAWN))
    drawn = numbers[first : first + ATTEMPTS_DRAWN]
    return [step for step in around if step["attempt"] in drawn]


def _caption(position: types.ReplayState) -> str:
    """Return the timeline's caption, which names any breakpoint that stopped the replay.

    It is shown in the caption so that the layout does not shift.
    """
    stops = [
        plain(stop["breakpoint"])
        + (
            f", which cannot be evaluated: {plain(stop['error']['reason'])}"
            if stop["error"]
            else ""
        )
        for stop in position["stopped_by"]
    ]
    if not stops:
        return "click a step to go there"
    return f"stopped by :orange[{'; '.join(stops)}]"
