"""Redirects the former URL of a job's upgrade to the form of its template."""

from __future__ import annotations

import streamlit as st

from app.console.page import Page
from app.console.session import Console

PAGE = Page("Upgrade", ":material/upgrade:", 11, "Marketplace", hidden=True)


def render(console: Console) -> None:
    console.go("template", job=st.query_params.get("id", ""), version="newest")
