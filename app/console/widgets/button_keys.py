"""Keys that tie a button to the data that was on the screen when it was drawn.

Streamlit reads the data again before it handles a click. If the data has changed, so has the key,
and the click is dropped instead of acting on something that the user has not seen.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

import streamlit as st

from app.client.documents import name_of

DROPPED: Final = "Nothing was done, because the data changed meanwhile. Check it and try again."


def subject_key(name: str, *subject: object) -> str:
    """Return the key of a button or `confirm_button`, and report a click that it has dropped."""
    key = f"{name}_{hash(str(subject))}"
    drawn, st.session_state[f"_{name}_drawn"] = st.session_state.get(f"_{name}_drawn", key), key
    if drawn != key and any(st.session_state.get(button) for button in (drawn, f"now_{drawn}")):
        st.toast(DROPPED, icon=":material/warning:")
    return key


def resource_key(action: str, resource: Mapping[str, Any]) -> str:
    """Return the key of a button that acts on one version of a resource.

    It includes the time of creation, because a resource that is created again restarts at 1.
    """
    name = f"{action}_{resource.get('namespace', '')}/{name_of(resource)}"
    return subject_key(name, resource.get("version"), resource.get("created_at"))


def is_click_current(is_clicked: bool, name: str, *subject: object) -> bool:
    """Return whether a button whose key must stay the same was clicked for this very subject."""
    drawn, st.session_state[f"_{name}_drawn"] = st.session_state.get(f"_{name}_drawn"), subject
    if is_clicked and drawn != subject:
        st.toast(DROPPED, icon=":material/warning:")
    return is_clicked and drawn == subject
