"""Asks for the connections and secrets that imported jobs need, without leaving the wizard."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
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
"""Session state key for the label of the button that just saved a missing resource."""
LISTED: Final = 5
_PREFILLED: Final = "_import_prefilled"


@dataclass(frozen=True, slots=True)
class MissingResource:
    """A connection or secret that must exist before the jobs are imported.

    Attributes:
        kind: the resource kind.
        ref: its suggested `namespace/name`.
        problem: says what is missing, as Markdown.
        fields: the fields that its form shows besides the name, with their defaults.
        value: a secret's value, as the file has it.
    """

    kind: str
    ref: str
    problem: str
    fields: Fields
    value: str = field(default="", repr=False)


def show_problems(console: Console, missing: Sequence[MissingResource]) -> None:
    """Show which resources keep the jobs from being imported."""
    lines = [resource.problem for resource in missing[:LISTED]]
    if len(missing) > LISTED:
        lines.append(f"{len(missing) - LISTED} more are missing.")
    if not console.may(f"{missing[0].kind}:create"):
        lines.append(f"You may not create a {missing[0].kind}, so ask an administrator to add it.")
    st.warning("\n\n".join(lines), icon=":material/warning:")


def add_button(console: Console, missing: Sequence[MissingResource]) -> None:
    """Show the button that opens the form for the first missing resource."""
    first = missing[0]
    body = partial(_form, first, is_last=len(missing) == 1)
    new_resource_button(console, first.kind, f"Add {first.kind}", body, is_primary=True)


def _form(resource: MissingResource, form: ResourceForm, *, is_last: bool) -> None:
    namespace, _, name = resource.ref.partition("/")
    if resource.value and st.session_state.get(_PREFILLED) != (form.draft.identity, resource):
        st.session_state[_PREFILLED] = form.draft.identity, resource
        form.draft.put_secret("value", resource.value, is_stored=False)
    if resource.value:
        st.caption("The value was taken from the crontab. It will be stored encrypted.")
    form.show({"name": {"default": name}, **resource.fields})
    form.show_remaining(namespace=namespace)
    pressed = form.submit_button(*([SAVE_AND_IMPORT] if is_last else []), SAVE)
    if is_click_current(bool(pressed), "add_missing", resource.ref):
        saved = form.save(form.values())
        if resource.kind == CONNECTION:
            st.session_state[SAVED_CONNECTION] = ref_of(saved)
        st.session_state[PRESSED] = pressed
        form.close()
