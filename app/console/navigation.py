"""Loads the console pages that features declare."""

from __future__ import annotations

import importlib
from collections.abc import Callable
from dataclasses import dataclass

from app.console.page import Page
from app.console.session import Console
from app.feature import features

SECTIONS = ("", "Operate", "Build", "Understand", "Platform", "Govern")


@dataclass(frozen=True, slots=True)
class ConsolePage:
    """A page's URL path, its menu entry, and the function that renders it."""

    path: str
    page: Page
    render: Callable[[Console], None]


def is_offered(page: Page, console: Console) -> bool:
    """Return whether the menu shows a page to this user. Its URL works either way."""
    return (
        not page.hidden and console.may(page.needs) and bool(console.person or not page.with_logins)
    )


def find_pages() -> list[ConsolePage]:
    """Return the pages of all features, in the order of the menu."""
    pages = []
    for feature in features():
        for name in feature.page_modules():
            module = importlib.import_module(name)
            pages.append(ConsolePage(name.rpartition(".")[2], module.PAGE, module.render))
    return sorted(pages, key=lambda entry: (SECTIONS.index(entry.page.section), entry.page.order))
