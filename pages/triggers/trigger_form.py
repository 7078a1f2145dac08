"""Form for a new trigger, which asks for the event source first."""

from __future__ import annotations

from typing import Final

import streamlit as st

from app.console.widgets.references import reference_choices
from app.console.widgets.resource_form import ResourceForm
from app.console.widgets.started_by import note_if_job_disabled
from engine.model.kinds.trigger import DEFAULT_SETTLE
from pages.triggers.instructions import ISSUE_THEIR_SECRET, remember_secret
from pages.triggers.webhook_examples import SENDER_TITLES, new_secret

WEBHOOK, FILE, MESSAGE, JOB, API = "Webhook", "File", "Message", "Another job", "API event"
SOURCES: Final = {
    WEBHOOK: "The trigger gets its own URL, which is shown once you have created it.",
    FILE: "Each new or changed file starts the job. Its path is in `event.data.path`.",
    MESSAGE: "Each message from Kafka, NATS, RabbitMQ, Redis or MQTT, or new object in S3, "
    "starts the job.",
    JOB: "The job starts when a run of another job ends.",
    API: "Each matching event that a program sends to `/api/v1/events` starts the job.",
}
SOURCE_FIELDS: Final = ("webhook", "secret", "files", "settle", "connection", "topic")
OUTCOMES: Final = {"succeeded": "Succeeds", "failed": "Fails", "cancelled": "Is cancelled"}


def trigger_form(form: ResourceForm) -> None:
    source = form.choose("Event source", SOURCES)
    st.caption(SOURCES[source])
    linked_job = "/".join(filter(None, map(st.query_params.get, ("namespace", "job"))))
    namespace, job = _split(form.typed("job", linked_job))
    suggestion = f"{job}-{source.split()[-1].lower()}" if job else ""
    form.show(
        {"job": {"x-label": "Job to start", "default": linked_job}, "name": {"default": suggestion}}
    )
    with st.container():  # always drawn, so that the fields below keep their position
        if job:
            note_if_job_disabled(form.console, f"{namespace}/{job}")
    hidden: tuple[str, ...] = SOURCE_FIELDS
    if source == WEBHOOK:
        _webhook_fields(form)
    elif source == FILE:
        files = {"x-label": "Path or pattern", "x-placeholder": "/data/in/*.csv"}
        settle = {"x-label": "Wait until unchanged for", "x-placeholder": DEFAULT_SETTLE}
        form.show({"files": files, "settle": settle}, required=["files"])
    elif source == MESSAGE:
        choices = reference_choices(form.console, form.typed("namespace", namespace))
        form.show(
            {"connection": {}, "topic": {}}, required=["connection", "topic"], choices=choices
        )
        form.new_connection_button()
    elif source == JOB:
        outcome = {"enum": [*OUTCOMES], "x-option-labels": OUTCOMES, "default": "succeeded"}
        after = {"x-label": "When this job", "x-names": ["job"], "default": ""}
        form.show({"after": after, "outcome": outcome}, required=["after"])
        hidden += ("namespace", "event_types", "filter")
    else:
        form.show({"event_types": {"x-placeholder": "All types. Example: order.*"}})
    form.show_remaining(without=hidden, namespace=namespace)
    if form.submit_button():
        _save(form, source)


def _webhook_fields(form: ResourceForm) -> None:
    sender = form.typed("webhook", "token")
    is_issued = sender in ISSUE_THEIR_SECRET
    hint = f"The signing secret from {SENDER_TITLES[sender]}" if is_issued else "Generated if empty"
    senders = {
        "x-label": "Sender",
        "description": "Who calls the URL. This decides how a request is authenticated.",
        "enum": [*SENDER_TITLES],
        "x-option-labels": SENDER_TITLES,
        "default": "token",
    }
    form.show(
        {"webhook": senders, "secret": {"x-placeholder": hint}},
        required=["secret"] if is_issued else [],
    )


def _save(form: ResourceForm, source: str) -> None:
    trigger = form.values()
    if source == WEBHOOK:
        # The same secret for each attempt, so that a retry is the same request.
        key = f"_generated_{form.draft.identity}_{trigger['webhook']}"
        generated = st.session_state.setdefault(key, new_secret(trigger["webhook"]))
        trigger["secret"] = trigger.get("secret", "").strip() or generated
    elif source == JOB:  # a trigger receives job events only from its own namespace
        trigger["namespace"], after = _split(trigger.pop("after"))
        trigger["event_types"] = [f"chronos.job.{trigger.pop('outcome')}"]
        trigger["filter"] = f"event.data.job == {after!r}"
    namespace, job = _split(trigger["job"])
    trigger["job"] = job if namespace == trigger["namespace"] else f"{namespace}/{job}"
    saved = form.save(trigger)
    if source == WEBHOOK:
        remember_secret(form.console, saved, trigger["secret"])
    form.close(saved)


def _split(job: str) -> tuple[str, str]:
    """Return the namespace and the name of a job that is given as `name` or `namespace/name`."""
    namespace, _, name = job.rpartition("/")
    return namespace or "default", name
