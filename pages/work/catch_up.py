"""Redirects the former Backfills page to the grid of work."""

import streamlit as st

from app.console.page import Page
from app.console.session import Console

PAGE = Page("Work", ":material/grid_view:", 21, "Runs", hidden=True)
PARAMS = {"job": "work_q", "from": "since"}


def render(console: Console) -> None:
    params = {PARAMS[name]: value for name, value in st.query_params.items() if name in PARAMS}
    console.go("work", **params)
