"""The component that draws a panel, and passes its buttons' clicks to the page."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Final

import streamlit as st

from app.console.panel.elements import Content

_VIEW: Final = Path(__file__).parent / "view"

_panel = st.components.v2.component(
    "chronos_panel",
    html='<div class="panel"></div>',
    css=(_VIEW / "panel.css").read_text(encoding="utf-8"),
    js=(_VIEW / "panel.js").read_text(encoding="utf-8"),
)


def panel(
    *children: Content, key: str, actions: Mapping[str, Callable[[str], object]] | None = None
) -> None:
    """Draw parts below each other, and carry out the action whose button the user has pressed.

    Args:
        children: the parts.
        key: the panel's name, which is unique on its page.
        actions: the function for each action. It receives the value that the button had when it
            was drawn, such as an ID, because the page may have read other data since.
    """
    _panel(data=[*filter(None, children)], key=key, on_event_change=partial(_store_event, key))
    event = st.session_state.pop(f"_{key}_event", None)
    if event and actions and event["action"] in actions:
        actions[event["action"]](event["value"])


def _store_event(key: str) -> None:
    """Keep an event until it is handled, because a rerun that is interrupted would drop it."""
    if event := st.session_state[key].get("event"):
        st.session_state[f"_{key}_event"] = event
