"""The built-in roles that every cluster has."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from engine.model.kinds.role import RoleSpec
from engine.model.permission import NAMESPACE_ADMIN

BUILT_IN: Final = {
    "admin": RoleSpec(description="Has all permissions.", permissions=("*",)),
    "operator": RoleSpec(
        description="Manages jobs, their runs and all related resources.",
        permissions=(
            *("job:*", "workflow:*", "execution:*", "pause:*", "backfill:*", "calendar:*"),
            *("trigger:*", "event:*", "subscription:*", "schema:*", "bin:*", "capture:*"),
            *("template:*", "query:*", "model:*", "finding:*", "incident:*", "channel:*"),
            "discussion:*",
            *(
                "rule:*",
                "rota:*",
                "semaphore:*",
                "namespace:read",
                "secret:use",
                "secret:read",
                "connection:use",
                "connection:read",
                "vault:read",
                "cluster:read",
                "baseline:read",
                "budget:read",
                "rate:read",
                "target:*",
            ),
        ),
    ),
    "developer": RoleSpec(
        description="Creates, edits and triggers jobs.",
        permissions=(
            *("job:create", "job:read", "job:update", "job:trigger", "execution:read"),
            *("workflow:create", "workflow:read", "workflow:update"),
            *("trigger:create", "trigger:read", "trigger:update", "event:create"),
            *("subscription:create", "subscription:read", "subscription:update", "schema:read"),
            *("discussion:create", "discussion:read", "discussion:update"),
            *("bin:*", "capture:*"),
        ),
    ),
    "worker": RoleSpec(
        description="Runs the cluster's commands on another machine, with the secrets they need.",
        permissions=("worker:run", "secret:use"),
    ),
    "viewer": RoleSpec(
        description="Views jobs and their runs.",
        permissions=("job:read", "execution:read", "discussion:read"),
    ),
}
"""The built-in roles. Custom roles cannot use these names."""
BUILT_IN[NAMESPACE_ADMIN] = RoleSpec.model_construct(
    description="Also manages the secrets, connections, members and API keys of its namespaces.",
    permissions=(
        *BUILT_IN["operator"].permissions,
        *("secret:*", "connection:*", "team:read", "team:update", NAMESPACE_ADMIN),
        *("exception:read", "experiment:read", "scaler:read"),
    ),
)


def role_of(body: Mapping[str, Any]) -> RoleSpec:
    """Load a stored role without validation, because it was validated when it was saved.

    During an upgrade it may name permissions that this release does not know. They grant nothing.
    """
    fields = {
        name: tuple(value) if isinstance(value, list) else value for name, value in body.items()
    }
    return RoleSpec.model_construct(None, **fields)
