"""Installs scripts that correct links, Back and the theme, dim old charts and preload bundles."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import streamlit as st

from app.console.bundles import bundle_url
from app.console.chart import plotly_url

_VIEW: Final = Path(__file__).parent / "scripts_view"

_scripts = st.components.v2.component(
    "chronos_scripts",
    html="<span hidden></span>",
    js="\n".join(file.read_text(encoding="utf-8") for file in sorted(_VIEW.glob("*.js"))),
)


def install_browser_scripts() -> None:
    """Install the scripts. They take effect once per tab; later calls do nothing."""
    _scripts(data={"preload": [bundle_url("table"), plotly_url()]}, key="scripts")
