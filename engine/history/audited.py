"""The rows of the audit: what a person's command says of itself, and what it changed."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from typing import Any, Final

import msgspec
from msgspec import structs

from engine.core.clock import rfc3339
from engine.model.asked import shown_options
from engine.model.document import job_document, parse_job
from engine.model.job import Document, Job, unsaved
from engine.model.redaction import HIDDEN, redacted_body
from engine.model.resource import Resource
from engine.proof.record import REDACTED_COPY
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
from engine.state.reading import Reading

CHANGES_MAX: Final = 200
"""Changed fields that a record names; of more it says how many."""
VALUE_CHARS_MAX: Final = 500
_SALT_CHARS: Final = 16
_SET_BY_CHRONOS: Final = frozenset(
    {"id", "version", "created_at", "updated_at", "updated_by", "next_run", "last_run"}
)
_SAID: Final = frozenset(
    {
        *("backfill", "calendar", "finding", "incident", "model", "paused", "resumed", "query"),
        *("template", "time", "canary"),
    }
)
"""Kinds of events that say in a sentence what was changed."""
Change = dict[str, Any]
"""What it is of, a field, and the field's value before and after."""


def halves(salt: str) -> tuple[str, str]:
    """The salts of who did something, and of what it was."""
    return salt[:_SALT_CHARS], salt[_SALT_CHARS:]


def changes_of(committed: Committed) -> list[Change]:
    """What a command changed, secrets hidden; nothing where the entry is of before the tree."""
    if not committed.origin.salt:
        return []
    found: list[Change] = []
    left = 0
    for event in committed.events:
        if len(found) >= CHANGES_MAX:
            left += 1
            continue
        try:
            found += _changes(event)
        except Exception:  # no mistake in words may keep the history from going on
            found.append({"of": "", "field": "unknown", "before": None, "after": None})
    if left or len(found) > CHANGES_MAX:
        more = left + len(found) - CHANGES_MAX
        found = [*found[:CHANGES_MAX], {"of": "", "field": "more", "before": None, "after": more}]
    return found


def _changes(event: Event) -> Iterator[Change]:
    if isinstance(event, JobCreated):
        yield from _apart(_name(event.job), {}, _as_set(event.job))
    elif isinstance(event, JobUpdated):
        before = _document(event.before) if event.before else {}
        found = [*_apart(_name(event.job), before, _document(event.job))]
        spec = event.job.spec
        is_hidden = (
            event.before and structs.replace(event.before.spec, written=spec.written) != spec
        )
        yield from found or ([_secret(_name(event.job), "a secret")] if is_hidden else [])
    elif isinstance(event, JobSwitched):
        now = event.job.enabled
        yield {"of": _name(event.job), "field": "enabled", "before": not now, "after": now}
    elif isinstance(event, JobDeleted):
        yield from _apart(_name(event.job), _as_set(event.job), {})
    elif isinstance(event, ResourceSaved):
        yield from _of_resource(event.before, event.resource)
    elif isinstance(event, ResourceDeleted):
        yield from _of_resource(event.resource, None)
    elif isinstance(event, OwnershipTransferred):
        yield {"of": event.name, "field": "owner", "before": event.previous, "after": event.owner}
    elif isinstance(event, AuditAlarmResolved):
        yield {"of": "", "field": "reason", "before": None, "after": event.reason}
        for check in event.checks:
            remains = check.problem or None
            yield {"of": check.node, "field": "alarm", "before": check.alarm, "after": remains}
    elif _SAID.intersection(event.KINDS):
        said = event.shown(Reading(0, "", lambda _: None)).get("text", "")
        if said:
            yield {"of": "", "field": event.KINDS[0], "before": None, "after": _short(said)}


def _as_set(job: Job) -> Document:
    """The fields of a job's document without what is as it would be anyway."""
    return {name: one for name, one in _flat(_document(job)) if one != _blank().get(name)}


def _document(job: Job) -> Document:
    """A job's document as everybody may read it: where it is edited, its body is as written."""
    document = job_document(job)
    if webhook := document.get("webhook"):
        document["webhook"] = webhook | {"body": redacted_body(webhook["body"])}
    elif job.spec.target:
        kind = job.spec.protocol
        options = shown_options(document["dispatch"][kind])
        document["dispatch"] = document["dispatch"] | {kind: options}
    return document


@cache
def _blank() -> Document:
    """The fields of a job of which nobody said more than they must."""
    spec, _ = parse_job({"name": "x", "schedule": "@daily", "webhook": {"url": "http://-"}})
    job = unsaved(structs.replace(spec, name="", schedule=""), enabled=False)
    return dict(_flat(_document(job)))


def _of_resource(before: Resource | None, after: Resource | None) -> Iterator[Change]:
    one = after or before
    assert one is not None, "something was saved or deleted"
    name = f"{one.kind} {one.namespace}/{one.name}" if one.namespace else f"{one.kind} {one.name}"
    yield from _apart(name, before.body if before else {}, after.body if after else {})
    old, new = (found.sealed if found else {} for found in (before, after))
    for field in old | new:
        if old.get(field) != new.get(field):
            yield _secret(name, field)


def _secret(name: str, field: str) -> Change:
    return {"of": name, "field": field, "before": HIDDEN, "after": HIDDEN}


def _apart(name: str, before: Document, after: Document) -> Iterator[Change]:
    """The fields in which two documents differ; what is empty on one side is not there."""
    old, new = dict(_flat(before)), dict(_flat(after))
    for field in old | new:
        one, other = old.get(field), new.get(field)
        if one != other:
            yield {"of": name, "field": field, "before": _short(one), "after": _short(other)}


def _flat(document: Mapping[str, Any], above: str = "") -> Iterator[tuple[str, Any]]:
    for field, value in document.items():
        if not above and field in _SET_BY_CHRONOS:
            continue
        if isinstance(value, Mapping):
            yield from _flat(value, f"{above}{field}.")
        elif value not in (None, "", [], ()):
            yield f"{above}{field}", value


def _short(value: Any) -> Any:
    if isinstance(value, str):
        return value if len(value) <= VALUE_CHARS_MAX else f"{value[:VALUE_CHARS_MAX]}…"
    if isinstance(value, Sequence):
        text = msgspec.json.encode(value, enc_hook=str).decode()
        return value if len(text) <= VALUE_CHARS_MAX else _short(text)
    return value


def _name(job: Job) -> str:
    return f"{job.namespace}/{job.name}"


def noted(event: AttemptsNoted) -> Iterator[tuple[Attempt, str, Document]]:
    """What was noted beside the log: each with what stands for its actor, and its details."""
    for one, person in zip(event.attempts, event.people, strict=True):
        since = rfc3339(one.first_us) if one.times > 1 else ""
        detail = {"code": one.code, "permission": one.permission, "since": since}
        yield one, person, {key: value for key, value in detail.items() if value}


def erased_records(committed: Committed) -> Document:
    """The blanked records that an erasure or a resolution lists; empty for other commands."""
    event = committed.events[0] if committed.events else None
    if isinstance(event, PersonErased) and event.people is not None:
        return {"people": event.people, "records": event.records}
    if isinstance(event, AuditAlarmResolved) and event.accepted:
        return {"accepted": event.accepted}
    return {}


def copy_rows(event: PersonErased) -> Iterator[tuple[object, ...]]:
    """The values of the audit rows that hold an erasure's redacted copies. They have no actor."""
    for copy in event.copies:
        target, detail, changes = (
            text.replace(PSEUDONYM, event.person)
            for text in (copy.target, copy.detail, copy.changes)
        )
        yield (
            *("", REDACTED_COPY, target, "accepted", detail, copy.namespace, "", 1, changes),
            *("", *halves(copy.salt), None),
        )


def signed(event: AuditSigned) -> Document:
    """A signed head, as it stands in its record."""
    found: Document = msgspec.to_builtins(event.head)
    return found
