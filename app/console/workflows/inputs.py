"""A button that begins a run, and asks first for what that can be given."""

from __future__ import annotations

import json
from typing import Any

import streamlit as st

from app.console.widgets.schema_form import read_yaml

Json = dict[str, Any]


def begin_with(
    usual: Json,
    label: str,
    icon: str,
    *,
    key: str,
    disabled: bool = False,
) -> Json | None:
    """What shall be other than the usual values, once it is pressed; None until then."""
    if not usual:
        return {} if st.button(label, icon=icon, disabled=disabled) else None
    with st.popover(label, icon=icon, disabled=disabled):
        given = changed_inputs(usual, key=key)
        return given if st.button("Run now", type="primary") else None


def changed_inputs(usual: Json, *, key: str) -> Json:
    """Draw a field for each input, and return the values that the user has changed."""
    given: Json = {}
    for name, value in usual.items():
        shown = value if isinstance(value, str) else json.dumps(value)
        typed = st.text_input(name, shown, key=f"input_{key}_{name}")
        if typed != shown:
            given[name] = typed if isinstance(value, str) else read_yaml(typed)
    return given
