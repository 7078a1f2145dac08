"""The button on the page of a job or workflow that creates a trigger for it."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.resource_form import ResourceForm, new_resource_button
from pages.triggers.trigger_form import trigger_form

KIND: Final = "trigger"
_PREFILLED: Final = "_trigger_prefilled"
"""Session state key for the draft that was last filled in, and the job that it was for."""


def new_trigger_button(console: Console, job: Mapping[str, Any]) -> None:
    """Show a button that opens the trigger form in place, with the job filled in."""
    if not console.may("trigger:create", job["namespace"]):
        return
    if created := st.query_params.get(KIND):  # set by the form when it closes
        console.link("See how to send events to the new trigger", "triggers", trigger=created)
    ref = f"{job['namespace']}/{job['name']}"
    new_resource_button(console, KIND, "New trigger", partial(_form_for_job, ref))


def _form_for_job(ref: str, form: ResourceForm) -> None:
    if st.session_state.get(_PREFILLED) != (form.draft.identity, ref):
        form.draft.discard()  # it may hold a trigger for another job
        form = ResourceForm(form.console, KIND)
        form.draft.put("job", ref)
        st.session_state[_PREFILLED] = form.draft.identity, ref
    trigger_form(form)
