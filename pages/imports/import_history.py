"""Opens the import wizard for run history, also for a user who may not create jobs."""

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from pages.imports import import_wizard

PAGE = Page("Import", ":material/move_to_inbox:", 21, "Jobs", hidden=True, needs="execution:create")


def render(console: Console) -> None:
    if console.may(import_wizard.PAGE.needs):
        params = st.query_params.to_dict() | {import_wizard.SOURCE_PARAM: "history"}
        console.go("import_wizard", **params)
    else:  # the wizard's own URL is closed to a user who may import only runs
        import_wizard.render(console)
