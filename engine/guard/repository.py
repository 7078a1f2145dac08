"""Who writes what a repository says."""

from __future__ import annotations

from engine.guard.access import Access, Grant
from engine.guard.caller import Caller
from engine.guard.places import EVERYWHERE as ALL
from engine.guard.places import Places
from engine.model.kinds.repository import EVERYWHERE, RepositorySpec
from engine.model.ownership import REPOSITORY_PREFIX


def caller_of(name: str, spec: RepositorySpec) -> Caller:
    """The repository itself: it may do everything, in its namespaces."""
    places = ALL if EVERYWHERE in spec.namespaces else Places(frozenset(spec.namespaces))
    return Caller(REPOSITORY_PREFIX + name, Access([Grant(("*",), places)]))
