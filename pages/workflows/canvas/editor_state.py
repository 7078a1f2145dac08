"""State of a workflow that is edited both as a graph and as YAML, with undo and redo."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

import streamlit as st

from app.console.drafts import Draft
from app.formats.yaml_editing import YamlPath, with_values, without_values
from engine.core.errors import InvalidDocument
from pages.workflows.canvas.edits import with_edit
from pages.workflows.canvas.graph import graph_of

UNDO_STEPS_MAX: Final = 200
_SESSION_KEY_PREFIX: Final = "_drawing_"


@dataclass(slots=True)
class CanvasState:
    """The canvas editor's state for one workflow text, including its undo history.

    Attributes:
        writing: the YAML text, which is the source of truth.
        drawn_text: the text as it was last drawn.
        past, future: the undo and redo stacks. Each entry is a text and the text to restore.
        handled_edits: the number of canvas edits that have been applied or rejected.
        graph: the graph of the last text that could be parsed.
        error: the reason why the last edit was rejected.
    """

    writing: Draft
    drawn_text: str
    past: list[tuple[str, str]] = field(default_factory=list)
    future: list[tuple[str, str]] = field(default_factory=list)
    handled_edits: int = 0
    graph: dict[str, Any] = field(default_factory=lambda: graph_of({}))
    error: str = ""

    def take(self, sent: Mapping[str, Any]) -> None:
        """Apply the edits that the canvas sent, skipping any that were already applied.

        The canvas sends every edit that Python may not have seen yet, so some arrive twice.
        """
        fresh = [edit for edit in sent["edits"] if edit["number"] >= self.handled_edits]
        if sent["of"] != self.writing.identity or not fresh:
            return
        self.error, self.writing.errors = "", []
        for edit in fresh:
            self.handled_edits = edit["number"] + 1
            self._record_undo_step()
            if edit["do"] in ("undo", "redo"):
                ways = (self.past, self.future)
                self._move_in_history(*(ways if edit["do"] == "undo" else ways[::-1]))
                continue
            try:
                self.writing.text = with_edit(self.writing.text, edit)
            except InvalidDocument as error:
                self.error = str(error.problems[0])

    def put(self, place: YamlPath, value: Any) -> None:
        """Set the value at a path in the YAML text, or remove it if `value` is None."""
        self.error, self.writing.errors, text = "", [], self.writing.text
        try:
            text = (
                without_values(text, [place])
                if value is None
                else with_values(text, {place: value})
            )
            self.writing.text = text
        except InvalidDocument as error:
            self.error = str(error.problems[0])

    def _move_in_history(self, stack: list[tuple[str, str]], back: list[tuple[str, str]]) -> None:
        if stack:
            now, then = stack.pop()
            back.append((then, now))
            # others have edited since: the browser reverts only this step
            if self.writing.text != now:
                self.writing.browser_text = now
            self.drawn_text = self.writing.text = then

    def _record_undo_step(self) -> None:
        """Record an undo step if the text has changed.

        Text typed in the collaborative editor is skipped, because that editor has its own undo
        history.
        """
        text = self.writing.text
        if text != self.drawn_text and text != self.writing.browser_text:
            self.past = [*self.past[1 - UNDO_STEPS_MAX :], (text, self.drawn_text)]
            self.future.clear()
        self.drawn_text = text

    def data(self) -> dict[str, Any]:
        """Return the data for the canvas, which is read-only while the text cannot be parsed."""
        self._record_undo_step()
        document, error = self.writing.read()
        if not error:
            self.graph = graph_of(document)
        return {
            **self.graph,
            "of": self.writing.identity,
            "taken": self.handled_edits,
            "can_undo": bool(self.past),
            "can_redo": bool(self.future),
            "read_only": bool(error),
        }


def canvas_state_for(writing: Draft) -> CanvasState:
    """Return this tab's canvas state for a text, creating a new one if the text is new."""
    state: CanvasState | None = st.session_state.get(_SESSION_KEY_PREFIX + writing.name)
    if state is None or state.writing is not writing:
        state = st.session_state[_SESSION_KEY_PREFIX + writing.name] = CanvasState(
            writing, writing.text
        )
    return state
