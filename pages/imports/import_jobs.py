"""Redirects the former Import jobs page to the import wizard."""

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from pages.imports.import_wizard import redirect

PAGE = Page("Import", ":material/move_to_inbox:", 22, "Jobs", hidden=True)


def render(console: Console) -> None:
    title = st.query_params.pop("import_system", "")
    systems = console.client.imports.list_systems()["systems"]
    source = next((entry["system"] for entry in systems if entry["title"] == title), "kubernetes")
    redirect(console, source)
