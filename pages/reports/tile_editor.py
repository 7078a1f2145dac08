"""The menus that rename, move, resize and remove the tiles of a dashboard."""

from __future__ import annotations

from typing import Any, Final

import streamlit as st

from analytics.reports.document import FULL_WIDTH
from app.console.session import Console

CHOICES: Final[dict[str, dict[Any, str]]] = {
    "width": {4: "Third", 6: "Half", 8: "Two thirds", FULL_WIDTH.width: "Full"},
    "height": {180: "Short", FULL_WIDTH.height: "Medium", 420: "Tall"},
    "show": {"chart": "Chart", "table": "Table", "all": "Both"},
}
_DEFAULTS: Final = {"width": FULL_WIDTH.width, "height": FULL_WIDTH.height, "show": "all"}
_EDIT: Final = "_tile_edit"


class TileEditor:
    """Saves the edit that the user has just submitted, if any, and reads a dashboard's definition.

    An edit applies to the version that was on the screen, so it never overwrites another user's.
    """

    def __init__(self, console: Console, ref: str):
        definitions = console.client.report_definitions
        if edit := st.session_state.pop(_EDIT, None):
            console.attempt(lambda: definitions.patch(**edit))
        stored: Any = definitions.read(ref)
        self._ref, self.version, self._parts = ref, stored["version"], stored["queries"]
        self._may_edit = console.may("query:update", stored["namespace"])

    def menu(self, index: int, label: str) -> None:
        """Show the menu of a part."""
        if not self._may_edit or index >= len(self._parts):
            return
        part, order = _DEFAULTS | self._parts[index], self._peers(index)
        key = f"tile_{self._ref}_{self.version}_{index}"
        fields = (
            []
            if part["show"] == "figures"
            else [*CHOICES]
            if part["query"]
            else ["width", "height"]
        )
        with st.popover(label, type="tertiary", key=key), st.form(f"{key}_form", border=False):
            st.text_input("Title", part.get("title", ""), key=f"{key}_title", disabled=not fields)
            st.number_input(
                "Position", 1, len(order), order.index(index) + 1, key=f"{key}_position"
            )
            for field in fields:
                titles = (
                    {part[field]: str(part[field])} if part[field] not in CHOICES[field] else {}
                )
                titles |= CHOICES[field]
                st.segmented_control(
                    field.title(),
                    [*titles],
                    default=part[field],
                    required=True,
                    format_func=titles.__getitem__,
                    key=f"{key}_{field}",
                )
            others = self._parts[:index] + self._parts[index + 1 :]
            buttons = st.container(horizontal=True)
            buttons.form_submit_button(
                "Save tile", type="primary", on_click=self._change, args=(index, key, fields)
            )
            buttons.form_submit_button(
                "Remove tile",
                on_click=self._submit,
                args=(others,),
                disabled=not others,
                help=None if others else "A dashboard needs at least one tile.",
            )

    def _peers(self, index: int) -> list[int]:
        """Return the parts among which one can move, in reading order: figures, or the others."""
        is_figures = [part.get("show") == "figures" for part in self._parts]
        peers = (peer for peer, flag in enumerate(is_figures) if flag == is_figures[index])
        return sorted(peers, key=lambda peer: not self._parts[peer].get("leading"))

    def _change(self, index: int, key: str, fields: list[str]) -> None:
        typed = {field: st.session_state[f"{key}_{field}"] for field in ("title", *fields)}
        order, parts = self._peers(index), [*self._parts]
        moved = [parts[peer] for peer in order if peer != index]
        moved.insert(st.session_state[f"{key}_position"] - 1, parts[index] | typed)
        for slot, part in zip(order, moved, strict=True):
            parts[slot] = part | {"leading": parts[slot].get("leading", False)}
        self._submit(parts)

    def _submit(self, parts: list[dict[str, Any]]) -> None:
        st.session_state[_EDIT] = {
            "ref": self._ref,
            "document": {"queries": parts},
            "if_match": self.version,
        }
