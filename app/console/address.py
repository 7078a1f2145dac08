"""Derives the console's own URL from Streamlit's settings."""

from __future__ import annotations

import streamlit as st
from streamlit import config


def console_url() -> str:
    """Return the URL at which browsers reach this console."""
    host, bound = st.get_option("browser.serverAddress"), st.get_option("server.address")
    is_wildcard = bound in (None, "", "0.0.0.0", "::")  # noqa: S104  # compared, not bound
    if not is_wildcard and not config.is_manually_set("browser.serverAddress"):
        host = bound
    host = f"[{host}]" if ":" in host else host
    scheme = "https" if st.get_option("server.sslCertFile") else "http"
    has_public_port = config.is_manually_set("browser.serverPort")
    port = st.get_option("browser.serverPort" if has_public_port else "server.port")
    return f"{scheme}://{host}:{port}/{st.get_option('server.baseUrlPath').strip('/')}".rstrip("/")
