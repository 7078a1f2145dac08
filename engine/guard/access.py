"""What somebody may do, and where: roles in places, less what is denied."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property
from typing import Final, NamedTuple

from engine.guard.need import Need
from engine.guard.places import EVERYWHERE, Places, union
from engine.model.kinds.role import permissions
from engine.model.permission import covers
from engine.model.tags import has_tag, split_tag


class Grant(NamedTuple):
    """Permissions in some places; what is denied there is denied whatever else grants it.

    `tags`: only for jobs with one of these. `not_own`: not for what one wrote last oneself.
    """

    permissions: tuple[str, ...]
    places: Places = EVERYWHERE
    denied: tuple[str, ...] = ()
    tags: tuple[str, ...] = ()
    not_own: tuple[str, ...] = ()


class _Way(NamedTuple):
    """One grant, as it is about one permission."""

    places: Places
    tags: tuple[tuple[str, str | None], ...]
    not_own: bool


_PLAIN: Final = ((), False)


class Access:
    """See the module.

    Args:
        grants: of all roles that somebody has.
        within: what bounds them, such as the access of whoever a key belongs to.
        person: whose access it is; empty for a program's.
    """

    def __init__(
        self, grants: Iterable[Grant] = (), *, within: Access | None = None, person: str = ""
    ):
        self.person = person
        self._grants = tuple(grants)
        self._within = within
        self._ways: dict[str, tuple[_Way, ...]] = {}

    def permits(self, need: Need, name: str = "") -> bool:
        """Whether it covers what is needed; `name` is whose access it is."""
        if need.owner and need.owner == self.person:
            return True
        return (self._within is None or self._within.permits(need, name)) and any(
            (need.namespace in way.places if need.namespace else way.places.is_everywhere)
            and not (way.not_own and name and need.author == name)
            and _has_one(need.tags, way.tags)
            for way in self._of(need.permission)
        )

    def requires_review(self, need: Need, name: str) -> bool:
        """Whether `name` has a permission for other people's changes, but not for their own."""
        return self.permits(need, name) and not self.permits(need._replace(author=name), name)

    def scopes(self) -> Iterator[tuple[str, Mapping[str, str]]]:
        """Sample namespaces and job tags that the grants distinguish; `*` stands for others."""
        grants = (*self._grants, *(self._within._grants if self._within else ()))
        pairs = {split_tag(tag) for grant in grants for tag in grant.tags}
        single = [{key: value or ""} for key, value in pairs]
        combined = {key: value or "" for key, value in pairs}
        for namespace in {"*"}.union(*(grant.places.names for grant in grants)):
            for tags in ({}, *single, combined):
                yield namespace, tags

    def where(self, permission: str, *, own: bool = False) -> Places:
        """Where somebody may do something, some of the jobs there at least.

        With `own`, also to what they wrote last themselves.
        """
        ways = self._of(permission)
        found = union(way.places for way in ways if not (own and way.not_own))
        if self._within is None:
            return found
        return found.within(self._within.where(permission, own=own))

    def freely(self, permission: str) -> Places:
        """Where somebody may do something without any condition."""
        found = self._of(permission)[0].places
        return found if self._within is None else found.within(self._within.freely(permission))

    def has_same_grants(self, other: Access) -> bool:
        """Whether both consist of the same grants, within the same bounds."""
        return self is other or self._definition() == other._definition()

    def _definition(self) -> object:
        return self.person, frozenset(self._grants), self._within and self._within._definition()

    @cached_property
    def is_full(self) -> bool:
        """Whether it is everything, everywhere."""
        return all(self.freely(one).is_everywhere for one in permissions())

    def _of(self, permission: str) -> tuple[_Way, ...]:
        """What is granted of a permission; made at its first use."""
        known = self._ways.get(permission)
        if known is None:
            denied = union(
                grant.places for grant in self._grants if _covered(grant.denied, permission)
            )
            ways = [
                _Way(
                    grant.places.except_for(denied),
                    tuple(map(split_tag, grant.tags)),
                    _covered(grant.not_own, permission),
                )
                for grant in self._grants
                if _covered(grant.permissions, permission)
            ]
            # Thousands of bindings without a condition are one way.
            plain = union(way.places for way in ways if way[1:] == _PLAIN)
            known = (_Way(plain, *_PLAIN), *(way for way in ways if way[1:] != _PLAIN))
            self._ways[permission] = known
        return known


def _covered(patterns: Iterable[str], permission: str) -> bool:
    return any(covers(pattern, permission) for pattern in patterns)


def _has_one(tags: Mapping[str, str], wanted: tuple[tuple[str, str | None], ...]) -> bool:
    return not wanted or any(has_tag(tags, one) for one in wanted)


FULL: Final = Access([Grant(("*",))])
"""Everything, everywhere."""
