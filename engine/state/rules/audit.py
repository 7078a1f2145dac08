"""Who is who in the audit, what was signed of it, and how somebody is forgotten."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Iterator
from typing import Any, Final, TypeVar

import msgspec

from engine.core.ids import Instant, person_id
from engine.model.resource import Resource
from engine.state.messages import Accepted, Rejected
from engine.state.messages.audit import (
    AttemptsNoted,
    AuditSigned,
    ErasePerson,
    NoteAttempts,
    PersonErased,
    SignAudit,
)
from engine.state.rules.callers import forget_identity
from engine.state.rules.cluster import fenced
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import Erased, State

PEOPLE_MAX: Final = 10_000
"""Of more, whoever was met first is somebody new when they act again."""
AWAY_US: Final = 30 * 86_400_000_000
"""A node that was away for so long still forgets who was erased meanwhile."""
HOLD: Final = "hold"
"""The kind of what keeps things from being removed."""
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
    yield AuditSigned(index=context.index, head=command.head)
    return Accepted(value=command.head.size)


@evolves(AuditSigned)
def signed(state: State, event: AuditSigned) -> None:
    """The latest head is what each node compares its own records with."""
    state.audit_head, state.audit_signed = event.head, event.index


@decides(ErasePerson)
def erase(state: State, command: ErasePerson, context: Context) -> Decision:
    """Not while something names them on purpose, or a legal hold keeps what they did."""
    name = command.name
    if user := next(_users(state, name), None):
        return _conflict(f"{user} names {name}", "delete or change that first")
    for one in state.resources.values():
        if one.kind == HOLD and name in one.body.get("people", ()):
            return _conflict(f"the legal hold {one.name} keeps what {name} did", "lift it first")
    # 0 is whoever asks for it, if they are new.
    person = state.people.get(name) or person_id(context.index, 1)
    yield PersonErased(name=name, person=person, at=context.at)
    return Accepted(value=person)


def _users(state: State, name: str) -> Iterator[str]:
    """What makes somebody who they are: their account, teams and keys."""
    for one in state.resources.values():
        is_own = one.kind == "user" and one.name == name
        is_key = one.kind == "key" and name in (f"key:{one.name}", one.body.get("owner"))
        if is_own or is_key or (one.kind == "team" and name in one.body.get("members", ())):
            yield f"the {one.kind} {one.name}"


def _conflict(message: str, hint: str) -> Rejected:
    return Rejected(code="CONFLICT", message=message, field="person", hint=hint)


@evolves(PersonErased)
def erased(state: State, event: PersonErased) -> None:
    """Wherever the name stood as that of who did something, stands what the audit calls them."""
    name, person = event.name, event.person
    state.people.pop(name, None)
    forget_identity(state, name)
    state.erased[person] = Erased(name, event.at)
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
