"""Redirects the former Import history page to the import wizard."""

from app.console.page import Page
from app.console.session import Console
from pages.imports import import_wizard

PAGE = Page("Import", ":material/move_to_inbox:", 21, "Jobs", hidden=True, needs="execution:create")


def render(console: Console) -> None:
    if console.may(import_wizard.PAGE.needs):
        import_wizard.redirect(console, "history")
    else:  # the wizard's own URL is closed to a user who may import only runs
        import_wizard.render(console)
