"""Saves the changes to a user's report, and undoes the removal of a tile or of the report."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NamedTuple, cast

import streamlit as st

from app.console.panel import Element, panel, parts
from app.console.session import Console
from app.console.widgets.button_keys import DROPPED
from engine.model.kinds.report import ReportSpec

type Part = dict[str, Any]
REPORT: Final = "report"
"""The URL parameter that selects a report by its name or its title."""
EDITED: Final = "_edited_tile"
"""Session key of the report, version and index of the part whose dialog is open."""
_REMOVAL: Final = "_report_removal"


class _Removal(NamedTuple):
    """A report before it was deleted, or before it lost the part with the index `part`."""

    ref: str
    stored: Mapping[str, Any]
    part: int | None


class TileEditor:
    """Edits a report. An edit applies to the version that was on the screen, or else is dropped."""

    def __init__(self, console: Console, ref: str):
        self.console, self.ref = console, ref
        self._definitions: Any = console.client.report_definitions
        self._stored: Any = self._definitions.read(ref)
        self.namespace: str = self._stored["namespace"]
        self.version = f"{self._stored['created_at']}/{self._stored['version']}"
        self.parts = cast("list[Part]", self._stored["queries"])

    @property
    def actions(self) -> dict[str, Callable[[str], None]]:
        """The functions for `buttons`."""
        return {"edit": self._open_dialog, "remove": self._remove}

    def buttons(self, index: int, name: str) -> list[Element]:
        """Return the menu entries that edit and remove a part."""
        value = f"{index} {self.version}"
        return [
            parts.button(f"Edit {name}", "edit", value),
            parts.button(f"Remove {name}", "remove", value),
        ]

    def arrange(self, version: str, tiles: Sequence[Mapping[str, Any]]) -> None:
        """Save tiles in a new order. Each has the indexes of its `parts`, and changes of `size`."""
        if self._is_current(version):
            figures = [part for part in self.parts if part.get("show") == "figures"]
            arranged = [
                self.parts[index] | tile["size"] | {"leading": False}
                for tile in tiles
                for index in tile["parts"]
            ]
            if self.save([*figures, *arranged]):
                st.rerun()

    def save(self, changed: Sequence[Part]) -> bool:
        """Replace the report's parts. If that fails, show the error and return False."""
        saved = self.console.attempt(
            lambda: self._definitions.patch(
                self.ref, {"queries": changed}, if_match=self._stored["version"]
            )
        )
        return saved is not None

    def delete(self) -> None:
        """Delete the report, and show the default one with an offer to undo that."""
        if self.console.attempt(lambda: self._definitions.delete(self.ref)):
            st.session_state[_REMOVAL] = _Removal(self.ref, self._stored, None)
            st.query_params.pop(REPORT, None)
            st.rerun()

    def _open_dialog(self, value: str) -> None:
        index, _, version = value.partition(" ")
        if self._is_current(version):
            st.session_state[EDITED] = self.ref, version, int(index)
            st.rerun()

    def _remove(self, value: str) -> None:
        position, _, version = value.partition(" ")
        if not self._is_current(version):
            return
        index = int(position)
        if len(self.parts) == 1:  # a report cannot be empty
            self.delete()
        elif self.save(self.parts[:index] + self.parts[index + 1 :]):
            st.session_state[_REMOVAL] = _Removal(self.ref, self._stored, index)
            st.rerun()

    def _is_current(self, version: str) -> bool:
        if version != self.version:
            st.toast(DROPPED, icon=":material/warning:")
        return version == self.version


def offer_undo(console: Console, shown: str) -> None:
    """Offer to restore the report that was last deleted, or the last tile of the shown one."""
    removal: _Removal | None = st.session_state.get(_REMOVAL)
    if removal is None or (removal.part is not None and removal.ref != shown):
        return

    def dismiss(_: str) -> None:
        del st.session_state[_REMOVAL]
        st.rerun()

    def undo(_: str) -> None:
        if console.attempt(lambda: _restore(console, removal)):
            st.query_params[REPORT] = removal.ref
            dismiss("")

    title = removal.stored["title"] or removal.stored["name"]
    text = f"The report {title} was deleted." if removal.part is None else "The tile was removed."
    panel(
        parts.row(text, parts.button("Undo", "undo"), parts.button("Dismiss", "dismiss")),
        key="report_undo",
        actions={"undo": undo, "dismiss": dismiss},
    )


def _restore(console: Console, removal: _Removal) -> Any:
    """Create a report again, or put a part back without reverting later changes."""
    definitions: Any = console.client.report_definitions
    if removal.part is None:
        fields = ("name", "namespace", *ReportSpec.model_fields)
        return definitions.create({k: v for k, v in removal.stored.items() if k in fields})
    current = definitions.read(removal.ref)
    current["queries"].insert(removal.part, removal.stored["queries"][removal.part])
    document = {"queries": current["queries"]}
    return definitions.patch(removal.ref, document, if_match=current["version"])
