"""Scopes a node's services to what a caller may see."""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import replace
from typing import Final

from app.auth.scoped.jobs import VisibleJobCache
from app.auth.scoped.sandbox import VisibleSandbox
from app.auth.scoped.view import VisibleView
from app.node.services import Services
from engine.guard.access import Access
from engine.guard.visibility import FULL_VISIBILITY, visibility_of
from engine.history.queries.history import Queries
from engine.history.readable import VisibleHistory

CACHED_SCOPES_MAX: Final = 200


class ServiceScopes:
    """Caches the scoped services of recent callers that may not see everything.

    Attributes:
        unscoped: the unscoped services.
    """

    def __init__(self, services: Services):
        self.unscoped = services
        self._jobs = VisibleJobCache(services.view)
        self._cache: OrderedDict[tuple[int, str], tuple[Access, Services]] = OrderedDict()

    def scoped_to(self, access: Access, namespace: str = "") -> Services:
        """Return the services as a caller with these permissions may see them.

        With `namespace`, they show only what the caller may see in that namespace.
        """
        if not namespace and visibility_of(access) == FULL_VISIBILITY and access.is_full:
            return self.unscoped
        key = id(access), namespace
        _, scoped = self._cache.pop(key, (None, None))
        if scoped is None:
            scoped = self._scope(access.limited_to(namespace) if namespace else access)
        self._cache[key] = access, scoped
        if len(self._cache) > CACHED_SCOPES_MAX:
            self._cache.popitem(last=False)
        return scoped

    def _scope(self, access: Access) -> Services:
        whole, visibility = self.unscoped, visibility_of(access)
        history = VisibleHistory(whole.history, visibility)
        return replace(
            whole,
            access=access,
            view=VisibleView(whole.view, access, self._jobs),
            history=history,
            queries=Queries(history),
            sandbox=VisibleSandbox(whole.sandbox, visibility),
        )
