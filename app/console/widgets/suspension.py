"""The notice on a job or resource whose owner lacks a permission."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import streamlit as st

from app.console.widgets.format import plain


def suspension_notice(document: Mapping[str, Any]) -> None:
    """Show why a job or resource is suspended, if it is."""
    if reason := document.get("suspended_reason"):
        st.warning(
            f"{plain(document['name'])} is {plain(reason)}. An administrator can restore "
            "the permission, or transfer ownership under Settings › Access › Owners.",
            icon=":material/person_off:",
        )
