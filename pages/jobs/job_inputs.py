"""The job editor's section for declared inputs."""

from __future__ import annotations

from typing import Any

import streamlit as st

from app.console.drafts import Draft
from app.console.widgets.schema_form import read_yaml
from app.console.widgets.target import has_error, show_field_error
from app.formats.document import write_yaml

INPUT_FIELDS = {
    "inputs": ("Declared inputs", "- {name: shop, type: string, default: berlin}"),
    "schedule_inputs": ("Values for each schedule", '"0 6 * * *": {shop: paris}'),
}
"""The label and an example for each field."""


def input_fields(draft: Draft) -> dict[str, Any]:
    """Show the job editor's Inputs section, and return its values by job field."""
    values = {}
    is_rejected = any(has_error(draft, name) for name in INPUT_FIELDS)
    with st.expander("Inputs", expanded=is_rejected or bool(draft.base.get("inputs"))):
        st.caption("Written in YAML. The request reads an input as `${{ inputs.NAME }}`.")
        for name, (label, example) in INPUT_FIELDS.items():
            stored = draft.base.get(name)
            text = write_yaml(stored) if stored else ""
            typed = st.text_area(label, text, "content", placeholder=example, **draft.field(name))
            show_field_error(draft, name)
            if stored or typed:
                values[name] = stored if typed == text else read_yaml(typed, "inputs")
    return values
