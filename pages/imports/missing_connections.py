"""Asks for the connections that imported jobs need, without leaving the wizard."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.resource_form import Fields, ResourceForm, new_resource_button, ref_of
from engine.model.resource import CONNECTION

SAVE, SAVE_AND_IMPORT = "Save", "Save and import"
SAVED_CONNECTION: Final = "_import_saved_connection"
"""Session state key for the connection that was just added, which the options then select."""
PRESSED: Final = "_import_form_pressed"
"""Session state key for the label of the button that just saved a missing connection."""
LISTED: Final = 5


@dataclass(frozen=True, slots=True)
class MissingConnection:
    """A connection that must exist before the jobs are imported.

    Attributes:
        ref: its suggested `namespace/name`.
        problem: says what is missing, as Markdown.
        fields: the fields that its form shows besides the name, with their defaults.
    """

    ref: str
    problem: str
    fields: Fields


def show_problems(console: Console, missing: Sequence[MissingConnection]) -> None:
    """Show which connections keep the jobs from being imported."""
    lines = [resource.problem for resource in missing[:LISTED]]
    if len(missing) > LISTED:
        lines.append(f"{len(missing) - LISTED} more are missing.")
    if not console.may(f"{CONNECTION}:create"):
        lines.append("You may not create a connection, so ask an administrator to add it.")
    st.warning("\n\n".join(lines), icon=":material/warning:")


def add_button(console: Console, missing: Sequence[MissingConnection]) -> None:
    """Show the button that opens the form for the first missing connection."""
    body = partial(_form, missing[0], is_last=len(missing) == 1)
    new_resource_button(console, CONNECTION, "Add connection", body, is_primary=True)


def _form(resource: MissingConnection, form: ResourceForm, *, is_last: bool) -> None:
    namespace, _, name = resource.ref.partition("/")
    form.show({"name": {"default": name}, **resource.fields})
    form.show_remaining(namespace=namespace)
    pressed = form.submit_button(*([SAVE_AND_IMPORT] if is_last else []), SAVE)
    if is_click_current(bool(pressed), "add_missing", resource.ref):
        saved = form.save(form.values())
        st.session_state[SAVED_CONNECTION] = ref_of(saved)
        st.session_state[PRESSED] = pressed
        form.close()
