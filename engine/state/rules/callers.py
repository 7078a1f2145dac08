"""State machine rules for API key usage, revoked sessions and single sign-on identities."""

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
"""Maximum number of SSO identities. Beyond it, each new one evicts the oldest without a role."""


@decides(NoteUses)
def note(state: State, command: NoteUses, context: Context) -> Decision:
    """Record when API keys were last used.

    Never refused. A key that was deleted, or for which a later use is known, is ignored.
    """
    used = {
        key: min(used_at, context.at)
        for key, used_at in command.used.items()
        if key in state.resources and used_at > state.last_uses.get(key, 0)
    }
    if used:
        yield UsesNoted(used=used)
    return Accepted(value=len(used))


@decides(EndSession)
def end(state: State, command: EndSession, context: Context) -> Decision:
    """Revoke a session. A session that has already expired is not recorded."""
    if command.ends_us > context.at:
        yield SessionEnded(session=command.session, ends_us=command.ends_us)
    return Accepted()


@evolves(UsesNoted)
def noted(state: State, event: UsesNoted) -> None:
    """Store the latest use of each API key."""
    state.last_uses |= event.used


@evolves(SessionEnded)
def ended(state: State, event: SessionEnded) -> None:
    """Store a revoked session, dropping expired ones and, beyond the limit, the oldest."""
    sessions = {key: ends for key, ends in state.ended_sessions.items() if ends > state.now}
    sessions[event.session] = event.ends_us
    state.ended_sessions = dict(list(sessions.items())[-ENDED_MAX:])


@decides(RecordIdentity)
def record(state: State, command: RecordIdentity, context: Context) -> Decision:
    """Store an identity by compare-and-set, so only one concurrent first login gets a name."""
    if state.identities.get(command.name) != command.previous:
        return Rejected(
            code="CONFLICT",
            message="the identity has changed",
            field="previous",
        )
    yield IdentityRecorded(name=command.name, identity=command.identity)
    return Accepted()


@evolves(IdentityRecorded)
def recorded(state: State, event: IdentityRecorded) -> None:
    """Store a single sign-on identity, evicting another if the limit is reached."""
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
    """Drop a name's SSO binding and groups, and any service client's use of it as an alias."""
    state.identities.pop(name, None)
    for client, identity in state.identities.items():
        if identity.alias == name:
            state.identities[client] = structs.replace(identity, alias="")


def apply_user_edit(state: State, before: Resource | None, user: Resource) -> None:
    """Drop a user's SSO binding if the saved user resource resets or contradicts it."""
    identity, subject = state.identities.get(user.name), user.body.get("sso_subject")
    previous_version = before.body.get("sso_binding_version", 0) if before else 0
    is_reset = user.body.get("sso_binding_version", 0) > previous_version
    if is_reset or (subject and identity is not None and identity.subject != subject):
        forget_identity(state, user.name)
