"""The job editor's form, which writes only what the user changes into the draft's YAML."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from copy import deepcopy
from typing import Any, Final, NamedTuple

import streamlit as st
from streamlit.delta_generator import DeltaGenerator

from app.api.merge import merged
from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from app.console.widgets.target import target, text_field
from app.formats.document import write_yaml
from app.formats.yaml_editing import with_changes
from app.formats.yaml_fields import read_object
from engine.core.errors import InvalidDocument
from engine.model.credentials.redaction import HIDDEN, is_secret_reference, is_sensitive
from engine.model.credentials.references import SECRETS
from engine.model.jobs.defaults import PERIOD_DEFAULTS
from engine.model.jobs.following import COPIED_FIELDS, lacks_own_schedule
from engine.model.jobs.job import HEARTBEAT
from engine.model.jobs.short_form import SHORT_FIELDS, expanded
from engine.model.targets import PROTOCOLS
from pages.jobs.definition import editable_fields, protocol_of
from pages.jobs.form_values import form_values
from pages.jobs.job_basics import basic_fields
from pages.jobs.job_behaviour import behaviour_fields
from pages.jobs.job_defaults import target_defaults
from pages.jobs.job_inputs import INPUT_FIELDS, input_fields
from pages.jobs.job_timing import TIMING, chain_fields, timing_fields
from pages.jobs.periods import has_periods
from pages.jobs.schedule_field import schedule_field

FIELDS: Final = (
    *("name", "namespace", "description", "tags", *TIMING, *INPUT_FIELDS),
    *("guarantee", "success_condition", "catch_up_window", "timeout", "retry_policy"),
    *("semaphores", "dependencies", "region_config", "mail_output", "covers"),
    *(f"webhook.{name}" for name in ("url", "headers", "body", "auth", "connection", "accepted")),
    *(f"webhook.{name}" for name in ("success_codes", "retry_codes", "status_url", "cloudevent")),
    *("webhook.follow_redirects", "webhook.signing_keys"),
    *(f"dispatch.report.{name}" for name in ("kind", "span", "namespace", "job", "tags", "slo")),
    "dispatch.report.channel",
    *(f"dispatch.{name}" for name in PROTOCOLS),
)
"""The fields whose errors the form shows beside them."""
_TARGETS: Final = ("webhook", "dispatch")


class _Start(NamedTuple):
    """The draft's text and document when the form was opened, and the form's values then."""

    text: str
    document: dict[str, Any]
    values: dict[str, Any]


def job_form(
    console: Console, draft: Draft, stored: Mapping[str, Any] | None, more: DeltaGenerator
) -> None:
    """Show the form for a draft whose text is valid YAML, and apply the user's changes to it.

    The sections that few jobs need go into the container `more`.
    """
    document = draft.document()
    key = draft.field("not_shown")["key"]
    if not draft.base:
        with suppress(InvalidDocument):  # saving reports it
            if SHORT_FIELDS.intersection(document):
                full = expanded(document)
                draft.text, document = text_with(draft.text, full), dict(full)
        draft.base, st.session_state[key] = form_values(
            job_fields(document), stored, console.job_zone
        )
    if not_shown := st.session_state[key]:
        st.warning(
            f"The form cannot show {plain(', '.join(not_shown))}. See the YAML for what is saved.",
            icon=":material/warning:",
        )
    values, accepted = _fields(console, draft, more, is_new=stored is None)
    # If the text has a schedule in words, its translation counts as an edit.
    start = _Start(draft.text, document, values | {name: draft.base[name] for name in TIMING})
    start = st.session_state.setdefault(draft.field("start")["key"], start)
    edited = _with_edits(start.document, start.values, values)
    edited = _with_implied_edits(edited, start.values, values)
    if any(values.get(name) != start.values.get(name) for name in _TARGETS):
        edited.pop("dispatch" if "webhook" in values else "webhook", None)
    if accepted.keys() & _TARGETS and protocol_of(accepted) != protocol_of(values):
        edited = {name: value for name, value in edited.items() if name not in _TARGETS}
        edited |= {} if stored else target_defaults(protocol_of(accepted), values)
    edited = deepcopy(merged(edited, accepted))
    draft.secrets = _take_secrets(edited, read_object(start.text))
    draft.text = text_with(start.text, edited)
    if accepted:
        draft.restart_form()
        st.rerun()


def job_fields(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields to save from a document that may come from an export or from the API."""
    fields = editable_fields(document)
    if fields.get("kind") == "job":
        del fields["kind"]
    return fields


def text_with(text: str, document: Mapping[str, Any]) -> str:
    """Return a YAML text changed to hold a document, with its comments if that is possible."""
    try:
        return with_changes(text, read_object(text), document)
    except InvalidDocument:
        return write_yaml(document)


def _fields(
    console: Console, draft: Draft, more: DeltaGenerator, *, is_new: bool
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Show the fields. Return their values, and a proposal that the user has just accepted."""
    with more:
        values = basic_fields(draft)
    with section("What", plain(f"in the namespace {values['namespace']}"), key="target"):
        values["name"] = text_field(st, draft, "Name", "name", placeholder="nightly-backup")
        values |= target(console, draft, values["namespace"])
    with section("When", key="when"):
        above_options = st.container(gap="xsmall")
        values |= chain_fields(draft)
        values |= timing_fields(console, draft)
        with above_options:
            timing, accepted = schedule_field(console, draft, values)
    protocol = protocol_of(values)
    defaults = (
        target_defaults(protocol, draft.base) if is_new and "dispatch" not in draft.base else {}
    )
    if has_periods(values | timing) and not has_periods(draft.base):
        defaults |= PERIOD_DEFAULTS
    with more:
        values |= behaviour_fields(draft, protocol, defaults)
        if protocol not in (HEARTBEAT, "report"):
            values |= input_fields(draft)
    return values | timing, accepted


def _with_implied_edits(
    edited: dict[str, Any], before: Mapping[str, Any], values: Mapping[str, Any]
) -> dict[str, Any]:
    """Make the document mean what the form shows, once a schedule or period comes or goes."""
    was_follower, is_follower = lacks_own_schedule(before), lacks_own_schedule(values)
    if is_follower and not was_follower:
        edited = {name: value for name, value in edited.items() if name not in COPIED_FIELDS}
    elif was_follower and not is_follower:
        edited = edited | {"schedule": values["schedule"]}
        edited.pop("follows_upstream", None)
    if has_periods(values) != has_periods(before):  # omitted, they would change
        edited = edited | {name: values[name] for name in PERIOD_DEFAULTS}
    return edited


def _with_edits(written: Any, before: Any, after: Any) -> Any:
    """Apply the differences between two values of the form to the value that the text has.

    >>> _with_edits({"a": 1, "other": 2}, {"a": 1, "b": 0}, {"a": 3, "b": 0})
    {'a': 3, 'other': 2}
    """
    if not all(isinstance(value, dict) for value in (written, before, after)):
        return after
    edited = {name: value for name, value in written.items() if name in after or name not in before}
    for name, value in after.items():
        if name not in before or value != before[name]:
            edited[name] = _with_edits(written.get(name), before.get(name), value)
    return edited


def _take_secrets(edited: dict[str, Any], written: Mapping[str, Any]) -> dict[str, str]:
    """Replace the credentials typed into the form with `***`, and return them by path.

    This keeps them out of the text, which is shown on screen and shared with other editors.
    """
    secrets = {}
    for part in ("auth", "headers"):
        fields, shown = _webhook_part(edited, part), _webhook_part(written, part)
        for name, value in fields.items():
            is_secret = name in SECRETS if part == "auth" else is_sensitive(name)
            is_typed = value not in ("", HIDDEN, shown.get(name)) and not is_secret_reference(value)
            if is_secret and is_typed and "/" not in name:
                secrets[f"webhook/{part}/{name}"], fields[name] = value, HIDDEN
    return secrets


def _webhook_part(document: Mapping[str, Any], name: str) -> dict[str, Any]:
    webhook = document.get("webhook")
    part = webhook.get(name) if isinstance(webhook, dict) else None
    return part if isinstance(part, dict) else {}
