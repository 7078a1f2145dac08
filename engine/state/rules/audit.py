"""Who is who in the audit, what was signed of it, and how somebody is forgotten."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Iterator
from typing import Any, Final, TypeVar

import msgspec

from engine.core.ids import Instant, person_id
from engine.model.resource import Resource, key_of
from engine.model.targets.workflow import Approval
from engine.model.workflow import graph_of
from engine.proof.record import RESTARTED
from engine.state.messages import Accepted, Rejected
from engine.state.messages.audit import (
    AttemptsNoted,
    AuditAlarmResolved,
    AuditChecked,
    AuditSigned,
    ErasePerson,
    NoteAttempts,
    PersonErased,
    ReportAuditCheck,
    ResolveAuditAlarm,
    SignAudit,
)
from engine.state.rules.callers import forget_identity
from engine.state.rules.cluster import fenced
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import Erased, State, full_name

PEOPLE_MAX: Final = 10_000
"""Of more, whoever was met first is somebody new when they act again."""
AWAY_US: Final = 30 * 86_400_000_000
"""A node that was away for so long still forgets who was erased meanwhile."""
HOLD: Final = "hold"
"""The kind of what keeps things from being removed."""
_NOT_ERASED: Final = ("erased", "requests")
"""Nodes that were down need the name, and a repeated request must get the same answer."""
_NAMING: Final = ("updated_by", "published_by", "by", "owner")
_OF_EXCEPTIONS: Final = ("owner", "approved_by")
"""Fields of exceptions that name people; the `owner` of other things is a team."""
T = TypeVar("T")


def know(state: State, name: str, index: int) -> str:
    """What stands for whoever acts by the entry `index`."""
    person = state.people.get(name)
    if person is None:
        person = person_id(index, 0)
        _keep(state, name, person)
    if state.erased:
        _forget_old(state, state.long_ago(AWAY_US))
    return person


def _keep(state: State, name: str, person: str) -> None:
    state.people[name] = person
    if len(state.people) > PEOPLE_MAX:
        del state.people[next(iter(state.people))]


def _forget_old(state: State, before: Instant) -> None:
    for person in [key for key, one in state.erased.items() if one.at < before]:
        del state.erased[person]


@decides(NoteAttempts)
def note(state: State, command: NoteAttempts, context: Context) -> Decision:
    """Each is kept; who was met before is known by the same id."""
    fresh: dict[str, str] = {"": ""}
    for position, one in enumerate(command.attempts, 1):
        if one.actor not in fresh:
            known = state.people.get(one.actor)
            fresh[one.actor] = known or person_id(context.index, position)
    people = tuple(fresh[one.actor] for one in command.attempts)
    yield AttemptsNoted(attempts=command.attempts, people=people)
    return Accepted(value=len(people))


@evolves(AttemptsNoted)
def noted(state: State, event: AttemptsNoted) -> None:
    """The people are known from now on."""
    for one, person in zip(event.attempts, event.people, strict=True):
        if person and one.actor not in state.people:
            _keep(state, one.actor, person)


@decides(SignAudit)
def sign(state: State, command: SignAudit, context: Context) -> Decision:
    """A head is for more records than the one before."""
    if refusal := fenced(state, command.epoch):
        return refusal
    known = state.audit_head
    if known is not None and command.head.size <= known.size:
        message = f"{known.size} records are signed already"
        return Rejected(code="CONFLICT", message=message, field="size")
    salt = command.head.signature[:16] if context.level >= 4 else ""
    yield AuditSigned(index=context.index, head=command.head, salt=salt)
    return Accepted(value=command.head.size)


@evolves(AuditSigned)
def signed(state: State, event: AuditSigned) -> None:
    """The latest head is what each node compares its own records with."""
    state.audit_head, state.audit_signed = event.head, event.index


@decides(ReportAuditCheck)
def report(state: State, command: ReportAuditCheck, context: Context) -> Decision:
    """A report can raise an alarm, but never clears one."""
    check = command.check
    if known := state.audit_checks.get(check.node):
        accepted = tuple(one for one in known.accepted if one in check.findings)
        check = msgspec.structs.replace(check, alarm=known.alarm or check.alarm, accepted=accepted)
    yield AuditChecked(check=check)
    return Accepted()


@evolves(AuditChecked)
def checked(state: State, event: AuditChecked) -> None:
    """Keep the latest check of each node."""
    state.audit_checks[event.check.node] = event.check


@decides(ResolveAuditAlarm)
def resolve(state: State, command: ResolveAuditAlarm, context: Context) -> Decision:
    """Refused if there is nothing to resolve."""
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
    """What is still wrong raises no further alarm, but anything new does."""
    for check in event.checks:
        closed = msgspec.structs.replace(check, alarm="", accepted=check.findings)
        state.audit_checks[check.node] = closed
    if event.restart_signing:
        state.audit_head = None


@decides(ErasePerson)
def erase(state: State, command: ErasePerson, context: Context) -> Decision:
    """Refused while something grants the person access, or a legal hold names them."""
    name = command.name
    user = next(_users(state, name), None)
    if user is None and context.level >= 4:
        user = next(_approvals(state, name), None)
    if user:
        return _conflict(f"{user} names {name}", "delete or change that first")
    for one in state.resources.values():
        if one.kind == HOLD and name in one.body.get("people", ()):
            return _conflict(f"the legal hold {one.name} keeps what {name} did", "lift it first")
    if command.copies and next(reversed(state.erased), command.previous) != command.previous:
        # The copies could bring back the name of that other person.
        return _conflict("another erasure ran at the same time", "try again")
    # 0 is whoever asks for it, if they are new.
    person = state.people.get(name) or person_id(context.index, 1)
    people = command.people if context.level >= 4 else None
    yield PersonErased(
        name=name,
        person=person,
        at=context.at,
        people=people,
        records=command.records,
        copies=command.copies,
    )
    return Accepted(value=person)


def _users(state: State, name: str) -> Iterator[str]:
    """What makes somebody who they are: their account, teams and keys."""
    for one in state.resources.values():
        is_own = one.kind == "user" and one.name == name
        is_key = one.kind == "key" and name in (f"key:{one.name}", one.body.get("owner"))
        if is_own or is_key or (one.kind == "team" and name in one.body.get("members", ())):
            yield f"the {one.kind} {one.name}"


def _approvals(state: State, name: str) -> Iterator[str]:
    """The workflows that name a person as an approver."""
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
    """Replace the name with the pseudonym."""
    name, person = event.name, event.person
    state.people.pop(name, None)
    forget_identity(state, name)
    state.erased[person] = Erased(name, event.at)
    if event.people is None:
        _erase_as_level_3(state, name, person)
        return
    from engine.model.erasure import Eraser  # rarely used

    eraser = Eraser(name, person)
    for field in dataclasses.fields(state):
        if field.name not in _NOT_ERASED:
            setattr(state, field.name, eraser.erase(getattr(state, field.name)))


def _erase_as_level_3(state: State, name: str, person: str) -> None:
    """Change exactly what nodes of the previous release change."""
    for field in ("jobs", "resources", "calendars", "pauses", "backfills", "redrives", "findings"):
        _rename(getattr(state, field), name, person)
    _rename(state.queries, name, person)
    _rename(state.incidents, name, person)
    _rename(state.ownerships, name, person)
    for key, versions in state.former.items():
        state.former[key] = tuple(renamed(one, name, person) for one in versions)
    for templates in state.templates.values():
        templates[:] = [renamed(one, name, person) for one in templates]


def _rename(values: dict[str, Any], name: str, person: str) -> None:
    for key, value in values.items():
        changed = renamed(value, name, person)
        if changed is not value:
            values[key] = changed  # the same key: the map keeps its order


def renamed(value: T, name: str, person: str) -> T:
    """The same thing, done by `person` where it was done by `name`."""
    changes: dict[str, Any] = {
        field: person for field in _NAMING if getattr(value, field, None) == name
    }
    if isinstance(value, Resource) and name in _values(value.set_by):
        changes["set_by"] = {
            field: person if by == name else by for field, by in value.set_by.items()
        }
    if isinstance(value, Resource) and value.kind == "exception":
        named = {field: person for field in _OF_EXCEPTIONS if value.body.get(field) == name}
        if named:
            changes["body"] = value.body | named
    if not changes:
        return value
    if isinstance(value, msgspec.Struct):
        return msgspec.structs.replace(value, **changes)
    return dataclasses.replace(value, **changes)  # type: ignore[type-var]  # all others are


def _values(found: dict[str, str]) -> Collection[str]:
    return found.values()
