"""Redirects the former Import crontab page to the import wizard."""

from app.console.page import Page
from app.console.session import Console
from pages.imports.import_wizard import redirect

PAGE = Page("Import", ":material/move_to_inbox:", 20, "Jobs", hidden=True)


def render(console: Console) -> None:
    redirect(console, "crontab")
