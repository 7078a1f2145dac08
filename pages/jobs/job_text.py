"""Console page for editing a job as YAML, which several users can do at the same time."""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

import streamlit as st

from app.client.documents import SET_BY_CHRONOS
from app.client.errors import ApiError, Unreachable
from app.console.page import Page
from app.console.saving import save_form
from app.console.session import Console
from app.console.together.text import text_editor
from app.console.widgets.format import plain
from app.console.widgets.layout import card, empty_state, header
from app.console.yaml_drafts import YamlDraft, yaml_draft_for
from app.formats.document import write_yaml
from engine.core.errors import InvalidDocument
from pages.jobs.plans import show_plan, show_times
from pages.jobs.prerequisites import missing_prerequisite, show_prerequisite

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Job YAML", ":material/code:", 12, "Jobs", hidden=True)
HEIGHT_PX = 620


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    if not identity:
        empty_state("No job chosen", "Open one from the Jobs page.", key="job_text")
        return
    job = console.client.jobs.read(identity)
    # Show all fields, because any that are left out get the node's defaults when the job is saved.
    document = {name: value for name, value in job.items() if name not in SET_BY_CHRONOS}
    writing = yaml_draft_for(f"job {job['id']}", write_yaml(document), job["version"])
    may_write = console.may("job:update", job["namespace"])
    with header(f"Edit {job['name']}", f"version {job['version']}"):
        if st.button("Edit as form", icon=":material/edit:"):
            console.go("editor", id=job["id"])
        save = may_write and st.button(
            "Save", type="primary", icon=":material/check:", shortcut="Ctrl+Enter"
        )
    # always drawn, so that the editor below does not move while the user types
    with st.container():
        _unsaved_notice(writing)
    if save:
        _save(console, job, writing)
    left, right = st.columns([3, 2])
    with left:
        edit_session = f"job/{job['id']}"
        text_editor(
            writing, room=edit_session, label="Job", height=HEIGHT_PX, read_only=not may_write
        )
    with right, card("Effect of saving", key="plan"):
        _plan(console, job["id"], writing)


def _unsaved_notice(writing: YamlDraft) -> None:
    """Show a badge for unsaved changes, and any errors that the node returned."""
    if writing.is_changed:
        with st.container(horizontal=True, vertical_alignment="center", gap="xsmall"):
            st.markdown(":orange-badge[:material/edit_note: Not saved yet]", width="content")
            if st.button("Discard", type="tertiary", key="writing_discard"):
                writing.discard()
                st.rerun()
    for field, text in writing.errors:
        st.error(plain(f"{field} {text}".strip()), icon=":material/error:")


def _plan(console: Console, identity: str, writing: YamlDraft) -> None:
    document, unreadable = writing.read()
    if unreadable:
        st.caption(f":red[:material/error: {plain(unreadable)}]")
        return
    try:
        plan = console.client.assistant.plan_job({"document": document, "job": identity})
    except ApiError as error:
        for detail in error.details:
            st.markdown(f":red[{plain(detail['field'])}]: {plain(detail['reason'])}")
    except Unreachable:
        st.caption("The node is not responding.")
    else:
        missing = missing_prerequisite(console, document) if plan["allowed"] else None
        show_plan(plan, can_run=not missing)
        if missing:
            show_prerequisite(missing)
        else:
            show_times(plan, console.zone)


def _save(console: Console, job: types.Job, writing: YamlDraft) -> None:
    writing.errors = []
    try:
        document = cast("types.JobDocument", writing.document())
    except InvalidDocument as error:
        writing.errors = [("", str(error.problems[0]))]
        st.rerun()

    def write(key: str) -> types.Job:
        return console.client.jobs.update(
            job["id"], document, if_match=writing.version, idempotency_key=key
        )

    intent = f"save_{writing.name}_{writing.version}_{hash(writing.text)}"
    saved, warnings = save_form(console, writing, intent, write)
    writing.is_saved(saved["version"])
    console.flash_with_warnings(
        f"Saved as version {saved['version']}", warnings + writing.warnings()
    )
    st.rerun()
