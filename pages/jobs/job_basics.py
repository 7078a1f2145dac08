"""The job editor's section for a job's namespace, description and tags."""

from __future__ import annotations

from typing import Any

import streamlit as st

from app.console.drafts import Draft
from app.console.widgets.target import has_error, tags_of, tags_text, text_field
from engine.model.jobs.job import TEMPLATE_TAGS
from pages.jobs.job_defaults import needs_attention


def basic_fields(draft: Draft) -> dict[str, Any]:
    stored = draft.base
    internal = {key: value for key, value in stored["tags"].items() if key in TEMPLATE_TAGS}
    visible = {key: value for key, value in stored["tags"].items() if key not in TEMPLATE_TAGS}
    is_notable = needs_attention(draft, ("enabled", "description", "tags"))
    is_open = is_notable or bool(draft.version) or has_error(draft, "namespace")
    with st.expander("Description, tags, namespace and state", expanded=is_open):
        description = text_field(st, draft, "Description", "description")
        row = st.columns([2, 2, 1], vertical_alignment="bottom")
        tags = text_field(
            row[0],
            draft,
            "Tags",
            "tags",
            tags_text(visible),
            placeholder="team:data, tier:1",
        )
        return {
            "namespace": text_field(row[1], draft, "Namespace", "namespace"),
            "enabled": row[2].toggle("Enabled", stored["enabled"], **draft.field("enabled")),
            "description": description,
            "tags": tags_of(tags, visible) | internal,
        }
