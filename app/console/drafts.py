"""Unsaved edits to a job or resource, held as YAML text that a form also shows as fields.

The text is the source of truth, and is retained as typed until the tab is closed. Secrets typed
into the form are stored separately, so that they never appear on screen. When several users edit
together, the text is a copy of the shared one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal, TypedDict

import streamlit as st

from app.formats.document import write_yaml
from app.formats.yaml_fields import read_object, with_field
from engine.core.errors import InvalidDocument
from engine.core.ids import new_request_id
from engine.model.credentials.redaction import HIDDEN

_DRAFT_KEY_PREFIX: Final = "_writing_"
_RESET_KEY_PREFIX: Final = "_writing_anew_"
_IDENTITY: Final = re.compile(r"[A-Za-z0-9_-]{16,64}")
DRAFT_PARAM: Final = "draft"
"""URL parameter that identifies a new, unsaved resource, for other users and reloads."""


class FieldArguments(TypedDict):
    """Widget arguments that identify a form field and retain its value on other pages."""

    key: str
    persist_state: Literal["session"]


@dataclass(slots=True)
class Draft:
    """The unsaved state of one document that is being edited.

    Attributes:
        name: identifies what is being edited.
        initial_text: the initial text.
        version: the resource's version when it was read, or 0 for a new resource.
        text: the current text.
        secrets: the values typed into password fields, by path, such as `webhook/auth/token`.
        errors: the node's validation errors, as (field, reason).
        identity: the prefix of the Streamlit keys of the form's fields.
        stored: the version and text that are currently saved.
        browser_text: the text that the browser last reported, or None if it has not yet.
        saved: the version and text that were last saved from this tab.
        reset_id: identifies a request that all editors discard their changes; "" if there is none.
        base: the values that the fields made with `field` start from. It is emptied when the text
            is edited directly, so that the form starts again from the new text.
        backup: the copy from which `surviving_reload` restores the draft.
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
    base: Mapping[str, Any] = field(default_factory=dict)
    backup: dict[str, Any] = field(default_factory=dict)
    _form_number: int = 0
    _initial_values: dict[str, Any] = field(default_factory=dict)

    @property
    def is_changed(self) -> bool:
        """Whether the draft has unsaved changes."""
        if self.text != self.initial_text or self.secrets:
            return True
        values = self._initial_values.items()
        return any(st.session_state.get(key, initial) != initial for key, initial in values)

    @property
    def button_key(self) -> str:
        """The key of the form's button, which Streamlit drops when the user leaves the page."""
        return f"here_{self.identity}"

    def field(self, name: str, *, is_in_text: bool = True) -> FieldArguments:
        """Return a field's widget arguments: `st.text_input("Name", **draft.field("name"))`.

        A field that is not in the text keeps its value when the text is edited.
        """
        form = self._form_number if is_in_text else "other"
        return {"key": f"{self.identity}.{form}.{name}", "persist_state": "session"}

    def record_initial_values(self) -> None:
        """Record the initial values of the form fields that have just appeared on the page."""
        for key in self.field_keys():
            self._initial_values.setdefault(key, st.session_state[key])

    def field_keys(self) -> list[str]:
        """Return the session state keys of the form's fields."""
        return [key for key in map(str, st.session_state) if key.startswith(f"{self.identity}.")]

    def restart_form(self) -> None:
        """Drop the form's fields, so that they start from the text when they are next shown."""
        prefix, values = self.field("")["key"], self._initial_values.items()
        self._initial_values = {key: value for key, value in values if not key.startswith(prefix)}
        self._form_number += 1
        self.base = {}

    def _clear_fields(self) -> None:
        for key in self.field_keys():
            del st.session_state[key]
        self._initial_values.clear()
        self.restart_form()

    def read(self) -> tuple[dict[str, Any], str]:
        """Return the parsed document and an error message, which is "" if parsing succeeded."""
        try:
            return read_object(self.text), ""
        except InvalidDocument as error:
            return {}, str(error.problems[0])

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
        for path, secret in self.secrets.items():
            *parents, name = path.split("/")
            section: Any = document
            for parent in parents:
                section = section.get(parent) if isinstance(section, dict) else None
            if isinstance(section, dict) and section.get(name) == HIDDEN:
                section[name] = secret
        return document

    def adopt_shared_text(self, text: str, version: int, begun: str) -> None:
        """Adopt the co-edited YAML, and the version and text that all its editors started from."""
        if text != self.text:
            self.errors = []
            self.restart_form()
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
        self.errors = []
        self._clear_fields()

    def discard(self) -> None:
        """Discard all unsaved changes. If this tab shares the text, all its editors lose them."""
        self.close()
        if self.browser_text is not None or self.reset_id:
            st.session_state[_RESET_KEY_PREFIX + self.name] = self.identity

    def close(self) -> None:
        """Remove the draft from this tab, without changing the text that other editors share."""
        self._clear_fields()
        self.backup.clear()
        st.session_state.pop(_DRAFT_KEY_PREFIX + self.name, None)


def open_draft(name: str) -> Draft | None:
    """Return the draft with this name, if this tab has one."""
    draft: Draft | None = st.session_state.get(_DRAFT_KEY_PREFIX + name)
    return draft


def draft_of(name: str, stored: Mapping[str, Any], version: int = 0) -> Draft:
    """Return the draft of a page whose button has the key `Draft.button_key`.

    A draft without changes restarts from the stored document when the user comes back to the page.
    It never restarts while the page is open, so that a click applies to what the user saw.
    """
    text, draft = write_yaml(dict(stored)), open_draft(name)
    if draft and not draft.is_changed and draft.button_key not in st.session_state:
        is_shared = draft.browser_text is not None and draft.version == version
        if not is_shared:
            draft.close()
            draft = None
    draft = draft or yaml_draft_for(name, text, version)
    draft.stored = version, text
    return draft


@st.cache_resource(max_entries=500, ttl="12h", show_spinner=False)
def _backup(key: tuple[str, str, str]) -> dict[str, Any]:  # the cache's key
    """Return the memory, shared by all sessions, for a user's draft with a name and an ID."""
    return {}


@contextmanager
def surviving_reload(user: str, name: str, document: Mapping[str, Any]) -> Iterator[Draft]:
    """Yield the draft of a new resource, and retain it with its fields in the console's memory.

    A reload starts a new session, which finds the draft by its user and the random ID in the URL.
    """
    is_reload = DRAFT_PARAM in st.query_params and not open_draft(name)
    if is_reload and (backup := _backup((user, name, st.query_params[DRAFT_PARAM]))):
        # A new ID keeps a duplicated tab independent of the original.
        draft = replace(backup["draft"], identity=new_request_id(), browser_text=None)
        st.session_state[_DRAFT_KEY_PREFIX + name] = draft
        st.session_state.update(
            {draft.identity + key: value for key, value in backup["fields"].items()}
        )
        backup.clear()
    draft = draft_of(name, document)
    yield draft
    if draft.is_changed or draft.backup:
        fields = {
            key.removeprefix(draft.identity): st.session_state[key] for key in draft.field_keys()
        }
        draft.backup = _backup((user, name, draft.identity))
        draft.backup.update(deepcopy({"draft": replace(draft, backup={}), "fields": fields}))
        if st.query_params.get(DRAFT_PARAM) != draft.identity:
            st.query_params[DRAFT_PARAM] = draft.identity


def yaml_draft_for(name: str, begun: str, version: int = 0) -> Draft:
    """Return a resource's draft. A draft without changes restarts from the stored text."""
    draft = open_draft(name)
    is_old = draft is not None and draft.browser_text is None and not draft.is_changed
    if draft is None or (is_old and (draft.initial_text, draft.version) != (begun, version)):
        draft = Draft(name, begun, version, begun)
        draft.reset_id = st.session_state.pop(_RESET_KEY_PREFIX + name, "")
        st.session_state[_DRAFT_KEY_PREFIX + name] = draft
    draft.stored = version, begun
    return draft


def new_yaml_draft(name: str, begun: str) -> Draft:
    """Return the draft of a resource that does not exist yet, using the draft ID in the URL."""
    draft_id = st.query_params.get(DRAFT_PARAM, "")
    draft = open_draft(name)
    if _IDENTITY.fullmatch(draft_id) and (draft is None or draft.identity != draft_id):
        st.session_state[_DRAFT_KEY_PREFIX + name] = Draft(name, begun, 0, begun, identity=draft_id)
    draft = yaml_draft_for(name, begun)
    st.query_params[DRAFT_PARAM] = draft.identity
    return draft
