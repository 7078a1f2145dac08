"""What a change of people, teams and keys gives others: nobody can give what they lack."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from engine.guard.access import Access, Grant
from engine.guard.need import Known, Need
from engine.guard.places import places
from engine.guard.roles import BUILT_IN, role_of
from engine.model.kinds.key import KeySpec
from engine.model.kinds.role import RoleSpec, permissions
from engine.model.kinds.team import TeamSpec
from engine.model.kinds.user import UserSpec
from engine.model.resource import key_of

GIVING: Final = Need("admin:roles")
"""Who has it gives what they like."""
_SSO_FIELDS: Final = ("sso_subject", "sso_binding_version")


class Binding(NamedTuple):
    """A role of somebody in some namespaces; in all where none is named."""

    whose: str
    role: str
    namespaces: tuple[str, ...]


class Gift(NamedTuple):
    """What somebody gets by a change; it is no gift to `to`, who has it anyway."""

    access: Access
    to: str = ""


def lacking(own: Access, given: Access) -> Need | None:
    """Something that is given, and that the giver does not have without a condition."""
    for one in sorted(permissions()):
        missing = given.where(one).except_for(own.freely(one))
        if missing:
            return Need(one, "" if missing.others else min(missing.names))
    return None


def gifts(
    known: Known,
    kind: str,
    name: str,
    after: Mapping[str, Any] | None,
    own: Mapping[str, Any] | None = None,
) -> Iterator[Gift]:
    """What a change of one person, team or key gives.

    Args:
        known: what there is before it.
        kind: of what is changed.
        name: of what is changed.
        after: its body; None where it goes.
        own: passwords or hashes that it gets: who knows a text has all that it opens, and so
            has whoever holds the certificate, or the account in a chat, that it names, and
            whoever is bound to it at the identity provider.
    """
    if kind not in _BINDINGS:
        return
    stored = known.resource(key_of(kind, "", name))
    before = _BINDINGS[kind](name, stored.body) if stored else frozenset()
    now = _BINDINGS[kind](name, after) if after is not None else frozenset()
    is_opened = own is not None and own != (stored.own if stored else {})
    certificate = (after or {}).get("certificate")
    if certificate and certificate != (stored.body.get("certificate") if stored else None):
        is_opened = True
    if {*(after or {}).get("chat", ())} - {*(stored.body.get("chat", ()) if stored else ())}:
        is_opened = True
    if kind == "user" and after is not None:
        old = stored.body if stored else {}
        is_opened |= any(after.get(field) != old.get(field) for field in _SSO_FIELDS)
    if kind == "user" and stored and (after or {}).get("enabled", True):
        # Who is not there is not locked either: teams and groups name them all the same.
        is_opened |= not stored.body.get("enabled", True)
    if kind == "key":
        owner = str((after or {}).get("owner", ""))
        given = now if is_opened else now - before
        yield Gift(_access(known, given, before - now, within=owner), owner)
        return
    yield Gift(_access(known, now - before, before - now))
    if kind == "user" and is_opened:
        yield Gift(_access(known, bindings_of(known, name, now)), name)


def bindings_of(known: Known, person: str, own: frozenset[Binding]) -> frozenset[Binding]:
    """All roles of a person: their own, and those that teams give."""
    teams = (_of_team(one.name, one.body) for one in known.resources("team"))
    return own.union(*({one for one in team if one.whose == person} for team in teams))


def _access(
    known: Known,
    given: Iterable[Binding],
    taken: Iterable[Binding] = frozenset(),
    *,
    within: str = "",
) -> Access:
    """What some bindings give, and what those denied that are taken away.

    Where a person bounds them, no more than that person has.
    """
    grants = []
    for one in given:
        if role := _role(known, one.role):
            where = places(one.namespaces)
            grants.append(Grant(role.permissions, where, role.denied, role.tags, role.not_own))
    grants += [
        Grant(role.denied, places(one.namespaces))
        for one in taken
        if (role := _role(known, one.role)) is not None
    ]
    if not within:
        return Access(grants)
    stored = known.resource(key_of("user", "", within))
    own = _of_user(within, stored.body) if stored else frozenset()
    return Access(grants, within=_access(known, bindings_of(known, within, own)))


def _role(known: Known, name: str) -> RoleSpec | None:
    stored = None if name in BUILT_IN else known.resource(key_of("role", "", name))
    return role_of(stored.body) if stored else BUILT_IN.get(name)


def _of_user(name: str, body: Mapping[str, Any]) -> frozenset[Binding]:
    spec = UserSpec.model_validate(body)
    return frozenset(Binding(name, role, spec.namespaces) for role in spec.roles if spec.enabled)


def _of_team(_name: str, body: Mapping[str, Any]) -> frozenset[Binding]:
    spec = TeamSpec.model_validate(body)
    pairs = [*spec.members.items(), *((f"group {one}", role) for one, role in spec.groups.items())]
    return frozenset(Binding(who, role, spec.namespaces) for who, role in pairs if spec.namespaces)


def _of_key(_name: str, body: Mapping[str, Any]) -> frozenset[Binding]:
    """One without roles has all that its owner has."""
    spec = KeySpec.model_validate(body)
    roles = spec.roles or (("admin",) if spec.owner else ())
    return frozenset(Binding(spec.owner, role, spec.namespaces) for role in roles if spec.enabled)


_BINDINGS: Final = {"user": _of_user, "team": _of_team, "key": _of_key}
