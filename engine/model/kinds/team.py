"""Teams: groups of users who share namespaces."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field

from engine.model.kinds import Spec, kind


@kind("team", plural="teams", is_global=True)
class TeamSpec(Spec):
    """A group of users who share namespaces, each with a role in them."""

    title: Annotated[str, Field(max_length=200)] = ""
    """The team's display name."""
    namespaces: Annotated[tuple[str, ...], Field(max_length=1_000)] = ()
    """The namespaces in which the team works."""
    members: Annotated[dict[str, str], Field(max_length=10_000)] = Field(default_factory=dict)
    """The team's members: a map of user names to roles."""
    groups: Annotated[dict[str, str], Field(max_length=1_000)] = Field(default_factory=dict)
    """The identity provider's groups that belong to the team: a map of group names to roles."""
