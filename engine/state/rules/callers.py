"""Callers: what is known of their keys, sessions and identities beside documents."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.model.resource import Resource, key_of
from engine.state.messages import Accepted, Rejected
from engine.state.messages.callers import (
    EndSession,
    IdentityRecorded,
    NoteUses,
    RecordIdentity,
    SessionEnded,
    UsesNoted,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State

ENDED_MAX: Final = 10_000
IDENTITIES_MAX: Final = 20_000
"""Beyond this number, the oldest identity without any role is dropped for each new one."""


@decides(NoteUses)
def note(state: State, command: NoteUses, context: Context) -> Decision:
    """Never refused: a key may be gone by now, or another node may know of a later use."""
    used = {
        key: min(at, context.at)
        for key, at in command.used.items()
        if key in state.resources and at > state.last_uses.get(key, 0)
    }
    if used:
        yield UsesNoted(used=used)
    return Accepted(value=len(used))


@decides(EndSession)
def end(state: State, command: EndSession, context: Context) -> Decision:
    """One that is over by itself is not kept."""
    if command.ends_us > context.at:
        yield SessionEnded(session=command.session, ends_us=command.ends_us)
    return Accepted()


@evolves(UsesNoted)
def noted(state: State, event: UsesNoted) -> None:
    """The latest use of each."""
    state.last_uses |= event.used


@evolves(SessionEnded)
def ended(state: State, event: SessionEnded) -> None:
    """Those are forgotten that would be over; beyond the most, the oldest."""
    kept = {key: ends for key, ends in state.ended_sessions.items() if ends > state.now}
    kept[event.session] = event.ends_us
    state.ended_sessions = dict(list(kept.items())[-ENDED_MAX:])


@decides(RecordIdentity)
def record(state: State, command: RecordIdentity, context: Context) -> Decision:
    """Compare and set, so that only one of two concurrent first logins gets a name."""
    if state.identities.get(command.name) != command.previous:
        return Rejected(code="CONFLICT", message="the identity has changed", field="previous")
    yield IdentityRecorded(name=command.name, identity=command.identity)
    return Accepted()


@evolves(IdentityRecorded)
def recorded(state: State, event: IdentityRecorded) -> None:
    """Store the identity."""
    if event.name not in state.identities and len(state.identities) >= IDENTITIES_MAX:
        _evict_one(state)
    state.identities[event.name] = event.identity


def _evict_one(state: State) -> None:
    teams = (resource for resource in state.resources.values() if resource.kind == "team")
    members = {member for team in teams for member in team.body.get("members", ())}
    for name, identity in state.identities.items():
        is_named = name in members or key_of("user", "", name) in state.resources
        if not (is_named or identity.groups or identity.alias):
            del state.identities[name]
            return


def forget_identity(state: State, name: str) -> None:
    """Drop the binding and groups of a name, including a service client's use of it as alias."""
    state.identities.pop(name, None)
    for client, identity in state.identities.items():
        if identity.alias == name:
            state.identities[client] = structs.replace(identity, alias="")


def apply_user_edit(state: State, before: Resource | None, user: Resource) -> None:
    """Drop a binding that the saved user document resets or contradicts."""
    identity, subject = state.identities.get(user.name), user.body.get("sso_subject")
    previous_version = before.body.get("sso_binding_version", 0) if before else 0
    is_reset = user.body.get("sso_binding_version", 0) > previous_version
    if is_reset or (subject and identity is not None and identity.subject != subject):
        forget_identity(state, user.name)
