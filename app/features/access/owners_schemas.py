"""API models for the owners of jobs and resources, and for transferring ownership."""

from __future__ import annotations

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class OwnedResource(ResponseModel):
    """A job or resource that acts with its owner's permissions."""

    resource: str
    """The job or resource, as KIND/NAMESPACE/NAME, or KIND/NAME if it has no namespace."""
    owner: str
    """The owner. Empty if an earlier release stored the resource and no owner has been assigned
    yet.
    """
    permissions: list[str]
    """The permissions that the owner needs, and in which namespaces."""
    suspended_reason: str
    """Why the resource is suspended. Empty unless the owner lacks a required permission."""


class OwnedResources(ResponseModel):
    """Jobs and resources that have an owner, or need one."""

    resources: list[OwnedResource]
    total: int


class TransferRequest(ApiModel):
    """A request to give jobs and resources a new owner. Set either `resources` or `from`."""

    to: str
    """The new owner: a user, key:NAME or client:NAME."""
    resources: list[str] = Field([])
    """The jobs and resources to transfer, such as job/web/deploy or trigger/web/push."""
    from_: str = Field("", alias="from")
    """Transfer all jobs and resources that this owner currently has."""
