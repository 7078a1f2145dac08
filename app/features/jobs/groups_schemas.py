"""API models for the namespaces and tags by which jobs are grouped."""

from __future__ import annotations

from app.api.envelope import ResponseModel


class Group(ResponseModel):
    """A group of jobs. `name` is a namespace, or a tag written as `key:value`."""

    name: str
    jobs: int


class Groups(ResponseModel):
    """The namespaces and tags in use by jobs, largest group first."""

    namespaces: list[Group]
    tags: list[Group]
