"""Button that starts a workflow run, after asking for the run's inputs."""

from __future__ import annotations

import json
from typing import Any

import streamlit as st

from app.console.widgets.schema_form import read_yaml

Json = dict[str, Any]


def run_button_with_inputs(
    usual: Json,
    label: str,
    icon: str,
    *,
    key: str,
    disabled: bool = False,
) -> Json | None:
    """Show a run button. Once it is pressed, return the changed inputs; until then, None."""
    if not usual:
        return {} if st.button(label, icon=icon, disabled=disabled) else None
    with st.popover(label, icon=icon, disabled=disabled):
        changed = changed_inputs(usual, key=key)
        return changed if st.button("Run now", type="primary") else None


def changed_inputs(usual: Json, *, key: str) -> Json:
    """Show a field for each workflow input, and return the values that the user changed."""
    changed: Json = {}
    for name, value in usual.items():
        default_text = value if isinstance(value, str) else json.dumps(value)
        typed = st.text_input(name, default_text, key=f"input_{key}_{name}")
        if typed != default_text:
            # The type of a boolean or numeric default says how to read `no` or `1.10`.
            field = "" if isinstance(value, int | float) else "inputs"
            changed[name] = typed if isinstance(value, str) else read_yaml(typed, field)
    return changed
