"""Shows the template that a job refers to, in place of the script that it generates."""

from __future__ import annotations

from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from app.formats.document import write_yaml

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def template_section(console: Console, template: types.JobTemplate) -> None:
    """Show a job's template with its values, and offer a newer version."""
    document = template["document"] or {}
    with section("Template", f"version {template['version']}", key="job_template"):
        console.link(
            plain(template["title"]),
            "template",
            ref=template["template"],
            namespace=template["namespace"],
        )
        if values := document.get("values"):
            st.code(write_yaml(values), language="yaml", wrap_lines=True)
        if "webhook" in document or "dispatch" in document:
            st.caption("The target has edits of its own, which the Definition tab shows.")
        if template["state"] == "upgradable" and console.may("job:update", template["namespace"]):
            label = f"Preview the upgrade to {template['latest_version']}"
            console.link(label, "template", job=template["job_id"], version="newest")
