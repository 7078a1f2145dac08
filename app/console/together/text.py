"""YAML editor in which several users can edit a document at the same time."""

from __future__ import annotations

from typing import Any, Final

import streamlit as st

from app.console.bundles import bundled_component
from app.console.drafts import Draft
from app.console.rooms import PATH

HEIGHT_MIN: Final = 200
HEIGHT_MAX: Final = 600
_text = bundled_component("chronos_text", "together", "write")


def text_editor(
    writing: Draft, *, room: str, label: str, height: int = 0, read_only: bool = False
) -> None:
    """Show the collaborative YAML editor, and apply what any user types to `writing`.

    Args:
        writing: the document being edited. Its fields may be shown beside the text.
        room: the node's collaboration room for the document, or "" to edit it alone.
        label: a description of the text for screen readers.
        height: the editor's height in pixels. By default it fits the text.
        read_only: whether editing is disabled.
    """
    key = f"{writing.identity}_yaml"

    def take() -> None:
        if update := st.session_state[key].said:
            writing.adopt_shared_text(**update)

    lines = writing.text.count("\n") + 2
    data: dict[str, Any] = {
        "path": PATH,
        "room": room,
        "label": label,
        "height": height or min(HEIGHT_MAX, max(HEIGHT_MIN, 21 * lines)),
        "read_only": read_only,
        **writing.editor_state(),
    }
    _text(data=data, key=key, on_said_change=take)
