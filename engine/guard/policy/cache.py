"""Cache of the cluster's compiled policies, rebuilt only when they or an address change."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from pydantic import ValidationError

from engine.guard.policy.requests import connection_urls
from engine.guard.policy.rules import Policies
from engine.model.kinds import Spec
from engine.model.kinds.exception import ExceptionSpec
from engine.model.kinds.policy import PolicySpec
from engine.model.resource import CONNECTION, Resource


class PolicyCache:
    """The cluster's current policies, compiled and cached.

    Args:
        resources: returns the resources of a kind.
        changes: returns a count of resource changes.
    """

    def __init__(self, resources: Callable[[str], Iterable[Resource]], changes: Callable[[], int]):
        self._resources = resources
        self._changes = changes
        self._resource_changes = -1
        self._versions: tuple[object, ...] = ((), {})
        self._policies = Policies(())

    @property
    def policies(self) -> Policies:
        """All of the cluster's policies, compiled."""
        changes = self._changes()
        if changes != self._resource_changes:
            policies = list(self._resources("policy"))
            exceptions = list(self._resources("exception"))
            # The change may be to an unrelated resource, and recompiling many policies is
            # expensive.
            resources = (*policies, *exceptions)
            versions = tuple(
                (resource.key, resource.version, resource.updated_us) for resource in resources
            )
            urls = connection_urls(self._resources(CONNECTION)) if policies else {}
            if (versions, urls) != self._versions:
                self._policies = _compile_policies(policies, exceptions, urls)
                self._versions = versions, urls
            self._resource_changes = changes
        return self._policies


def _compile_policies(
    policies: Iterable[Resource], exceptions: Iterable[Resource], urls: dict[str, str]
) -> Policies:
    """Compile stored policies, skipping those from a later release that cannot be parsed."""
    return Policies(
        ((resource.name, spec) for resource, spec in readable_specs(PolicySpec, policies)),
        (
            (resource.namespace, spec)
            for resource, spec in readable_specs(ExceptionSpec, exceptions)
        ),
        urls,
    )


def readable_specs[S: Spec](
    kind: type[S], resources: Iterable[Resource]
) -> Iterator[tuple[Resource, S]]:
    """Yield resources with their parsed specs, skipping those this release cannot parse."""
    for resource in resources:
        with suppress(ValidationError):
            yield resource, kind.model_validate({**kind.former_defaults, **resource.body})
