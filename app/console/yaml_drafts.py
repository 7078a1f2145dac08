"""Unsaved edits to a resource, held as YAML text that a form also shows as fields.

The text is the source of truth, and is retained as typed until the tab is closed. Secrets typed
into the form are stored separately, so that they never appear on screen. When several users edit
together, the text is a copy of the shared one.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Any, Final

import streamlit as st

from app.formats.document import parse
from app.formats.yaml_fields import read_object, with_field
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import new_request_id
from engine.model.credentials.redaction import HIDDEN

_DRAFT_KEY_PREFIX: Final = "_writing_"
_RESET_KEY_PREFIX: Final = "_writing_anew_"
_IDENTITY: Final = re.compile(r"[A-Za-z0-9_-]{16,64}")
DRAFT_PARAM: Final = "draft"
"""URL parameter that identifies a new, unsaved resource, for other users and reloads."""


@dataclass(slots=True)
class YamlDraft:
    """The unsaved YAML of one resource that is being edited.

    Attributes:
        name: identifies what is being edited.
        initial_text: the initial text.
        version: the resource's version when it was read, or 0 for a new resource.
        text: the current text.
        secrets: the values typed into password fields.
        errors: the node's validation errors, as (field, reason).
        identity: the prefix of the Streamlit keys of the form's fields.
        stored: the version and text that are currently saved.
        browser_text: the text that the browser last reported, or None if it has not yet.
        saved: the version and text that were last saved from this tab.
        reset_id: identifies a request that all editors discard their changes; "" if there is none.
    """

    name: str
    initial_text: str
    version: int
    text: str
    secrets: dict[str, str] = field(default_factory=dict)
    errors: list[tuple[str, str]] = field(default_factory=list)
    identity: str = field(default_factory=new_request_id)
    stored: tuple[int, str] = (0, "")
    browser_text: str | None = None
    saved: tuple[int, str] | None = None
    reset_id: str = ""

    @property
    def is_changed(self) -> bool:
        """Whether the draft has unsaved changes."""
        return self.text != self.initial_text or bool(self.secrets)

    def read(self) -> tuple[dict[str, Any], str]:
        """Return the parsed document and an error message, which is "" if parsing succeeded."""
        try:
            return read_object(self.text), ""
        except InvalidDocument as error:
            return {}, str(error.problems[0])

    def warnings(self) -> list[dict[str, Any]]:
        """Return the warnings about a valid text, in the form of a node's warnings."""
        problems: list[Problem] = []
        parse(self.text, "line", warn=problems.append)
        return [{"message": str(problem)} for problem in problems]

    def put(self, name: str, value: Any) -> None:
        """Set a field in the YAML text, or remove it if `value` is None."""
        self.text = with_field(self.text, name, value)

    def put_secret(self, name: str, value: str, *, is_stored: bool) -> None:
        """Store a value typed into a password field. An empty value keeps the stored secret."""
        if value:
            self.secrets[name] = value
        else:
            self.secrets.pop(name, None)
        self.put(name, HIDDEN if value or is_stored else "")

    def document(self) -> dict[str, Any]:
        """Return the document to save, with the typed secrets filled in.

        Raises:
            InvalidDocument: the text is not a valid document.
        """
        document = read_object(self.text)
        typed = {
            name: secret for name, secret in self.secrets.items() if document.get(name) == HIDDEN
        }
        return document | typed

    def adopt_shared_text(self, text: str, version: int, begun: str) -> None:
        """Adopt the co-edited YAML, and the version and text that all its editors started from."""
        if text != self.text:
            self.errors = []
        self.text = self.browser_text = text
        self.version, self.initial_text = version, begun

    def editor_state(self) -> dict[str, Any]:
        """Return the draft state that the browser's collaborative editor needs."""
        stored, saved = self.stored, self.saved
        return {
            "stored": {"version": stored[0], "text": stored[1]},
            "saved": {"version": saved[0], "text": saved[1]} if saved else None,
            "anew": self.reset_id,
            "heard": self.browser_text,
            "text": self.text,
        }

    def is_saved(self, version: int) -> None:
        """Record that the text was saved as the given version, and continue editing from it."""
        self.saved = version, self.text
        self.version, self.initial_text = self.saved
        self.secrets.clear()

    def discard(self) -> None:
        """Discard all unsaved changes."""
        st.session_state.pop(_DRAFT_KEY_PREFIX + self.name, None)
        st.session_state[_RESET_KEY_PREFIX + self.name] = self.identity


def yaml_draft_for(name: str, begun: str, version: int = 0) -> YamlDraft:
    """Return a resource's draft. A draft without changes restarts from the stored text."""
    draft: YamlDraft | None = st.session_state.get(_DRAFT_KEY_PREFIX + name)
    is_old = draft is not None and draft.browser_text is None and not draft.is_changed
    if draft is None or (is_old and (draft.initial_text, draft.version) != (begun, version)):
        draft = YamlDraft(name, begun, version, begun)
        draft.reset_id = st.session_state.pop(_RESET_KEY_PREFIX + name, "")
        st.session_state[_DRAFT_KEY_PREFIX + name] = draft
    draft.stored = version, begun
    return draft


def new_yaml_draft(name: str, begun: str) -> YamlDraft:
    """Return the draft of a resource that does not exist yet, using the draft ID in the URL."""
    draft_id = st.query_params.get(DRAFT_PARAM, "")
    draft: YamlDraft | None = st.session_state.get(_DRAFT_KEY_PREFIX + name)
    if _IDENTITY.fullmatch(draft_id) and (draft is None or draft.identity != draft_id):
        st.session_state[_DRAFT_KEY_PREFIX + name] = YamlDraft(
            name, begun, 0, begun, identity=draft_id
        )
    draft = yaml_draft_for(name, begun)
    st.query_params[DRAFT_PARAM] = draft.identity
    return draft
