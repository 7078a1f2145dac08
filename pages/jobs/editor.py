"""Console page for editing all fields of a job, with a preview of its schedule."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, cast

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.client.policy_warnings import format_warning
from app.console.drafts import Draft, draft_of, merge_concurrent_edits
from app.console.page import Page
from app.console.saving import save_form
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import header
from app.console.widgets.target import (
    error_belongs_to,
    target,
)
from engine.core.english import counted
from engine.model.jobs.job import COMMAND_PROTOCOLS, HEARTBEAT
from engine.model.targets import PROTOCOLS
from pages.jobs.job_alerts import alert_channels_card, save_job_alert_rule
from pages.jobs.job_basics import basic_fields
from pages.jobs.job_behaviour import behaviour_fields, success_condition_field
from pages.jobs.job_inputs import INPUT_FIELDS, input_fields
from pages.jobs.job_preview import show_save_plan, show_schedule_preview
from pages.jobs.job_timing import TIMING
from pages.jobs.natural_language import describes_existing_job, job_description_input
from pages.jobs.new_job import new_job_document
from pages.jobs.prerequisites import missing_prerequisite, show_prerequisite

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Job editor", ":material/edit:", 11, "Jobs", hidden=True)
FIELDS = (
    "name",
    "namespace",
    "description",
    *TIMING,
    "webhook.url",
    "webhook.headers",
    "webhook.body",
    "webhook.success_codes",
    "webhook.status_url",
    "webhook.cloudevent",
    "webhook.connection",
    "webhook.retry_codes",
    "webhook.follow_redirects",
    "webhook.signing_keys",
    "webhook.accepted",
    "guarantee",
    "success_condition",
    "webhook.auth",
    "dispatch.report.kind",
    "dispatch.report.span",
    "dispatch.report.namespace",
    "dispatch.report.job",
    "dispatch.report.tags",
    "dispatch.report.slo",
    *(f"dispatch.{name}" for name in PROTOCOLS),
    "catch_up_window",
    "timeout",
    "retry_policy",
    "semaphores",
    "dependencies",
    "region_config",
    "tags",
    *INPUT_FIELDS,
)


def _requested_report() -> dict[str, Any]:
    """Return the report that the URL asks a new job to generate, or {} if there is none."""
    params = st.query_params
    if not params.get("writes"):
        return {}
    report: dict[str, Any] = {"kind": params["writes"]}
    report |= {
        name: params[f"writes_{name}"]
        for name in ("span", "namespace", "job")
        if params.get(f"writes_{name}")
    }
    if key := params.get("writes_tag", "").partition(":")[0]:
        report["tags"] = {key: params["writes_tag"].partition(":")[2]}
    with suppress(KeyError, ValueError):
        report["slo"] = min(max(float(params["writes_slo"]), 0.5), 0.99999)
    return report


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    report = _requested_report()
    stored: Mapping[str, Any] = (
        console.client.jobs.read(identity) if identity else new_job_document(report, console)
    )
    draft = draft_of(f"job_{identity}{''.join(map(str, report.values()))}", stored)
    base = draft.base
    if not identity and not report and describes_existing_job():
        with header("Change a job"):
            pass
        job_description_input(console, draft)
        return
    with header(f"Edit {base['name']}" if identity else "New job"):
        if identity and st.button("Edit as YAML", icon=":material/code:"):
            console.go("job_text", id=identity)
        summary = st.container(horizontal=True, vertical_alignment="center", width="content")
        run_button = st.container(width="content")
        save = st.button(
            "Save",
            type="primary",
            icon=":material/check:",
            shortcut="Ctrl+Enter",
            key=draft.button_key,
        )
    _draft_notice(draft, stored)
    _general_errors(draft)
    if not identity and not report:
        job_description_input(console, draft)
    left, right = st.columns([2, 1])
    with left:
        document = basic_fields(console, draft)
        document |= target(console, draft, document["namespace"])
        protocol = document.get("dispatch", {}).get("type", "http")
        document |= success_condition_field(draft, protocol)
        if protocol not in (HEARTBEAT, "report"):
            document |= input_fields(draft)
        document |= behaviour_fields(
            draft, is_new_command=not identity and protocol in COMMAND_PROTOCOLS
        )
        notify_channels = alert_channels_card(console, draft)
    with right:
        if missing := missing_prerequisite(console, document):
            show_prerequisite(missing)
        timing = {name: document[name] for name in TIMING}
        show_schedule_preview(console, timing, identity, can_run=not missing)
        show_save_plan(console, document, identity, can_run=not missing)
    with summary:
        if missing:
            st.markdown(":orange-badge[:material/warning: Cannot run yet]", width="content")
        if protocol != HEARTBEAT:
            attempts = counted(document["retry_policy"]["max_attempts"], "attempt")
            st.caption(plain(f"{attempts}, timeout {document['timeout']}"), width="content")
    may_run = protocol != HEARTBEAT and console.may("job:trigger", document["namespace"])
    save_and_run = may_run and run_button.button(
        "Save and run now", icon=":material/play_arrow:", disabled=bool(missing), key="save_and_run"
    )
    draft.record_initial_values()
    if save or save_and_run:
        job, warnings = _save(console, stored, document, draft, notify_channels)
        console.flash_with_warnings("Job saved", warnings)
        if save_and_run:
            _run(console, job, warnings)
        console.go("job", id=job["id"])


def _draft_notice(draft: Draft, stored: Mapping[str, Any]) -> None:
    """Show a notice if the form holds an unsaved draft rather than the stored job."""
    newest = stored.get("version")
    if not draft.changed or not (draft.returned or draft.version != newest):
        return
    note = "Unsaved draft restored" if draft.returned else "Unsaved draft"
    if draft.version != newest:
        note += f" of version {draft.version}; version {newest} was saved meanwhile"
    with st.container(horizontal=True, vertical_alignment="center", gap="xsmall", key="draft"):
        st.markdown(f":orange-badge[:material/edit_note: {note}]", width="content")
        if st.button("Discard", type="tertiary", key="draft_discard"):
            draft.discard()
            st.rerun()


def _general_errors(draft: Draft) -> None:
    """Show server errors that concern the whole job or fields which the form does not show."""
    if draft.errors:
        count = counted(len(draft.errors), "error")
        st.markdown(f":red-badge[:material/error: Not saved: {count}, shown at the fields]")
    for name, text in draft.errors:
        if not any(error_belongs_to(name, field) for field in FIELDS):
            st.error(plain(f"{name} {text}".strip()), icon=":material/error:")


def _save(
    console: Console,
    stored: Mapping[str, Any],
    document: dict[str, Any],
    draft: Draft,
    notify_channels: list[str] | None,
) -> tuple[types.Job, list[dict[str, Any]]]:
    """Save the job and its alert rule, and return the job and any policy warnings."""
    identity, version = stored.get("id", ""), draft.version
    if stored.get("version") != version:
        merged = merge_concurrent_edits(draft.base, document, stored)
        if merged is not None:
            document, version = merged, stored["version"]

    def write(key: str) -> types.Job:
        edited = cast("types.JobDocument", document)
        if not identity:
            return console.client.jobs.create(edited, idempotency_key=key)
        return console.client.jobs.update(identity, edited, if_match=version, idempotency_key=key)

    intent = f"save_{identity}_{version}_{hash(str(document))}"
    job, warnings = save_form(console, draft, intent, write)
    save_job_alert_rule(console, draft.base, job, notify_channels)
    draft.discard()
    return job, warnings


def _run(console: Console, job: types.Job, warnings: list[dict[str, Any]]) -> None:
    """Start a run of the job that was just saved and open it, or report why that failed."""
    try:
        run = console.client.jobs.trigger(job["id"])
    except ApiError as error:
        problem = f"the run was refused: {error.message}"
    except Unreachable as error:
        problem = f"the run may not have started: {error.reason}"
    else:
        console.go("execution", id=run["id"])
        return
    messages = [f"Job saved, but {problem}", *map(format_warning, warnings)]
    console.flash("\n\n".join(map(plain, messages)), ":material/error:")
