"""The single sign-on button, and the reason why the last single sign-on failed."""

from __future__ import annotations

from html import escape
from typing import Final

import streamlit as st

from app.auth.oidc_failures import LOGIN_FAILURES
from app.client.errors import ApiError, Unreachable
from app.console.session import Console
from app.console.sso import BEGIN, FAILURE

_LINK: Final = '<a class="provider" href="{}" target="_self">Log in with {}</a>'


def provider_login_button(console: Console) -> None:
    """Show the "Log in with ..." button, if the node has an identity provider."""
    if failure := LOGIN_FAILURES.get(st.query_params.get(FAILURE, "")):
        st.warning(failure)
    try:
        provider = console.client.request("GET", "/auth/provider")
    except (ApiError, Unreachable):
        return
    if provider:
        # Streamlit's own link would open a new tab and leave this one behind.
        st.html(_LINK.format(BEGIN.removeprefix("/"), escape(provider["title"])))
