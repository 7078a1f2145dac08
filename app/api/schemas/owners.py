"""Owners of jobs and resources."""

from __future__ import annotations

from pydantic import Field

from app.api.schemas.envelope import Shape


class OwnedResource(Shape):
    """A job or resource that acts with its owner's permissions."""

    resource: str = Field(description="KIND/NAMESPACE/NAME, or KIND/NAME outside of namespaces.")
    owner: str = Field(description="Empty if an earlier release stored it and nobody has it yet.")
    permissions: list[str] = Field(description="What the owner must be allowed to do, and where.")
    suspended_reason: str = Field(description="Empty unless the owner lacks one of them.")


class OwnedResources(Shape):
    """Jobs and resources that have an owner, or need one."""

    resources: list[OwnedResource]
    total: int


class TransferRequest(Shape):
    """Which jobs and resources get a new owner. Give either `resources` or `from`."""

    to: str = Field(description="A user, key:NAME or client:NAME.")
    resources: list[str] = Field([], description="Such as job/web/deploy or trigger/web/push.")
    from_: str = Field("", alias="from", description="Everything that this owner has.")
