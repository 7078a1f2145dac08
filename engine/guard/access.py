"""A caller's effective permissions: its roles in each namespace, minus denials."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property
from typing import Final, NamedTuple

from engine.guard.namespace_set import EVERYWHERE, NamespaceSet, union
from engine.guard.need import Need
from engine.model.jobs.tags import has_tag, split_tag
from engine.model.kinds.role import permissions
from engine.model.permission import NAMESPACE_ADMIN, covers


class Grant(NamedTuple):
    """Permissions granted in a set of namespaces. A denial there overrides all other grants.

    `tags` limits the grant to jobs with one of these tags. `not_own` lists the permissions that do
    not apply to what the caller last edited.
    """

    permissions: tuple[str, ...]
    namespaces: NamespaceSet = EVERYWHERE
    denied: tuple[str, ...] = ()
    tags: tuple[str, ...] = ()
    not_own: tuple[str, ...] = ()


class _PermissionGrant(NamedTuple):
    """The namespaces and conditions under which one grant gives one permission."""

    namespaces: NamespaceSet
    tags: tuple[tuple[str, str | None], ...]
    not_own: bool


_UNCONDITIONAL: Final = ((), False)


class Access:
    """The effective permissions of a user or API key.

    Args:
        grants: the grants of all of the caller's roles.
        within: an upper bound, such as the access of a key's owner.
        person: the user whose access this is; empty for a program.
    """

    def __init__(
        self, grants: Iterable[Grant] = (), *, within: Access | None = None, person: str = ""
    ):
        self.person = person
        self._grants = tuple(grants)
        self._within = within
        self._grants_by_permission: dict[str, tuple[_PermissionGrant, ...]] = {}

    def permits(self, need: Need, name: str = "") -> bool:
        """Return whether this access satisfies a required permission. `name` is the caller."""
        if need.owner and need.owner == self.person:
            return True
        if need.delegated_to and need.delegated_to in self.administered(need.permission):
            return True
        return (self._within is None or self._within.permits(need, name)) and any(
            (need.namespace in way.namespaces if need.namespace else way.namespaces.is_everywhere)
            and not (way.not_own and name and need.author == name)
            and _has_any_tag(need.tags, way.tags)
            for way in self._grants_for(need.permission)
        )

    def requires_review(self, need: Need, name: str) -> bool:
        """Return whether `name` has a permission for other users' changes but not for their own."""
        return self.permits(need, name) and not self.permits(need._replace(author=name), name)

    def scopes(self) -> Iterator[tuple[str, Mapping[str, str]]]:
        """Yield sample namespaces and job tags that the grants distinguish; `*` is any other."""
        grants = (*self._grants, *(self._within._grants if self._within else ()))
        pairs = {split_tag(tag) for grant in grants for tag in grant.tags}
        single = [{key: value or ""} for key, value in pairs]
        combined = {key: value or "" for key, value in pairs}
        for namespace in {"*"}.union(*(grant.namespaces.names for grant in grants)):
            for tags in ({}, *single, combined):
                yield namespace, tags

    def namespaces_with(self, permission: str, *, own: bool = False) -> NamespaceSet:
        """Return the namespaces in which the caller has a permission for at least some jobs.

        With `own`, the permission must also apply to what the caller last edited.
        """
        ways = self._grants_for(permission)
        namespaces = union(way.namespaces for way in ways if not (own and way.not_own))
        if self._within is None:
            return namespaces
        return namespaces.within(self._within.namespaces_with(permission, own=own))

    def where_unconditional(self, permission: str) -> NamespaceSet:
        """Return the namespaces in which the caller has a permission without any condition."""
        namespaces = self._grants_for(permission)[0].namespaces
        return (
            namespaces
            if self._within is None
            else namespaces.within(self._within.where_unconditional(permission))
        )

    def administered(self, permission: str = NAMESPACE_ADMIN) -> NamespaceSet:
        """Return the namespaces that the caller administers, unless a role denies `permission`."""
        own = union(
            grant.namespaces for grant in self._grants if NAMESPACE_ADMIN in grant.permissions
        ).except_for(self._denied(permission))
        return own.within(self._within.administered(permission)) if self._within else own

    def _denied(self, permission: str) -> NamespaceSet:
        return union(
            grant.namespaces for grant in self._grants if _covered(grant.denied, permission)
        )

    def limited_to(self, namespace: str) -> Access:
        """Return the part of this access that applies in one namespace."""
        return Access(
            [Grant(("*", NAMESPACE_ADMIN), NamespaceSet(frozenset({namespace})))], within=self
        )

    def has_same_grants(self, other: Access) -> bool:
        """Return whether another access has the same grants and the same upper bound."""
        return self is other or self._definition() == other._definition()

    def _definition(self) -> object:
        return self.person, frozenset(self._grants), self._within and self._within._definition()

    @cached_property
    def is_full(self) -> bool:
        """Whether this access has every permission in every namespace."""
        return all(
            self.where_unconditional(permission).is_everywhere for permission in permissions()
        )

    @cached_property
    def only_namespace(self) -> str:
        """The namespace to which all of this access is limited, or ""."""
        return union(map(self.namespaces_with, permissions())).only

    def _grants_for(self, permission: str) -> tuple[_PermissionGrant, ...]:
        """Return the grants of one permission, computing and caching them on first use."""
        cached = self._grants_by_permission.get(permission)
        if cached is None:
            denied = self._denied(permission)
            ways = [
                _PermissionGrant(
                    grant.namespaces.except_for(denied),
                    tuple(map(split_tag, grant.tags)),
                    _covered(grant.not_own, permission),
                )
                for grant in self._grants
                if _covered(grant.permissions, permission)
            ]
            # Merge the unconditional bindings, of which there may be thousands, into one entry.
            plain = union(way.namespaces for way in ways if way[1:] == _UNCONDITIONAL)
            cached = (
                _PermissionGrant(plain, *_UNCONDITIONAL),
                *(way for way in ways if way[1:] != _UNCONDITIONAL),
            )
            self._grants_by_permission[permission] = cached
        return cached


def _covered(patterns: Iterable[str], permission: str) -> bool:
    return any(covers(pattern, permission) for pattern in patterns)


def _has_any_tag(tags: Mapping[str, str], required: tuple[tuple[str, str | None], ...]) -> bool:
    return not required or any(has_tag(tags, tag) for tag in required)


FULL_ACCESS: Final = Access([Grant(("*",))])
"""Access with every permission in every namespace."""
