"""Shows the initials of other users viewing the same resource in the console's header."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from app.console.bundles import bundled_component
from app.console.rooms import PATH

KEY: Final = "people_here"
"""Key of the presence element. The stylesheet uses it to move it into the header."""
_people = bundled_component("chronos_people", "together", "meet")
_PAGE_SUBJECTS: Final = {
    "job": "job",
    "editor": "job",
    "execution": "run",
    "replay": "run",
    "again": "run",
}
"""The type of item that each detail page shows. An item has one room on all its pages."""


def room_of(page: str, params: Mapping[str, str]) -> str:
    """Return the name of the presence channel (room) for the users who view a page.

    >>> room_of("editor", {"id": "job_1"}), room_of("jobs", {"q": "x"})
    ('job/job_1', 'page/jobs')
    >>> room_of("resources", {"id": "team//ops"})
    'team/ops'
    """
    identity = params.get("id", "")
    if identity and page == "resources":
        return "/".join(filter(None, identity.split("/")))
    return (
        f"{_PAGE_SUBJECTS[page]}/{identity}"
        if identity and page in _PAGE_SUBJECTS
        else f"page/{page}"
    )


def show_presence(page: str, params: Mapping[str, str]) -> None:
    """Show the initials of the other users on this page, and announce this user to them."""
    _people({"room": room_of(page, params), "path": PATH}, key=KEY)
