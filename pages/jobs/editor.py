"""Console page for editing all fields of a job, with a preview of its schedule."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.drafts import Draft, draft_of, merge_concurrent_edits
from app.console.page import Page
from app.console.saving import save_form
from app.console.session import Console
from app.console.widgets.format import counted, fire_times, plain
from app.console.widgets.layout import card, header
from app.console.widgets.target import (
    error_belongs_to,
    show_field_error,
    tags_of,
    tags_text,
    target,
)
from engine.model.jobs.job import COMMAND_PROTOCOLS, HEARTBEAT
from engine.model.targets import PROTOCOLS
from pages.jobs.job_alerts import alert_channels_card, save_job_alert_rule
from pages.jobs.job_behaviour import behaviour_fields
from pages.jobs.job_defaults import NEW_JOB
from pages.jobs.job_timing import TIMING, timing_fields
from pages.jobs.natural_language import described_job, describes_existing_job, job_description_input
from pages.jobs.plans import show_plan

PAGE = Page("Job editor", ":material/edit:", 0, "Build", hidden=True)
ZONES = ["UTC", "Europe/Berlin", "Europe/London", "America/New_York", "Asia/Tokyo"]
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
)


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    report = st.query_params.get("writes", "")
    stored = console.client.job(identity) if identity else _new_job(report, console)
    draft = draft_of(f"job_{identity}{report}", stored)
    base = draft.base
    if not identity and not report and describes_existing_job():
        with header("Change a job", "by a sentence"):
            pass
        job_description_input(console, draft)
        return
    with header(f"Edit {base['name']}" if identity else "New job", "every field of the job"):
        if identity and st.button("As text", icon=":material/code:"):
            console.go("job_text", id=identity)
        summary = st.empty()
        save = st.button(
            "Save",
            type="primary",
            icon=":material/check:",
            shortcut="Ctrl+Enter",
            key=draft.here,
        )
    _draft_notice(draft, stored)
    _general_errors(draft)
    if not identity and not report:
        job_description_input(console, draft)
    left, right = st.columns([2, 1])
    with left:
        document = _basic_fields(console, draft)
        document |= target(console, draft, document["namespace"])
        protocol = document.get("dispatch", {}).get("type", "http")
        document |= behaviour_fields(
            draft, is_new_command=not identity and protocol in COMMAND_PROTOCOLS
        )
        notify_channels = alert_channels_card(console, draft)
    with right:
        _preview(console, {name: document[name] for name in TIMING}, identity)
        _plan(console, document, identity)
    if protocol != HEARTBEAT:
        attempts = counted(document["retry_policy"]["max_attempts"], "attempt")
        summary.caption(plain(f"{attempts}, stops after {document['timeout']}"), width="content")
    draft.drawn()
    if save:
        _save(console, stored, document, draft, notify_channels)


def _new_job(report: str, console: Console) -> dict[str, Any]:
    """Return the initial document of a new job. A report job runs every Monday morning."""
    new = {
        **NEW_JOB,
        "namespace": console.default_namespace_for("job:create"),
        "timezone": console.zone,
    }
    if not report:
        return _apply_suggested_fields(new, described_job())
    order = {"dispatch": {"type": "report", "report": {"kind": report}}}
    begun = {key: value for key, value in new.items() if key != "webhook"}
    return {
        **begun,
        **order,
        "name": f"{report}-report",
        "schedule": "0 7 * * MON",
    }


def _apply_suggested_fields(new: dict[str, Any], suggested: Mapping[str, Any]) -> dict[str, Any]:
    """Merge the fields parsed from the user's plain-language description into a new job."""
    if "dispatch" in suggested:
        del new["webhook"]
    for name, value in suggested.items():
        default = new.get(name)
        new[name] = default | value if isinstance(default, dict) else value
    return new


def _draft_notice(draft: Draft, stored: Mapping[str, Any]) -> None:
    """Show a notice if the form holds an unsaved draft rather than the stored job."""
    newest = stored.get("version")
    if not draft.changed or not (draft.returned or draft.version != newest):
        return
    note = "Unsaved draft from before" if draft.returned else "Unsaved draft"
    if draft.version != newest:
        note += f" of version {draft.version}; version {newest} was saved meanwhile"
    with st.container(horizontal=True, vertical_alignment="center", gap="xsmall", key="draft"):
        st.markdown(f":orange-badge[:material/edit_note: {note}]", width="content")
        if st.button("Discard", type="tertiary", key="draft_discard"):
            draft.discard()
            st.rerun()


def _general_errors(draft: Draft) -> None:
    """Show server errors that concern the whole job or fields which the form does not show."""
    if draft.faults:
        count = counted(len(draft.faults), "fault")
        st.markdown(f":red-badge[:material/error: Not saved: {count}, beside the fields]")
    for name, text in draft.faults:
        if not any(error_belongs_to(name, field) for field in FIELDS):
            st.error(plain(f"{name} {text}".strip()), icon=":material/error:")


def _basic_fields(console: Console, draft: Draft) -> dict[str, Any]:
    stored = draft.base
    with card("What and when", key="what"):
        row = st.columns([2, 1, 1])
        with row[0]:
            name = st.text_input("Name", stored["name"], **draft.field("name"))
            show_field_error(draft, "name")
        with row[1]:
            namespace = st.text_input("Namespace", stored["namespace"], **draft.field("namespace"))
            show_field_error(draft, "namespace")
        with row[2]:
            st.space("small")
            enabled = st.toggle("Enabled", stored["enabled"], **draft.field("enabled"))
        row = st.columns([2, 1])
        with row[0]:
            schedule = st.text_input(
                "Schedule",
                stored["schedule"],
                **draft.field("schedule"),
                help=(
                    "A cron expression in the dialect selected below, @daily, @every 90s, or "
                    "@at 2027-01-01T09:00:00Z. Separate several cron expressions with "
                    "semicolons."
                ),
            )
            show_field_error(draft, "schedule")
        with row[1]:
            zones = list(dict.fromkeys([stored["timezone"], *ZONES]))
            timezone = st.selectbox(
                "Time zone", zones, **draft.field("zone"), accept_new_options=True
            )
            show_field_error(draft, "timezone")
        row = st.columns([2, 1])
        with row[0]:
            description = st.text_input(
                "Description", stored["description"], **draft.field("about")
            )
            show_field_error(draft, "description")
        with row[1]:
            tags = st.text_input(
                "Tags",
                tags_text(stored["tags"]),
                **draft.field("tags"),
                placeholder="team:data, tier:1",
            )
            show_field_error(draft, "tags")
        details = timing_fields(console, draft, timezone)
    return {
        "name": name,
        "namespace": namespace,
        "enabled": enabled,
        "description": description,
        "schedule": schedule,
        "timezone": timezone,
        "tags": tags_of(tags, stored["tags"]),
        **details,
    }


def _preview(console: Console, timing: dict[str, Any], identity: str) -> None:
    with card("Schedule", key="preview"):
        try:
            preview = console.client.preview_schedule(timing, job=identity)
        except ApiError as error:
            for detail in error.details:
                st.markdown(f":red[{plain(detail['reason'])}]")
                st.caption(plain(detail.get("hint", "")))
            return
        except Unreachable:
            st.caption("The node is not responding.")
            return
        st.markdown(f"**{preview['words']}**")
        effect = preview.get("effect")
        if effect and (effect["removed"] or effect["added"]):
            st.markdown(f":orange-badge[:material/edit_calendar: {effect['words']}]")
        table = pd.DataFrame(fire_times(preview["next"], timing["timezone"], console.zone))
        alt_text = f"The next {counted(len(table), 'fire time')}"
        st.dataframe(table, hide_index=True, key="editor_next", alt=alt_text)
        if preview["clock_change"]:
            st.caption(f":material/schedule: {preview['clock_change']['words']}")


def _plan(console: Console, document: dict[str, Any], identity: str) -> None:
    """Show what saving the job would change, if the node can compute that."""
    try:
        plan = console.client.plan_job(document, identity)
    except (ApiError, Unreachable):
        return
    with card("If you save it", key="plan"):
        show_plan(plan)


def _save(
    console: Console,
    stored: dict[str, Any],
    document: dict[str, Any],
    draft: Draft,
    notify_channels: list[str] | None,
) -> None:
    identity, version = stored.get("id", ""), draft.version
    if stored.get("version") != version:
        merged = merge_concurrent_edits(draft.base, document, stored)
        if merged is not None:
            document, version = merged, stored["version"]

    def write(key: str) -> dict[str, Any]:
        if not identity:
            return console.client.create_job(document, idempotency_key=key)
        return console.client.update_job(
            identity, document, if_match=f'"{version}"', idempotency_key=key
        )

    intent = f"save_{identity}_{version}_{hash(str(document))}"
    job, warnings = save_form(console, draft, intent, write)
    save_job_alert_rule(console, draft.base, job, notify_channels)
    draft.discard()
    console.flash_with_warnings("Job saved", warnings)
    console.go("job", id=job["id"])
