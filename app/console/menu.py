"""Draws the console's menu in the sidebar, and the tabs of its current entry below the title."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

import streamlit as st

from app.console.navigation import MENU, ConsolePage, chosen_tab, is_offered
from app.console.page import TAB_PARAM
from app.console.session import Console

SETTINGS: Final = "Settings"
"""The entry that has too many pages for a row of tabs. They are listed beside the page."""


class Menu:
    """The menu for one user.

    Args:
        console: the context of this script run.
        pages: all pages, in the order of the menu.
        targets: the st.Page of every page, by URL path.
        current: the page that is shown.
    """

    def __init__(
        self,
        console: Console,
        pages: Sequence[ConsolePage],
        targets: Mapping[str, Any],
        current: ConsolePage,
    ):
        self._console = console
        self._offered = [entry for entry in pages if is_offered(entry, console)]
        self._targets = targets
        self._current = current

    def show_entries(self) -> None:
        """Show a link to the first tab of each entry. Entries without a tab are left out."""
        with st.container(gap=None, key="menu"):
            for title, icon in MENU.items():
                if tabs := self._tabs_of(title):
                    state = "current" if title == self._current.page.section else "other"
                    st.container(key=f"menu_{state}_{title}").page_link(
                        self._targets[tabs[0].path], label=title, icon=icon, width="stretch"
                    )

    def show_tabs(self) -> None:
        """Show the other pages of the current entry, and the tabs of the current page."""
        current = self._current
        if current.page.hidden:
            return
        pages = self._tabs_of(current.page.section)
        if current.page.section == SETTINGS:
            with st.container(gap=None, key="settings_menu"):
                for entry in pages:
                    self._link(entry, "setting_current" if entry is current else "")
            tabs = [tab for tab in current.tabs if is_offered(tab, self._console)]
            if len(tabs) > 1:
                self._show_row(tabs, chosen_tab(current.tabs, self._console))
        elif len(pages) > 1:
            self._show_row(pages, current)

    def _show_row(self, tabs: Sequence[ConsolePage], chosen: ConsolePage) -> None:
        with st.container(horizontal=True, gap=None, vertical_alignment="center", key="page_tabs"):
            for tab in tabs:
                self._link(tab, "tab_current" if tab is chosen else "")

    def _link(self, entry: ConsolePage, marker: str) -> None:
        """Show a link to a page, or to a tab of the current page. `marker` is a key for styles."""
        is_tab = entry in self._current.tabs
        parent = st.container(width="content", key=marker) if marker else st
        parent.page_link(
            self._targets[self._current.path if is_tab else entry.path],
            label=entry.page.title,
            icon="",
            query_params={TAB_PARAM: entry.path} if is_tab else None,
        )

    def _tabs_of(self, section: str) -> list[ConsolePage]:
        return [entry for entry in self._offered if entry.page.section == section]
