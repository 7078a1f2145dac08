"""The caller identity with which changes from a Git repository are applied."""

from __future__ import annotations

from engine.guard.access import Access, Grant
from engine.guard.caller import Caller
from engine.guard.namespace_set import EVERYWHERE as ALL
from engine.guard.namespace_set import NamespaceSet
from engine.model.kinds.repository import EVERYWHERE, RepositorySpec
from engine.model.ownership import REPOSITORY_PREFIX


def repository_caller(name: str, spec: RepositorySpec) -> Caller:
    """Return the caller for a repository, which has all permissions in its namespaces."""
    namespaces = ALL if EVERYWHERE in spec.namespaces else NamespaceSet(frozenset(spec.namespaces))
    return Caller(REPOSITORY_PREFIX + name, Access([Grant(("*",), namespaces)]))
