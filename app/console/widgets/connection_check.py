"""Runs the login test of a connection or a vault, and shows its result."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain


def show_connection_test(console: Console, log_in: Callable[[], Mapping[str, Any]]) -> None:
    """Call `log_in`, which asks the node to log in to a server, and show the result."""
    with st.spinner("Connecting"):
        result = console.attempt(log_in)
    if result is None:
        return
    if result.get("error"):
        st.error(f"**The test failed.** {plain(result['error'])}", icon=":material/error:")
    elif result.get("warning"):
        text = f"**The server is reachable,** but {plain(result['warning'])}."
        st.warning(text, icon=":material/warning:")
    else:
        text = f"The login works from {plain(result['node'])} and took {result['took_ms']:.0f} ms"
        st.toast(text, icon=":material/check:")
