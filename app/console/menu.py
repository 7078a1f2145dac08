"""Draws the console's menu in the sidebar, and the tabs of its current entry below the title."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.navigation import MENU, ConsolePage, is_offered
from app.console.session import Console

_USED_KINDS: Final = "_used_kinds"
"""Session state key for the last page shown, and the kinds that had resources when it opened."""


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
        self._offered = [entry for entry in pages if is_offered(entry.page, console)]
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
        """Show the current entry's tabs, if it has several. Unused features go under "More"."""
        tabs = self._tabs_of(self._current.page.section)
        if len(tabs) < 2 or self._current.page.hidden:
            return
        unused = [tab for tab in tabs if tab is not self._current and not self._is_used(tab)]
        with st.container(horizontal=True, gap=None, vertical_alignment="center", key="page_tabs"):
            for tab in tabs:
                if tab is self._current:
                    place = st.container(width="content", key="tab_current")
                    place.page_link(self._targets[tab.path], icon="")
                elif tab not in unused:
                    st.page_link(self._targets[tab.path], icon="")
            if unused:
                with st.popover("More", type="tertiary", key=f"more_tabs_{self._current.path}"):
                    for tab in unused:
                        st.page_link(self._targets[tab.path])

    def _tabs_of(self, section: str) -> list[ConsolePage]:
        return [entry for entry in self._offered if entry.page.section == section]

    def _is_used(self, tab: ConsolePage) -> bool:
        kinds = tab.page.tab_once_used
        return not kinds or not self._used_kinds().isdisjoint(kinds)

    def _used_kinds(self) -> set[str]:
        """Return the kinds that have resources, asking the node once each time a page opens."""
        path, kinds = st.session_state.get(_USED_KINDS, ("", set()))
        if path != self._current.path:
            try:
                listed = self._console.client.list_kinds()["kinds"]
            except (ApiError, Unreachable):  # the page itself reports the error
                listed = []
            kinds = {kind["name"] for kind in listed if kind["total"]}
            st.session_state[_USED_KINDS] = self._current.path, kinds
        return set(kinds)
