"""Prevents privilege escalation through changes to users, teams and API keys.

Callers can only grant permissions that they have themselves.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from engine.guard.access import Access, Grant
from engine.guard.namespace_set import namespace_set_of
from engine.guard.need import Need, StateLookup
from engine.guard.roles import BUILT_IN, role_of
from engine.model.kinds.key import KeySpec
from engine.model.kinds.role import RoleSpec, permissions
from engine.model.kinds.team import TeamSpec
from engine.model.kinds.user import UserSpec
from engine.model.resource import Resource, delegated_namespace, key_of

GRANT_ANYTHING: Final = Need("admin:roles")
"""The permission that lets a caller grant any role, even one that they lack."""
_SSO_FIELDS: Final = ("sso_subject", "sso_binding_version")


class Binding(NamedTuple):
    """A role held by a user or group in some namespaces, or in all if none is listed."""

    holder: str
    role: str
    namespaces: tuple[str, ...]


class GrantedAccess(NamedTuple):
    """The access that a change to a user, team or API key grants.

    It grants nothing new to `grantee`, who already has it. `key_namespace` is the namespace whose
    administrators manage the API key that gets the access.
    """

    access: Access
    grantee: str = ""
    key_namespace: str = ""


def first_missing_permission(held: Access, granted: Access, key_namespace: str = "") -> Need | None:
    """Return a granted permission that the granting user does not hold unconditionally.

    A namespace's administrator is no worker, but may let a key of that namespace be one.
    """
    for permission in sorted(permissions()):
        missing = granted.namespaces_with(permission).except_for(
            held.where_unconditional(permission)
        )
        if permission == "worker:run" and key_namespace:
            missing = missing.except_for(held.administered(permission))
        if missing:
            return Need(permission, "" if missing.others else min(missing.names))
    is_promotion = granted.administered().except_for(held.administered())
    return Need("admin:users") if is_promotion and not held.permits(Need("admin:users")) else None


def access_granted_by(
    known: StateLookup,
    kind: str,
    name: str,
    after: Mapping[str, Any] | None,
    credentials: Mapping[str, Any] | None = None,
) -> Iterator[GrantedAccess]:
    """Yield the access that a change to one user, team or API key grants.

    Anyone who knows a resource's password or token gains all of its access. So does the holder of a
    certificate or chat account that it names, and anyone bound to it at the identity provider.

    Args:
        known: the state before the change.
        kind: the kind of the changed resource.
        name: the name of the changed resource.
        after: the resource's new body, or None if it is deleted.
        credentials: the passwords or hashes that the resource gets.
    """
    if kind not in _BINDINGS:
        return
    stored = known.resource(key_of(kind, "", name))
    before = _BINDINGS[kind](name, stored.body) if stored else frozenset()
    now = _BINDINGS[kind](name, after) if after is not None else frozenset()
    is_opened = credentials is not None and credentials != (stored.own if stored else {})
    certificate = (after or {}).get("certificate")
    if certificate and certificate != (stored.body.get("certificate") if stored else None):
        is_opened = True
    if {*(after or {}).get("chat", ())} - {*(stored.body.get("chat", ()) if stored else ())}:
        is_opened = True
    if kind == "user" and after is not None:
        old = stored.body if stored else {}
        is_opened |= any(after.get(field) != old.get(field) for field in _SSO_FIELDS)
    if kind == "user" and stored and (after or {}).get("enabled", True):
        # Deleting a locked user unlocks the name too, because teams and groups still refer to it.
        is_opened |= not stored.body.get("enabled", True)
    if kind == "key":
        owner = str((after or {}).get("owner", ""))
        granted = now if is_opened else now - before
        key = Resource(kind=kind, namespace="", name=name, body=dict(after or {}))
        access = _access(known, granted, before - now, within=owner)
        yield GrantedAccess(access, owner, delegated_namespace(key))
        return
    # Each holder is judged alone, or a denial for one member would hide what another gains.
    added, removed = _by_holder(now - before), _by_holder(before - now)
    for holder in sorted(added | removed):
        yield GrantedAccess(_access(known, added.get(holder, ()), removed.get(holder, ())))
    if kind == "user" and is_opened:
        yield GrantedAccess(_access(known, bindings_of(known, name, now)), name)


def reaches_beyond_namespace(known: StateLookup, after: Resource, before: Resource | None) -> bool:
    """Return whether saving a namespace's team or API key could affect the rest of the cluster.

    Any workflow may name a new team as its approver. A denial in one namespace takes away a
    cluster-wide permission, and a role that does not exist yet may come to grant anything.
    """
    if (bindings := _BINDINGS.get(after.kind)) is None:
        return False
    added = bindings(after.name, after.body) - bindings(after.name, before.body if before else {})
    roles = (_role(known, binding.role) for binding in added)
    is_team = after.kind == "team"
    return (is_team and not before) or any(not role or (is_team and role.denied) for role in roles)


def bindings_of(known: StateLookup, person: str, direct: frozenset[Binding]) -> frozenset[Binding]:
    """Return all role bindings of a user: their own, and those from their teams."""
    teams = (_team_bindings(resource.name, resource.body) for resource in known.resources("team"))
    return direct.union(
        *({binding for binding in team if binding.holder == person} for team in teams)
    )


def _by_holder(bindings: Iterable[Binding]) -> dict[str, list[Binding]]:
    grouped: dict[str, list[Binding]] = {}
    for binding in bindings:
        grouped.setdefault(binding.holder, []).append(binding)
    return grouped


def _access(
    known: StateLookup,
    added: Iterable[Binding],
    removed: Iterable[Binding] = frozenset(),
    *,
    within: str = "",
) -> Access:
    """Return the access gained from adding role bindings, or removing ones with denials.

    If `within` names a user, the result is limited to that user's access.
    """
    grants = []
    for binding in added:
        if role := _role(known, binding.role):
            scope = namespace_set_of(binding.namespaces)
            grants.append(Grant(role.permissions, scope, role.denied, role.tags, role.not_own))
    grants += [
        Grant(role.denied, namespace_set_of(binding.namespaces))
        for binding in removed
        if (role := _role(known, binding.role)) is not None
    ]
    if not within:
        return Access(grants)
    stored = known.resource(key_of("user", "", within))
    direct = _user_bindings(within, stored.body) if stored else frozenset()
    return Access(grants, within=_access(known, bindings_of(known, within, direct)))


def _role(known: StateLookup, name: str) -> RoleSpec | None:
    stored = None if name in BUILT_IN else known.resource(key_of("role", "", name))
    return role_of(stored.body) if stored else BUILT_IN.get(name)


def _user_bindings(name: str, body: Mapping[str, Any]) -> frozenset[Binding]:
    spec = UserSpec.model_validate(body)
    return frozenset(Binding(name, role, spec.namespaces) for role in spec.roles if spec.enabled)


def _team_bindings(_name: str, body: Mapping[str, Any]) -> frozenset[Binding]:
    spec = TeamSpec.model_validate(body)
    pairs = [
        *spec.members.items(),
        *((f"group {group}", role) for group, role in spec.groups.items()),
    ]
    return frozenset(
        Binding(holder, role, spec.namespaces) for holder, role in pairs if spec.namespaces
    )


def _key_bindings(_name: str, body: Mapping[str, Any]) -> frozenset[Binding]:
    """Return an API key's role bindings. A key without roles has all of its owner's access."""
    spec = KeySpec.model_validate(body)
    roles = spec.roles or (("admin",) if spec.owner else ())
    return frozenset(Binding(spec.owner, role, spec.namespaces) for role in roles if spec.enabled)


_BINDINGS: Final = {"user": _user_bindings, "team": _team_bindings, "key": _key_bindings}
