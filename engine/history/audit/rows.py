"""Builds the contents of audit rows: the details of a user's command and what it changed."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from typing import Any, Final

import msgspec
from msgspec import structs

from engine.core.clock import rfc3339
from engine.history.migrations.job_documents import stored_document
from engine.model.credentials.redaction import HIDDEN, redacted_body
from engine.model.jobs.document import parse_job
from engine.model.jobs.hidden_commands import with_passwords
from engine.model.jobs.job import Document, Job, unsaved_job
from engine.model.jobs.job_document import job_document
from engine.model.resource import Resource
from engine.model.runs.public_request import redacted_options
from engine.proof.record import REDACTED_COPY
from engine.state.event_documents import EventContext
from engine.state.messages import Committed, Event
from engine.state.messages.audit import (
    PSEUDONYM,
    Attempt,
    AttemptsNoted,
    AuditAlarmResolved,
    AuditSigned,
    PersonErased,
)
from engine.state.messages.jobs import JobCreated, JobDeleted, JobSwitched, JobUpdated
from engine.state.messages.owners import OwnershipTransferred
from engine.state.messages.resources import ResourceDeleted, ResourceSaved
from engine.state.messages.workflows import FlowPrepared, StepSettled

CHANGES_MAX: Final = 200
"""Maximum number of changed fields that an audit record lists. Further ones are only counted."""
VALUE_CHARS_MAX: Final = 500
_SALT_CHARS: Final = 16
_SET_BY_CHRONOS: Final = frozenset(
    {"id", "version", "created_at", "updated_at", "updated_by", "next_run", "last_run"}
)
_SENTENCE_EVENT_KINDS: Final = frozenset(
    {
        *("backfill", "calendar", "finding", "incident", "model", "paused", "resumed", "query"),
        *("template", "time", "canary"),
    }
)
"""Kinds of events whose change is recorded in the audit log as a sentence."""
Change = dict[str, Any]
"""One audited change: the resource, the field, and the field's value before and after."""


def split_salt(salt: str) -> tuple[str, str]:
    """Split an audit record's salt into the salts for its actor and for its contents."""
    return salt[:_SALT_CHARS], salt[_SALT_CHARS:]


def changes_of(committed: Committed) -> list[Change]:
    """Return the changes that a command made, with secrets redacted.

    The list is empty for log entries from before the audit hash tree was introduced.
    """
    if not committed.origin.salt:
        return []
    changes: list[Change] = []
    omitted = 0
    for event in committed.events:
        if len(changes) >= CHANGES_MAX:
            omitted += 1
            continue
        try:
            changes += _changes(
                event, _hidden_document if committed.hides_passwords else _former_document
            )
        except Exception:  # a bug in describing a change must not stop the history
            changes.append({"of": "", "field": "unknown", "before": None, "after": None})
    if omitted or len(changes) > CHANGES_MAX:
        omitted_total = omitted + len(changes) - CHANGES_MAX
        changes = [
            *changes[:CHANGES_MAX],
            {"of": "", "field": "more", "before": None, "after": omitted_total},
        ]
    return changes


def _changes(event: Event, document_of: Callable[[Job], Document]) -> Iterator[Change]:
    if isinstance(event, JobCreated):
        yield from _field_differences(
            _name(event.job), {}, _non_default_fields(document_of(event.job))
        )
    elif isinstance(event, JobUpdated):
        before = document_of(event.before) if event.before else {}
        differences = [*_field_differences(_name(event.job), before, document_of(event.job))]
        spec = event.job.spec
        # The documents are redacted, so they are equal if only a secret has changed.
        is_hidden = (
            event.before and structs.replace(event.before.spec, written=spec.written) != spec
        )
        yield from differences or ([_secret(_name(event.job), "a secret")] if is_hidden else [])
    elif isinstance(event, JobSwitched) and event.is_approval:
        version = event.job.version
        yield {"of": _name(event.job), "field": "approved", "before": None, "after": version}
    elif isinstance(event, JobSwitched):
        now = event.job.enabled
        yield {"of": _name(event.job), "field": "enabled", "before": not now, "after": now}
    elif isinstance(event, JobDeleted):
        yield from _field_differences(
            _name(event.job), _non_default_fields(document_of(event.job)), {}
        )
    elif isinstance(event, ResourceSaved):
        yield from _resource_changes(event.before, event.resource)
    elif isinstance(event, ResourceDeleted):
        yield from _resource_changes(event.resource, None)
    elif isinstance(event, OwnershipTransferred):
        yield {"of": event.name, "field": "owner", "before": event.previous, "after": event.owner}
    elif isinstance(event, AuditAlarmResolved):
        yield {"of": "", "field": "reason", "before": None, "after": event.reason}
        for check in event.checks:
            remains = check.problem or None
            yield {"of": check.node, "field": "alarm", "before": check.alarm, "after": remains}
    elif isinstance(event, StepSettled | FlowPrepared):
        yield from _step_marks(event)
    elif _SENTENCE_EVENT_KINDS.intersection(event.KINDS):
        # These events have no fields to compare, so the row stores their description.
        sentence = event.to_document(EventContext(0, "", lambda _: None)).get("text", "")
        if sentence:
            yield {"of": "", "field": event.KINDS[0], "before": None, "after": _truncated(sentence)}


def _step_marks(event: StepSettled | FlowPrepared) -> Iterator[Change]:
    """Yield the note of each workflow step that a user marked as done or skipped."""
    if isinstance(event, StepSettled):
        marks = {event.settled.node: event.mark} if event.mark else {}
    else:
        marks = event.checkpoint.marks if event.checkpoint else {}
    for node, mark in marks.items():
        if not mark.is_inherited:
            field = "skipped" if mark.is_skipped else "marked as done"
            yield {"of": f"step {node}", "field": field, "before": None, "after": mark.note}


def _non_default_fields(job: Document) -> Document:
    """Return the fields of a job's document that differ from their defaults."""
    return {name: value for name, value in _flatten(job) if value != _default_fields().get(name)}


def _hidden_document(job: Job) -> Document:
    return _redacted_document(job, job_document(job))


def _former_document(job: Job) -> Document:
    """Return a job's document as log levels below 8 record it, since their records are signed."""
    return _redacted_document(job, with_passwords(stored_document(job), job.spec))


def _redacted_document(job: Job, document: Document) -> Document:
    """Return a job's document with secrets in its body and target options redacted.

    The document used for editing has the body as it was written.
    """
    if webhook := document.get("webhook"):
        document["webhook"] = webhook | {"body": redacted_body(webhook["body"])}
    elif job.spec.target:
        kind = job.spec.protocol
        options = redacted_options(document["dispatch"][kind])
        document["dispatch"] = document["dispatch"] | {kind: options}
    return document


@cache
def _default_fields() -> Document:
    """Return the fields of a minimal job, which are all at their default values."""
    spec, _ = parse_job({"name": "x", "schedule": "@daily", "webhook": {"url": "http://-"}})
    job = unsaved_job(structs.replace(spec, name="", schedule=""), enabled=False)
    return dict(_flatten(_hidden_document(job)))


def _resource_changes(before: Resource | None, after: Resource | None) -> Iterator[Change]:
    resource = after or before
    assert resource is not None, "a resource was either saved or deleted"
    name = (
        f"{resource.kind} {resource.namespace}/{resource.name}"
        if resource.namespace
        else f"{resource.kind} {resource.name}"
    )
    yield from _field_differences(name, before.body if before else {}, after.body if after else {})
    old, new = (version.sealed if version else {} for version in (before, after))
    for field in old | new:
        if old.get(field) != new.get(field):
            yield _secret(name, field)


def _secret(name: str, field: str) -> Change:
    return {"of": name, "field": field, "before": HIDDEN, "after": HIDDEN}


def _field_differences(name: str, before: Document, after: Document) -> Iterator[Change]:
    """Yield the fields in which two documents differ. An empty value counts as missing."""
    old, new = dict(_flatten(before)), dict(_flatten(after))
    for field in old | new:
        old_value, new_value = old.get(field), new.get(field)
        if old_value != new_value:
            yield {
                "of": name,
                "field": field,
                "before": _truncated(old_value),
                "after": _truncated(new_value),
            }


def _flatten(document: Mapping[str, Any], above: str = "") -> Iterator[tuple[str, Any]]:
    for field, value in document.items():
        if not above and field in _SET_BY_CHRONOS:
            continue
        if isinstance(value, Mapping):
            yield from _flatten(value, f"{above}{field}.")
        elif value not in (None, "", [], ()):
            yield f"{above}{field}", value


def _truncated(value: Any) -> Any:
    if isinstance(value, str):
        return value if len(value) <= VALUE_CHARS_MAX else f"{value[:VALUE_CHARS_MAX]}…"
    if isinstance(value, Sequence):
        text = msgspec.json.encode(value, enc_hook=str).decode()
        return value if len(text) <= VALUE_CHARS_MAX else _truncated(text)
    return value


def _name(job: Job) -> str:
    return f"{job.namespace}/{job.name}"


def noted_attempts(event: AttemptsNoted) -> Iterator[tuple[Attempt, str, Document]]:
    """Yield each audited refused request or secret use, with its pseudonym and details.

    These happen outside the Raft log. The pseudonym stands for the person who acted.
    """
    for attempt, person in zip(event.attempts, event.people, strict=True):
        since = rfc3339(attempt.first_us) if attempt.times > 1 else ""
        detail = {"code": attempt.code, "permission": attempt.permission, "since": since}
        yield attempt, person, {key: value for key, value in detail.items() if value}


def erased_records(committed: Committed) -> Document:
    """Return the audit records that a log entry lists as blanked to erase personal data.

    Only an erasure or the resolution of an audit alarm lists any; otherwise return {}.
    """
    event = committed.events[0] if committed.events else None
    if isinstance(event, PersonErased) and event.people is not None:
        listed: Document = {"people": event.people, "records": event.records}
        return listed | {"spares_output": True} if event.scope else listed
    if isinstance(event, AuditAlarmResolved) and event.accepted:
        return {"accepted": event.accepted}
    return {}


def copy_rows(event: PersonErased) -> Iterator[tuple[object, ...]]:
    """Yield rows for the redacted copies of audit records that named an erased person.

    The copies have no actor.
    """
    for copy in event.copies:
        target, detail, changes = (
            text.replace(PSEUDONYM, event.person)
            for text in (copy.target, copy.detail, copy.changes)
        )
        yield (
            *("", REDACTED_COPY, target, "accepted", detail, copy.namespace, "", 1, changes),
            *("", *split_salt(copy.salt), None),
        )


def signed_head_detail(event: AuditSigned) -> Document:
    """Return a signed Merkle tree head as the detail document of its audit record."""
    document: Document = msgspec.to_builtins(event.head)
    return document
