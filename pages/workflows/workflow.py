"""Console page for drawing a new workflow."""

from __future__ import annotations

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.layout import header
from pages.workflows.editor import workflow_draft, workflow_editor

PAGE = Page("New workflow", ":material/account_tree:", 20, "Jobs", hidden=True)


def render(console: Console) -> None:
    with header("New workflow", parent=("Jobs", lambda: console.go("jobs"))):
        pass
    workflow_editor(console, workflow_draft(console, None), None)
