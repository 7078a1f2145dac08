"""The job editor's section for declared inputs."""

from __future__ import annotations

from typing import Any

import streamlit as st

from app.console.drafts import Draft
from app.console.widgets.schema_form import read_yaml
from app.console.widgets.target import show_field_error
from app.formats.document import write_yaml

INPUT_FIELDS = {
    "inputs": ("Declared inputs", "- {name: shop, type: string, default: berlin}"),
    "schedule_inputs": ("Values for each schedule", '"0 6 * * *": {shop: paris}'),
}
"""The label and an example for each field."""


def input_fields(draft: Draft) -> dict[str, Any]:
    """Show the job editor's Inputs section, and return its values by job field."""
    values = {}
    has_error = any(name.startswith(tuple(INPUT_FIELDS)) for name, _ in draft.errors)
    with st.expander("Inputs", expanded=has_error or bool(draft.base.get("inputs"))):
        st.caption("Written in YAML. The request reads an input as `${{ inputs.NAME }}`.")
        for name, (label, example) in INPUT_FIELDS.items():
            stored = draft.base.get(name)
            text = write_yaml(stored) if stored else ""
            typed = st.text_area(label, text, "content", placeholder=example, **draft.field(name))
            show_field_error(draft, name)
            if stored or typed:
                values[name] = stored if typed == text else read_yaml(typed, "inputs")
    return values
