"""The list of a replay session's steps, with its breakpoints and the buttons that move along it."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import milliseconds
from pages.replay.replay_session import ReplaySession

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CONTINUE: Final = "replay_continue"
"""Session state key that is set when the user has pressed Continue."""
_KEY: Final = "replay_steps"
_VIEW: Final = Path(__file__).parent / "step_list_view"

_step_list = st.components.v2.component(
    "chronos_replay_steps",
    html=(_VIEW / "step_list.html").read_text(encoding="utf-8"),
    css=(_VIEW / "step_list.css").read_text(encoding="utf-8"),
    js=(_VIEW / "step_list.js").read_text(encoding="utf-8"),
)


def step_list(session: ReplaySession, position: types.ReplayState) -> None:
    """Show the steps around the current one.

    The browser sends the step and the breakpoints that it wants, and not a relative move, so that
    key presses are not lost while the page is being redrawn.
    """

    def apply_request() -> None:
        request = st.session_state[_KEY]["request"]
        session.update(step=str(request["step"]), breakpoint=request["breakpoints"])
        st.session_state[CONTINUE] = request["continues"]

    data = {
        "steps": [{**step, "time": _time(step)} for step in position["around"]],
        "step": position["cursor"],
        "total": position["total"],
        "breakpoints": st.query_params.get_all("breakpoint"),
        "handled": st.session_state.get(_KEY, {}).get("request"),
    }
    _step_list(data=data, key=_KEY, on_request_change=apply_request)


def _time(step: types.ReplayStepShort) -> str:
    """Return the time since the start. Files and frames have that of the step before them."""
    has_time = step["offset_ms"] > 0 and step["kind"] not in ("file", "frame")
    return f"+{milliseconds(step['offset_ms'])}" if has_time else ""
