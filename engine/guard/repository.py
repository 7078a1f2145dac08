"""The caller identity with which changes from a Git repository are applied."""

from __future__ import annotations

from engine.guard.access import Access, Grant
from engine.guard.caller import Caller
from engine.guard.namespace_set import EVERYWHERE as ALL
from engine.guard.namespace_set import NamespaceSet
from engine.model.kinds.repository import EVERYWHERE, RepositorySpec
from engine.model.ownership import REPOSITORY_PREFIX


def repository_caller(name: str, spec: RepositorySpec) -> Caller:
    """Return the caller for a repository, which manages the contents of its namespaces."""
    namespaces = ALL if EVERYWHERE in spec.namespaces else NamespaceSet(frozenset(spec.namespaces))
    # Pushing to a team's repository must not change who has access.
    denied = () if namespaces.is_everywhere else ("admin:users", "team:*", "namespace:*")
    return Caller(REPOSITORY_PREFIX + name, Access([Grant(("*",), namespaces, denied)]))
