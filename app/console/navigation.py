"""Loads the console pages that features declare."""

from __future__ import annotations

import importlib
from collections.abc import Callable, Container, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from types import ModuleType
from typing import Final

import streamlit as st
from streamlit.string_util import validate_icon_or_emoji

from app.console.login import show_missing_permission
from app.console.page import TAB_PARAM, Page
from app.console.session import Console
from app.console.widgets.live import showing_errors
from app.feature import features

MENU: Final = {
    "Overview": ":material/dashboard:",
    "Jobs": ":material/format_list_bulleted:",
    "Runs": ":material/schedule:",
    "Replay": ":material/skip_next:",
    "Explore": ":material/show_chart:",
    "Anomalies": ":material/vital_signs:",
    "Schedules": ":material/clear_all:",
    "SQL": ":material/database:",
    "Reports": ":material/lab_profile:",
    "Marketplace": ":material/storefront:",
    "Settings": ":material/tune:",
}
"""The menu's entries and their icons. A new feature gets a tab in one of them, not an entry."""
SECTIONS: Final = (*MENU, "")
"""The sections that a page can name. A hidden page that belongs to no entry names none."""


@dataclass(frozen=True, slots=True)
class ConsolePage:
    """A page's URL path, its metadata, the function that renders it, and its tabs if it has any."""

    path: str
    page: Page
    render: Callable[[Console], None]
    tabs: tuple[ConsolePage, ...] = ()

    def show(self, console: Console) -> None:
        """Render the page, or the reason why it cannot be shown."""
        with showing_errors():
            if console.may(needs := _permission_for(self.page, console)):
                self.render(console)
            else:
                show_missing_permission(self.page.title, needs, console)


def _permission_for(page: Page, console: Console) -> str:
    """Return the permission that a page needs. Without any role, only the manual is of use."""
    return page.needs or ("job:read" if page.section and console.has_no_role else "")


def is_offered(entry: ConsolePage, console: Console) -> bool:
    """Return whether the menu shows a page or tab to this user. Its URL works either way."""
    if entry.tabs:
        return any(is_offered(tab, console) for tab in entry.tabs)
    page = entry.page
    return (
        not page.hidden
        and console.may(_permission_for(page, console))
        and bool(console.person or not page.with_logins)
    )


def chosen_tab(tabs: Sequence[ConsolePage], console: Console) -> ConsolePage:
    """Return the tab that the URL names, or else the first that is offered to the user."""
    named = (tab for tab in tabs if tab.path == st.query_params.get(TAB_PARAM))
    offered = (tab for tab in tabs if is_offered(tab, console))
    return next(named, None) or next(offered, tabs[0])


def _show_chosen_tab(tabs: Sequence[ConsolePage], console: Console) -> None:
    chosen_tab(tabs, console).show(console)


def _load_page(path: str, module: ModuleType) -> ConsolePage:
    """Return the page that a module defines, with its tabs."""
    page = module.PAGE
    if not page.tabs:
        return ConsolePage(path, page, module.render)
    tabs = []
    for name in page.tabs:
        tab = importlib.import_module(f"pages.{name}")
        metadata = replace(page, tabs=(), **asdict(tab.TAB))
        tabs.append(ConsolePage(name.rpartition(".")[2], metadata, tab.render))
    return ConsolePage(path, page, partial(_show_chosen_tab, tabs), tuple(tabs))


def find_pages() -> list[ConsolePage]:
    """Return the pages of all features, in the order of the menu."""
    pages: dict[str, ConsolePage] = {}
    for feature in features():
        for name in feature.page_modules():
            path = name.rpartition(".")[2]
            with feature.isolate(f"page {path}"):
                entry = _load_page(path, importlib.import_module(name))
                if not feature.is_builtin:
                    _check_page(entry, pages)
                pages[path] = entry
    return sorted(
        pages.values(), key=lambda entry: (SECTIONS.index(entry.page.section), entry.page.order)
    )


def _check_page(entry: ConsolePage, taken_paths: Container[str]) -> None:
    """Raise an exception for a page that would break the menu, and so every other page."""
    if entry.path in taken_paths:
        raise ValueError(f"another page already has the URL /{entry.path}; rename the module")
    if entry.page.section not in (SECTIONS if entry.page.hidden else MENU):
        raise ValueError(f"the page's section must be one of {', '.join(MENU)}")
    if not entry.page.title.strip() or not isinstance(entry.page.order, int):
        raise ValueError("the page needs a title, and an integer as its order")
    validate_icon_or_emoji(entry.page.icon)
