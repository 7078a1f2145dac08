"""Console page for editing a job. Its form and its YAML are two views of one draft.

The URL says where the draft starts: `id` edits a job, `copy` duplicates one, `restore` (with an
optional `version`) creates a deleted job again, and `writes` schedules a report.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

import streamlit as st
from streamlit.delta_generator import DeltaGenerator

from app.console.drafts import Draft, draft_of, open_draft, surviving_reload
from app.console.login import show_missing_permission
from app.console.page import Page
from app.console.session import Console
from app.console.together.text import text_editor
from app.console.widgets.format import plain, status_badge
from app.console.widgets.layout import header, section
from app.console.widgets.target import error_belongs_to
from app.formats.yaml_fields import read_object
from engine.core.english import counted
from engine.model.jobs.job import HEARTBEAT
from pages.jobs.definition import editable_fields, find_job, protocol_of, redacted_fields
from pages.jobs.form_values import form_values
from pages.jobs.job_alerts import alert_channels_card, save_job_alert_rule
from pages.jobs.job_form import FIELDS, job_form
from pages.jobs.job_preview import show_save_plan, show_schedule_preview
from pages.jobs.job_saving import document_to_save, run_saved_job, save_job
from pages.jobs.job_timing import TIMING
from pages.jobs.new_job import (
    copied_document,
    new_job_document,
    requested_report,
    restored_document,
)
from pages.jobs.periods import after_upstream
from pages.jobs.prerequisites import missing_prerequisite, show_prerequisite
from pages.jobs.schedule_field import is_in_words

PAGE = Page("Job editor", ":material/edit:", 11, "Jobs", hidden=True)
VIEW_KEY: Final = "view"
FORM, YAML = "Form", "YAML"
TEXT_HEIGHT_PX: Final = 560
PASTED: Final = "pasted"
"""The name of the draft that another page has filled with a text, and its URL parameter."""
_NO_FIELDS: Final = {"name": ""}


@dataclass(frozen=True, slots=True)
class Origin:
    """The source of the editor's draft.

    Attributes:
        name: the name of the draft.
        stored: the job that saving replaces, or None if it creates one.
        source: the job that is being edited, duplicated or restored.
    """

    name: str
    title: str
    caption: str
    document: Mapping[str, Any]
    stored: Mapping[str, Any] | None = None
    source: Mapping[str, Any] | None = None


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    stored = find_job(console, identity) if identity else None
    if identity and stored is None:
        _deleted_notice(console, identity)
        return
    origin = _origin(console, stored)
    if stored:
        _editor(console, origin, draft_of(origin.name, origin.document, stored["version"]))
    elif not console.may("job:create"):
        show_missing_permission(origin.title, "job:create", console)
    else:
        with surviving_reload(console.person, origin.name, origin.document) as draft:
            _editor(console, origin, draft)


def open_in_editor(console: Console, text: str) -> None:
    """Open the editor with the YAML of a new job."""
    draft_of(PASTED, _NO_FIELDS).close()
    draft_of(PASTED, _NO_FIELDS).text = text
    console.go("editor", pasted="true", view=YAML)


def _origin(console: Console, stored: Mapping[str, Any] | None) -> Origin:
    params = st.query_params
    if stored:
        # All fields are shown, because any that are left out get the node's defaults when saved.
        title, document = f"Edit {stored['name']}", editable_fields(stored)
        return Origin(f"job {stored['id']}", title, "", document, stored, stored)
    if identity := params.get("copy"):
        job = find_job(console, identity, "copy") or _recorded_job(console, identity)
        caption = "The duplicate starts disabled, so that the same work is not done twice."
        title = f"Duplicate {job['name']}"
        return Origin(f"copy {job['id']}", title, caption, copied_document(job), source=job)
    if identity := params.get("restore"):
        job = _recorded_job(console, identity, params.get("version", ""))
        caption = f"Creates a new job from version {job['version']}. It starts disabled."
        name, title = f"restore {identity} {job['version']}", f"Restore {job['name']}"
        return Origin(name, title, caption, restored_document(job), source=job)
    if PASTED in params:
        return Origin(PASTED, "New job", "", _NO_FIELDS)
    if report := requested_report():
        return Origin(
            f"report {report}", "Schedule a report", "", new_job_document(report, console)
        )
    return Origin("new job", "New job", "", new_job_document({}, console))


def _recorded_job(console: Console, identity: str, number: str = "") -> Mapping[str, Any]:
    """Return a version of a job from the history, by default the last one."""
    versions = console.client.jobs.list_versions(identity)["versions"]
    chosen = next((entry for entry in versions if str(entry["version"]) == number), versions[0])
    return {**chosen["config"], "id": identity, "version": chosen["version"]}


def _deleted_notice(console: Console, identity: str) -> None:
    job = _recorded_job(console, identity)
    with header(f"Edit {job['name']}"):
        console.link("Open its history", "job", id=identity)
    st.warning("This job was deleted, so it cannot be saved.", icon=":material/warning:")
    if (draft := open_draft(f"job {identity}")) and draft.is_changed:
        st.caption("To keep your changes, paste this into the YAML of a new job.")
        st.code(draft.text, language="yaml")


def _editor(console: Console, origin: Origin, draft: Draft) -> None:
    stored = origin.stored
    may_write = console.may("job:update", stored["namespace"]) if stored else True
    with header(origin.title, origin.caption):
        run_button = st.container(width="content")
        save = may_write and st.button(
            "Save",
            type="primary",
            icon=":material/check:",
            shortcut="Ctrl+Enter",
            key=draft.button_key,
        )
    if draft.read()[1]:  # the form needs valid YAML
        st.session_state[VIEW_KEY] = YAML
    # Both containers are always drawn, so that nothing below moves while the user types.
    toolbar = st.container(horizontal=True, vertical_alignment="center", key="draft")
    view = toolbar.segmented_control(
        "View",
        (FORM, YAML),
        default=FORM,
        required=True,
        key=VIEW_KEY,
        bind="query-params",
        label_visibility="collapsed",
    )
    notices = st.container()
    left, right = st.columns([2, 1], gap="large")
    main, alerts, more = left.container(), left.container(), left.container(gap="xsmall")
    with main:
        _draft_view(console, origin, draft, more, is_form=view == FORM, may_write=may_write)
    with alerts:
        channels = alert_channels_card(console, draft, origin.source)
    draft.record_initial_values()
    with toolbar:
        _unsaved_notice(draft)
    with notices:
        _show_errors(draft, FIELDS if view == FORM else ())
    save_and_run = False
    if problem := draft.read()[1]:
        toolbar.markdown(status_badge("Invalid YAML", "red"), width="content")
        right.error(f"{plain(problem)}\n\nCorrect this to save, or to use the form.")
    else:
        document, _ = document_to_save(draft, stored)
        values, _ = form_values(document, stored, console.job_zone)
        if stored is None and (redacted := redacted_fields(document)):
            notices.warning(
                f"**Enter the secrets again.** They are not copied: {plain(', '.join(redacted))}.",
                icon=":material/key:",
            )
        with right:
            can_run = _previews(console, stored, document, values)
        if protocol_of(values) != HEARTBEAT:
            attempts = counted(values["retry_policy"]["max_attempts"], "attempt")
            toolbar.caption(
                plain(f"{attempts}, timeout {values['timeout']}"), text_alignment="right"
            )
            save_and_run = (
                may_write
                and console.may("job:trigger", values["namespace"])
                and run_button.button(
                    "Save and run now",
                    icon=":material/play_arrow:",
                    disabled=not can_run,
                    key=f"run_{draft.identity}",
                )
            )
    if save or save_and_run:
        _save(console, origin, draft, channels, stays=view == YAML, runs=save_and_run)


def _draft_view(
    console: Console,
    origin: Origin,
    draft: Draft,
    more: DeltaGenerator,
    *,
    is_form: bool,
    may_write: bool,
) -> None:
    """Show the form or the YAML, and apply the user's input to the draft."""
    if is_form or draft.base:  # input can arrive together with the click that leaves the form
        job_form(console, draft, origin.stored, more)
        if not is_form:
            draft.restart_form()
            st.rerun()
        return
    if draft.browser_text is None and draft.text != draft.initial_text:
        draft.browser_text = draft.initial_text  # the browser merges the form's changes from there
    room = f"job/{origin.stored['id']}" if origin.stored else f"new/job/{draft.identity}"
    text_editor(draft, room=room, label="Job", height=TEXT_HEIGHT_PX, read_only=not may_write)


def _unsaved_notice(draft: Draft) -> None:
    """Show whether the draft differs from the stored job, with a button that discards it."""
    newest = draft.stored[0]
    notes = ["Not saved yet"] if draft.is_changed else []
    if draft.version < newest:
        notes.append(f"Version {newest} was saved meanwhile")
    if not notes:
        return
    st.markdown(f":orange[:material/edit_note: {'. '.join(notes)}]", width="content")
    if st.button("Discard" if draft.is_changed else "Reload", type="tertiary", key="draft_discard"):
        draft.discard()
        st.rerun()


def _show_errors(draft: Draft, shown_fields: tuple[str, ...]) -> None:
    """Show that saving failed, with the errors that are not shown beside a field."""
    if draft.errors:
        fields = ", ".join(dict.fromkeys(name for name, _ in draft.errors if name))
        summary = counted(len(draft.errors), "error") + (f", in {plain(fields)}" if fields else "")
        st.markdown(f":red[:material/error: Not saved: {summary}]")
    for name, text in draft.errors:
        if not any(error_belongs_to(name, field) for field in shown_fields):
            st.error(plain(f"{name} {text}".strip()), icon=":material/error:")


def _previews(
    console: Console,
    stored: Mapping[str, Any] | None,
    document: dict[str, Any],
    values: Mapping[str, Any],
) -> bool:
    """Show what the job lacks, its schedule and the effect of saving. Return whether it can run."""
    if missing := missing_prerequisite(console, values):
        show_prerequisite(missing)
    if not values["schedule"] and (values["dependencies"] or {}).get("depends_on"):
        with section("Schedule", key="preview"):
            st.markdown(f"**Runs {plain(after_upstream(values))}**")
        show_save_plan(console, document, stored, can_run=not missing)
        return not missing
    if not values["schedule"] or is_in_words(values):
        with section("Schedule", key="preview"):
            st.caption("The next fire times appear here once the schedule is complete.")
        return not missing
    timing = {name: values[name] for name in TIMING}
    show_schedule_preview(console, timing, stored["id"] if stored else "", can_run=not missing)
    show_save_plan(console, document, stored, can_run=not missing)
    return not missing


def _save(
    console: Console,
    origin: Origin,
    draft: Draft,
    channels: list[str] | None,
    *,
    stays: bool,
    runs: bool,
) -> None:
    """Save the job and its alert rule. The shared YAML of a stored job `stays` open."""
    stored = origin.stored
    # Enabling or disabling a job does not create a version.
    was_switched = stored is not None and stored["enabled"] != read_object(draft.initial_text).get(
        "enabled", stored["enabled"]
    )
    is_merged = was_switched or draft.version != draft.stored[0]
    job, warnings = save_job(console, draft, stored)
    save_job_alert_rule(console, stored or job, job, channels)
    if stored:
        draft.is_saved(job["version"])
    else:
        draft.discard()
    if stored and stays and not runs:
        console.flash_with_warnings(f"Saved as version {job['version']}", warnings)
        st.rerun()
    console.flash_with_warnings("Job saved", warnings)
    if runs:
        run_saved_job(console, job, warnings, is_merged=is_merged)
    console.go("job", id=job["id"])
