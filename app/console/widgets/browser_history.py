"""Makes the browser's Back button return to the previous page and its filters in one step."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import streamlit as st

_VIEW: Final = Path(__file__).parent / "way_back_view"

_way_back = st.components.v2.component(
    "chronos_way_back",
    html="<span hidden></span>",
    js=(_VIEW / "way_back.js").read_text(encoding="utf-8"),
)


def install_back_button_handler() -> None:
    """Install the Back button handler. It takes effect once per tab; later calls do nothing."""
    _way_back(key="way_back")
