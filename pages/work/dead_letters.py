"""Redirects the former Dead letters page to the list of outstanding work."""

import streamlit as st

from app.console.page import Page
from app.console.session import Console

PAGE = Page("Work", ":material/grid_view:", 20, "Runs", hidden=True)
PARAMS = {"dead_target": "work_target", "since": "since", "until": "until"}


def render(console: Console) -> None:
    params = {PARAMS[name]: value for name, value in st.query_params.items() if name in PARAMS}
    console.go("work", work_view="List", **params)
