"""The sidebar's namespace switcher, which filters the lists of every page."""

from __future__ import annotations

import time
from typing import Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import NAMESPACE_KEY, NAMESPACE_LIST, Console
from app.console.widgets.format import status_badge

ALL_NAMESPACES: Final = "All namespaces"
LIST_LIFETIME_S: Final = 60
"""How long a session reuses the list of namespaces, for which the node has to visit every job."""


def namespace_switcher(console: Console) -> None:
    """Show the switcher. The choice is stored in the URL and the session."""
    st.selectbox(
        "Filter by namespace",
        _namespaces(console),
        None,
        key=NAMESPACE_KEY,
        bind="query-params",
        accept_new_options=True,
        placeholder=ALL_NAMESPACES,
        label_visibility="collapsed",
    )


def show_chosen_namespace(console: Console) -> None:
    """Name the chosen namespace above the page, for phones, on which the sidebar is closed."""
    if console.namespace:
        with st.container(key="chosen_namespace"):
            st.markdown(status_badge(f"Namespace {console.namespace}", "violet"))


def _namespaces(console: Console) -> list[str]:
    expires_s, names = st.session_state.get(NAMESPACE_LIST, (0.0, []))
    now_s = time.monotonic()
    if now_s >= expires_s:
        try:
            names = sorted(group["name"] for group in console.client.list_groups()["namespaces"])
        except ApiError, Unreachable:  # the page reports the error, and a name can be typed
            names = []
        st.session_state[NAMESPACE_LIST] = now_s + LIST_LIFETIME_S, names
    return list(names)
