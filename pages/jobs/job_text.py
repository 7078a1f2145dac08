"""Redirects the former URL of a job's YAML to the job editor."""

from __future__ import annotations

import streamlit as st

from app.console.page import Page
from app.console.session import Console

PAGE = Page("Job YAML", ":material/code:", 12, "Jobs", hidden=True)


def render(console: Console) -> None:
    console.go("editor", id=st.query_params.get("id", ""), view="YAML")
