"""Redirects the former Heatmap page to Explore."""

import streamlit as st

from app.console.page import Page
from app.console.session import Console

PAGE = Page("Explore", ":material/query_stats:", 20, "Explore", hidden=True)
PARAMS = {"calendar_job": "view_jobs", "calendar_zone": "view_zone"}


def render(console: Console) -> None:
    params = {PARAMS.get(name, name): value for name, value in st.query_params.items()}
    defaults = {"view_kind": "calendar", "view_statistic": "p95"}
    defaults["view_measure"] = params.pop("calendar_show", "runs").lower()
    if "calendar_year" not in params:
        defaults["since"] = "year"
    console.go("explore", **defaults | params)
