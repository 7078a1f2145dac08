"""Sets of namespaces in which a permission applies: a list, or all except a list."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class NamespaceSet:
    """A set of namespaces: those in `names`, or all except those if `others` is set."""

    names: frozenset[str] = frozenset()
    others: bool = False

    def __contains__(self, namespace: object) -> bool:
        return (namespace in self.names) is not self.others

    def __bool__(self) -> bool:
        return self.others or bool(self.names)

    @property
    def is_everywhere(self) -> bool:
        """Whether the set contains every namespace, including future ones."""
        return self.others and not self.names

    @property
    def only(self) -> str:
        """The set's namespace if it has exactly one, or else ""."""
        return min(self.names) if len(self.names) == 1 and not self.others else ""

    def except_for(self, excluded: NamespaceSet) -> NamespaceSet:
        """Return the namespaces in this set that are not in the other one."""
        return self.within(NamespaceSet(excluded.names, not excluded.others))

    def within(self, other: NamespaceSet) -> NamespaceSet:
        """Return the namespaces that are in both sets."""
        if self.others and other.others:
            return NamespaceSet(self.names | other.names, others=True)
        if self.others:
            return NamespaceSet(other.names - self.names)
        if other.others:
            return NamespaceSet(self.names - other.names)
        return NamespaceSet(self.names & other.names)

    def and_also(self, other: NamespaceSet) -> NamespaceSet:
        """Return the namespaces that are in either set."""
        neither = NamespaceSet(self.names, not self.others).within(
            NamespaceSet(other.names, not other.others)
        )
        return NamespaceSet(neither.names, not neither.others)


def union(several: Iterable[NamespaceSet]) -> NamespaceSet:
    """Return the union of namespace sets, merging thousands of explicit lists in one pass."""
    named, complements = set[str](), NOWHERE
    for namespaces in several:
        if namespaces.others:
            complements = complements.and_also(namespaces)
        else:
            named |= namespaces.names
    return complements.and_also(NamespaceSet(frozenset(named)))


EVERYWHERE: Final = NamespaceSet(others=True)
NOWHERE: Final = NamespaceSet()


def namespace_set_of(names: tuple[str, ...]) -> NamespaceSet:
    """Return the set of the listed namespaces, or all if the list is empty or has `*`.

    >>> "etl" in namespace_set_of(("etl",))
    True
    >>> "web" in namespace_set_of(("etl",))
    False
    >>> "web" in namespace_set_of(())
    True
    """
    return EVERYWHERE if not names or "*" in names else NamespaceSet(frozenset(names))
