"""Sets of namespaces in which a permission applies: a list, or all except a list."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class Places:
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

    def except_for(self, excluded: Places) -> Places:
        """Return the namespaces in this set that are not in the other one."""
        return self.within(Places(excluded.names, not excluded.others))

    def within(self, other: Places) -> Places:
        """Return the namespaces that are in both sets."""
        if self.others and other.others:
            return Places(self.names | other.names, others=True)
        if self.others:
            return Places(other.names - self.names)
        if other.others:
            return Places(self.names - other.names)
        return Places(self.names & other.names)

    def and_also(self, other: Places) -> Places:
        """Return the namespaces that are in either set."""
        neither = Places(self.names, not self.others).within(Places(other.names, not other.others))
        return Places(neither.names, not neither.others)


def union(several: Iterable[Places]) -> Places:
    """Return the union of namespace sets, merging thousands of explicit lists in one pass."""
    named, complements = set[str](), NOWHERE
    for namespaces in several:
        if namespaces.others:
            complements = complements.and_also(namespaces)
        else:
            named |= namespaces.names
    return complements.and_also(Places(frozenset(named)))


EVERYWHERE: Final = Places(others=True)
NOWHERE: Final = Places()


def places(names: tuple[str, ...]) -> Places:
    """Return the set of the listed namespaces, or all if the list is empty or has `*`.

    >>> "etl" in places(("etl",)), "web" in places(("etl",)), "web" in places(())
    (True, False, True)
    """
    return EVERYWHERE if not names or "*" in names else Places(frozenset(names))
