"""Roles: named sets of permissions."""

from __future__ import annotations

from typing import Annotated

from pydantic import AfterValidator, Field, model_validator

from engine.model.kinds import KINDS, Spec, kind
from engine.model.permission import BUILT_IN_PERMISSIONS, VERBS, covers
from engine.model.validation.checked import Description


def permissions() -> frozenset[str]:
    """Return all permissions that a role can grant."""
    built_in = {
        f"{subject}:{verb}"
        for subject, verbs in BUILT_IN_PERMISSIONS.items()
        for verb in verbs.split()
    }
    return frozenset(
        built_in
        | {resource_kind.permission(verb) for resource_kind in KINDS.values() for verb in VERBS}
    )


def _is_known(pattern: str) -> str:
    if not any(covers(pattern, permission) for permission in permissions()):
        raise ValueError(f"{pattern[:60]!r} matches no permission; write job:read, job:* or *")
    return pattern


Patterns = Annotated[tuple[Annotated[str, AfterValidator(_is_known)], ...], Field(max_length=1_000)]


@kind("role", plural="roles", is_global=True, guard="admin:roles")
class RoleSpec(Spec):
    """A named set of permissions that can be given to users and API keys."""

    description: Description = ""
    permissions: Patterns = ()
    """The permissions that the role grants, such as job:read, job:* or *."""
    denied: Patterns = ()
    """The permissions that the role denies, even if another role grants them."""
    tags: tuple[str, ...] = ()
    """Apply the role only to jobs with one of these tags, such as team:data."""
    not_own: Patterns = ()
    """Permissions, such as job:enable, that users may not use on anything that they last edited
    themselves."""

    @model_validator(mode="after")
    def _check_tag_scope(self) -> RoleSpec:
        readable = (permission for permission in permissions() if permission.endswith(":read"))
        if self.tags and any(
            covers(pattern, permission) for permission in readable for pattern in self.permissions
        ):
            raise ValueError(
                "a role with tags cannot have read permissions, because those apply to whole "
                "namespaces"
            )
        return self
