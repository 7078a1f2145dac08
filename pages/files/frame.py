"""Shows the HTML or SVG that a job wrote, without access to the console's origin.

`st.iframe` is not suitable, because it lets a document's scripts use that origin.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import streamlit as st

_VIEW: Final = Path(__file__).parent / "frame_view"

_frame = st.components.v2.component(
    "chronos_sandboxed_frame",
    # Documents expect a white page, also in the dark theme.
    css="iframe{display:block;width:100%;border:0;border-radius:.4rem;background:#fff}",
    js=(_VIEW / "frame.js").read_text(encoding="utf-8"),
)


def sandboxed_frame(html: str, *, title: str, key: str, height_px: int | None = None) -> None:
    """Show a document. Without `height_px`, the frame fits its content, up to a limit."""
    _frame(data={"html": html, "title": title, "height": height_px}, key=key)
