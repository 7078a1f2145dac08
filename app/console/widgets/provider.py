"""The single sign-on button, and the reason why the last single sign-on failed."""

from __future__ import annotations

from html import escape
from typing import Any, Final

import streamlit as st

from app.auth.oidc_failures import LOGIN_FAILURES
from app.client.errors import ApiError, Unreachable
from app.console.session import Console
from app.console.sso import BEGIN, FAILURE

_LINK: Final = '<a class="provider" href="{}" target="_self">Log in with {}</a>'


def identity_provider(console: Console) -> Any:
    """Return the node's identity provider, or None if it has none or does not respond."""
    try:
        return console.client.request("GET", "/auth/provider")
    except ApiError, Unreachable:
        return None


def provider_login_button(console: Console) -> None:
    """Show the "Log in with ..." button, if the node has an identity provider."""
    if failure := LOGIN_FAILURES.get(st.query_params.get(FAILURE, "")):
        st.warning(failure)
    if provider := identity_provider(console):
        # Streamlit's own link would open a new tab and leave this one behind.
        st.html(_LINK.format(BEGIN.removeprefix("/"), escape(provider["title"])))
