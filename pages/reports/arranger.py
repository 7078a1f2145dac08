"""Lets the user move and resize the tiles of a report, with the mouse or the keyboard."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

import streamlit as st

from analytics.reports.document import Tile
from app.console.panel import Element, element
from pages.reports.tile_editor import TileEditor

KEY: Final = "report_arranger"
_EVENT, _TURN = f"_{KEY}_event", f"_{KEY}_turn"

_arranger = st.components.v2.component(
    "chronos_arranger",
    html='<span role="status"></span>',
    js=(Path(__file__).parent / "arranger_view" / "arranger.js").read_text(encoding="utf-8"),
)


def grip(title: str, position: int) -> Element:
    """Return the handle by which a tile is moved."""
    return element(
        "button.button.grip",
        "⠿",
        data_tile=position,
        aria_label=f"Move or resize {title}",
        title="Drag to move. Arrow keys also move the tile, and with Shift they resize it.",
    )


def arranger(editor: TileEditor, tiles: Sequence[tuple[list[int], Tile]]) -> None:
    """Follow the user's gestures, and save the arrangement that results.

    Args:
        editor: saves the report.
        tiles: the indexes of each tile's parts and its size, in reading order.
    """
    if event := st.session_state.pop(_EVENT, None):
        # A new turn makes the browser drop its preview, also if the change is rejected.
        st.session_state[_TURN] = st.session_state.get(_TURN, 0) + 1
        editor.arrange(event["version"], event["tiles"])
    data = {
        "version": editor.version,
        "turn": st.session_state.get(_TURN, 0),
        "tiles": [
            {"parts": indexes, "width": tile.width, "height": tile.height}
            for indexes, tile in tiles
        ],
    }
    _arranger(data=data, key=KEY, on_event_change=_store_event)


def _store_event() -> None:
    """Keep an event until it is handled, because a rerun that is interrupted would drop it."""
    if event := st.session_state[KEY].get("event"):
        st.session_state[_EVENT] = event
