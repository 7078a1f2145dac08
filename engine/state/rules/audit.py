"""State machine rules for the audit log's pseudonyms, heads and alarms, erasure and redaction."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Iterator
from typing import Any, Final

import msgspec

from engine.core.ids import Instant, person_id
from engine.model.resource import Resource, key_of
from engine.model.targets.workflow import Approval
from engine.model.workflows.workflow import graph_of
from engine.proof.record import RESTARTED
from engine.state.messages import Accepted, Rejected
from engine.state.messages.audit import (
    AttemptsNoted,
    AuditAlarmResolved,
    AuditChecked,
    AuditSigned,
    ErasePerson,
    FinishPasswordRedaction,
    NoteAttempts,
    PasswordRedactionFinished,
    PersonErased,
    RedactRuns,
    ReportAuditCheck,
    ResolveAuditAlarm,
    RunsRedacted,
    SignAudit,
)
from engine.state.quoted_output import replace_quotations
from engine.state.rules.callers import forget_identity
from engine.state.rules.cluster import reject_stale_epoch
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import Erased, State, full_name

PEOPLE_MAX: Final = 10_000
"""Maximum number of stored pseudonyms.

Beyond it the oldest is dropped, and that user gets a new one when they next act.
"""
ERASURE_RETENTION_US: Final = 30 * 86_400_000_000
"""How long erasures and redactions are remembered, so that a node that was down applies them."""
HOLD: Final = "hold"
"""The resource kind of legal holds, which prevent data from being removed."""
_NOT_ERASED: Final = ("erased", "erasure_scopes", "redactions", "requests")
"""State fields that an erasure skips.

Nodes that were down need the name, and a repeated request must get the same result.
"""
_ACTOR_FIELDS: Final = ("updated_by", "published_by", "by", "owner")
_EXCEPTION_ACTOR_FIELDS: Final = ("owner", "approved_by")
"""Fields of policy exceptions that name users. The `owner` of other resources is a team."""


def ensure_pseudonym(state: State, name: str, index: int) -> str:
    """Return an actor's audit pseudonym, creating it from the log index if necessary."""
    person = state.people.get(name)
    if person is None:
        person = person_id(index, 0)
        _store_pseudonym(state, name, person)
    if state.erased or state.erasure_scopes or state.redactions:
        _prune_erasures(state, state.expiry_cutoff(ERASURE_RETENTION_US))
    return person


def _store_pseudonym(state: State, name: str, person: str) -> None:
    state.people[name] = person
    if len(state.people) > PEOPLE_MAX:
        del state.people[next(iter(state.people))]


def _prune_erasures(state: State, before: Instant) -> None:
    for person in [key for key, erasure in state.erased.items() if erasure.at < before]:
        del state.erased[person]
    for name, scope in [*state.erasure_scopes.items()]:
        if scope.at < before and not scope.has_held_runs:
            del state.erasure_scopes[name]
    state.redactions = tuple(item for item in state.redactions if item.at >= before)


@decides(NoteAttempts)
def note(state: State, command: NoteAttempts, context: Context) -> Decision:
    """Audit every denied request or use of a secret, reusing known actors' pseudonyms."""
    fresh: dict[str, str] = {"": ""}
    for position, attempt in enumerate(command.attempts, 1):
        if attempt.actor not in fresh:
            pseudonym = state.people.get(attempt.actor)
            fresh[attempt.actor] = pseudonym or person_id(context.index, position)
    people = tuple(fresh[attempt.actor] for attempt in command.attempts)
    yield AttemptsNoted(attempts=command.attempts, people=people)
    return Accepted(value=len(people))


@evolves(AttemptsNoted)
def noted(state: State, event: AttemptsNoted) -> None:
    """Store the pseudonyms of actors that appear in the audit log for the first time."""
    for attempt, person in zip(event.attempts, event.people, strict=True):
        if person and attempt.actor not in state.people:
            _store_pseudonym(state, attempt.actor, person)


@decides(SignAudit)
def sign(state: State, command: SignAudit, context: Context) -> Decision:
    """Accept a signed audit log head if it covers more records than the previous one."""
    if refusal := reject_stale_epoch(state, command.epoch):
        return refusal
    previous = state.audit_head
    if previous is not None and command.head.size <= previous.size:
        message = f"{previous.size} records are signed already"
        return Rejected(code="CONFLICT", message=message, field="size")
    salt = command.head.signature[:16] if context.rules.salts_audit_signatures else ""
    yield AuditSigned(index=context.index, head=command.head, salt=salt)
    return Accepted(value=command.head.size)


@evolves(AuditSigned)
def signed(state: State, event: AuditSigned) -> None:
    """Store the audit log's latest signed head, against which each node checks its records."""
    state.audit_head, state.audit_signed = event.head, event.index


@decides(ReportAuditCheck)
def report(state: State, command: ReportAuditCheck, context: Context) -> Decision:
    """Record a node's audit log check, which can raise an alarm but never clears one."""
    check = command.check
    if previous := state.audit_checks.get(check.node):
        accepted = tuple(finding for finding in previous.accepted if finding in check.findings)
        check = msgspec.structs.replace(
            check, alarm=previous.alarm or check.alarm, accepted=accepted
        )
    yield AuditChecked(check=check)
    return Accepted()


@evolves(AuditChecked)
def checked(state: State, event: AuditChecked) -> None:
    """Store a node's latest integrity check of the audit log."""
    state.audit_checks[event.check.node] = event.check


@decides(ResolveAuditAlarm)
def resolve(state: State, command: ResolveAuditAlarm, context: Context) -> Decision:
    """Resolve all audit alarms, or refuse if there is nothing to resolve."""
    checks = tuple(check for check in state.audit_checks.values() if check.alarm)
    if not (checks or command.restart_signing or command.accepted):
        return Rejected(code="CONFLICT", message="there is no audit alarm to resolve")
    yield AuditAlarmResolved(
        checks=checks,
        reason=command.reason,
        restart_signing=command.restart_signing,
        accepted=command.accepted,
    )
    return Accepted(value=RESTARTED if command.restart_signing else "resolved")


@evolves(AuditAlarmResolved)
def resolved(state: State, event: AuditAlarmResolved) -> None:
    """Clear the audit alarms. Existing problems raise no further alarm, but new ones do."""
    for check in event.checks:
        closed = msgspec.structs.replace(check, alarm="", accepted=check.findings)
        state.audit_checks[check.node] = closed
    if event.restart_signing:
        state.audit_head = None


@decides(ErasePerson)
def erase(state: State, command: ErasePerson, context: Context) -> Decision:
    """Erase a person, unless something still grants them access or a legal hold names them."""
    name = command.name
    user = next(_account_references(state, name), None)
    if user is None and context.rules.approvers_block_erasure:
        user = next(_approvals(state, name), None)
    if user:
        return _conflict(
            f"{user} names {name}", "delete or edit the resource that names the person first"
        )
    for resource in state.resources.values():
        if resource.kind == HOLD and name in resource.body.get("people", ()):
            return _conflict(
                f"the legal hold {resource.name} keeps what {name} did",
                "lift the legal hold first",
            )
    if command.copies and next(reversed(state.erased), command.previous) != command.previous:
        # The copies could bring back the name of that other person.
        return _conflict("another erasure ran at the same time", "try again")
    # Position 0 is reserved for the caller, in case they have no pseudonym yet.
    person = state.people.get(name) or person_id(context.index, 1)
    people = command.people if context.rules.erases_listed_records else None
    yield PersonErased(
        name=name,
        person=person,
        at=context.at,
        people=people,
        records=command.records,
        copies=command.copies,
        scope=command.scope,
    )
    return Accepted(value=person)


def _account_references(state: State, name: str) -> Iterator[str]:
    """Yield descriptions of the user account, teams and API keys that name a person."""
    for resource in state.resources.values():
        is_own = resource.kind == "user" and resource.name == name
        is_key = resource.kind == "key" and name in (
            f"key:{resource.name}",
            resource.body.get("owner"),
        )
        if (
            is_own
            or is_key
            or (resource.kind == "team" and name in resource.body.get("members", ()))
        ):
            yield f"the {resource.kind} {resource.name}"


def _approvals(state: State, name: str) -> Iterator[str]:
    """Yield descriptions of the workflows that name a person as an approver."""
    if key_of("team", "", name) in state.resources:
        return
    for job in state.jobs.values():
        for node in graph_of(job).nodes.values() if job.spec.is_workflow else ():
            if node.type == "approval" and name in Approval.model_validate(node.config).approvers:
                yield f"the workflow {full_name(job.namespace, job.name)}"


def _conflict(message: str, hint: str) -> Rejected:
    return Rejected(code="CONFLICT", message=message, field="person", hint=hint)


@evolves(PersonErased)
def erased(state: State, event: PersonErased) -> None:
    """Replace an erased person's name with their pseudonym throughout the state."""
    name, person = event.name, event.person
    state.people.pop(name, None)
    forget_identity(state, name)
    state.erased[person] = Erased(name, event.at)
    if event.scope:
        state.erasure_scopes[name] = msgspec.structs.replace(event.scope, at=event.at)
    if event.people is None:
        _erase_as_level_3(state, name, person)
        return
    from engine.model.erasure import Eraser  # rarely used

    eraser = Eraser(name, person, spares_output=event.scope is not None)
    for field in dataclasses.fields(state):
        if field.name not in _NOT_ERASED:
            setattr(state, field.name, eraser.erase(getattr(state, field.name)))
    if state.rules.records_attempt_reports and not event.scope:
        for key, incident in state.incidents.items():  # its cause quotes a log
            cause = eraser.erase(incident.cause, "log")
            state.incidents[key] = msgspec.structs.replace(incident, cause=cause)


@decides(RedactRuns)
def redact(_state: State, command: RedactRuns, context: Context) -> Decision:
    """Record a redaction. Only the proposer can tell from the history which runs are held."""
    redaction = msgspec.structs.replace(command.redaction, index=context.index, at=context.at)
    yield RunsRedacted(redaction=redaction, quotations=command.quotations)
    return Accepted(value=[*redaction.runs])


@evolves(RunsRedacted)
def redacted(state: State, event: RunsRedacted) -> None:
    """Remember a redaction for all nodes, and apply it to the state."""
    state.redactions = (*state.redactions, event.redaction)
    replace_quotations(state, event.quotations)


@decides(FinishPasswordRedaction)
def finish_redaction(
    _state: State, _command: FinishPasswordRedaction, _context: Context
) -> Decision:
    """Accept a node's report that it has redacted the runs of earlier releases."""
    yield PasswordRedactionFinished()
    return Accepted()


@evolves(PasswordRedactionFinished)
def redaction_finished(state: State, _event: PasswordRedactionFinished) -> None:
    """Note that no node that starts later needs to search those runs."""
    state.unredacted_until_us = 0


def _erase_as_level_3(state: State, name: str, person: str) -> None:
    """Erase a person's name from exactly the fields that the previous release erases."""
    for field in ("jobs", "resources", "calendars", "pauses", "backfills", "redrives", "findings"):
        _rename(getattr(state, field), name, person)
    _rename(state.queries, name, person)
    _rename(state.incidents, name, person)
    _rename(state.ownerships, name, person)
    for key, versions in state.former.items():
        state.former[key] = tuple(with_pseudonym(version, name, person) for version in versions)
    for templates in state.templates.values():
        templates[:] = [with_pseudonym(template, name, person) for template in templates]


def _rename(values: dict[str, Any], name: str, person: str) -> None:
    for key, value in values.items():
        changed = with_pseudonym(value, name, person)
        if changed is not value:
            values[key] = changed  # assigning to an existing key preserves the order


def with_pseudonym[T](value: T, name: str, person: str) -> T:
    """Return a record with `name` replaced by the pseudonym `person` in its actor fields."""
    changes: dict[str, Any] = {
        field: person for field in _ACTOR_FIELDS if getattr(value, field, None) == name
    }
    if isinstance(value, Resource) and name in _values(value.set_by):
        changes["set_by"] = {
            field: person if actor == name else actor for field, actor in value.set_by.items()
        }
    if isinstance(value, Resource) and value.kind == "exception":
        named = {
            field: person for field in _EXCEPTION_ACTOR_FIELDS if value.body.get(field) == name
        }
        if named:
            changes["body"] = value.body | named
    if not changes:
        return value
    if isinstance(value, msgspec.Struct):
        return msgspec.structs.replace(value, **changes)
    # all others are dataclasses
    return dataclasses.replace(value, **changes)  # type: ignore[type-var]


def _values(mapping: dict[str, str]) -> Collection[str]:
    return mapping.values()
